/** Machines with a real systemd and sshd (see `machines.sh`), reachable only through ports on the loopback interface. */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { installPrograms, isDebian, type Program } from '../../../../src/setup/install-prerequisites.js';
import { stripBanner } from '../../../support/banner.ts';
import { eventually } from '../../../support/engine.ts';
import { TEST_RUN } from '../../../support/machine.js';

const run = promisify(execFile);
const SCRIPT = join(import.meta.dirname, 'machines.sh');
const STRICT = `set -e; trap '[ $? = 0 ] || journalctl --lines=60 --output=cat >&2' EXIT`;
const PROGRAMS = [
  { any: ['systemd-nspawn'], debian: 'systemd-container' },
  { any: ['dbus-daemon'], debian: 'dbus' },
  { any: ['ip'], debian: 'iproute2' },
];

/** They need Debian, root, namespaces and a writable cgroup2. */
export const CAN_BOOT_MACHINES =
  isDebian() &&
  spawnSync('unshare', ['--mount', '--net', 'findmnt', '-t', 'cgroup2', '-O', 'rw']).status === 0;

export interface Machines {
  /** The section `ssh` of a configuration that reaches them. */
  readonly ssh: object;
  /** Logs in as root, as a job would. */
  host(name: string): Host;
  /** The folder that all of them see as /srv. */
  readonly shared: string;
  /** Writes a file outside /usr and /srv. Scripts are made executable. */
  write(name: string, path: string, text: string): void;
  /** Runs a shell script as root and returns its output. Throws if it fails. */
  sh(name: string, script: string): Promise<string>;
  /** The same on all machines at once. */
  onAll(script: string): Promise<string[]>;
  /** Cuts it off from the others. SSH still works. */
  unplug(name: string): Promise<unknown>;
  /** Leaves it with only the loopback interface. SSH still works. */
  isolate(name: string): Promise<unknown>;
  /** The lines of a file in /srv. */
  lines(file: string): string[];
  close(): Promise<void>;
}

/** `programs` are installed on this machine first, and the others share them. They can also read the folders `lent`. */
export async function bootMachines(
  names: readonly string[],
  programs: readonly Program[],
  lent: readonly string[] = [],
): Promise<Machines> {
  await installPrograms([...PROGRAMS, ...programs], TEST_RUN);
  const dir = mkdtempSync(join(tmpdir(), 'ns-machines-'));
  const [shared, key, knownHosts] = [join(dir, 'srv'), join(dir, 'id'), join(dir, 'known_hosts')];
  writeFileSync(join(dir, 'lent'), lent.map((folder) => `${folder}\n`).join(''));
  const socketOf = (name: string) => join(shared, `${name}.ssh`);
  const servers = await Promise.all(names.map((name) => forward(socketOf(name))));
  const addresses = Object.fromEntries(
    servers.map((server, i) => [names[i]!, `127.0.0.1:${(server.address() as AddressInfo).port}`]),
  );
  const exits: Promise<unknown>[] = [];

  async function close(): Promise<void> {
    await run(SCRIPT, ['remove', dir, ...names]);
    await Promise.all(exits);
    for (const server of servers) server.close();
    rmSync(dir, { recursive: true });
  }

  async function sh(name: string, script: string): Promise<string> {
    const options = [
      '-Fnone',
      `-i${key}`,
      `-oUserKnownHostsFile=${knownHosts}`,
      '-oKexAlgorithms=curve25519-sha256',
    ];
    const { stdout } = await run('ssh', [
      '-n',
      ...options,
      `ssh://root@${addresses[name]}`,
      `${STRICT}\n${script}`,
    ]);
    return stripBanner(stdout);
  }

  try {
    await run(SCRIPT, ['create', dir, ...names]);
    for (const name of names)
      exits.push(once(spawn(SCRIPT, ['boot', dir, name], { stdio: 'ignore' }), 'exit'));
    await eventually('the machines to boot', async () => names.map(socketOf).every(existsSync));
  } catch (error) {
    await close();
    throw error;
  }
  const hosts = sshHosts({ user: 'root', key: readFileSync(key), knownHosts: [knownHosts], addresses });
  return {
    ssh: { user: 'root', key: `file:${key}`, knownHosts, addresses },
    host: (name) => hosts.host(name),
    shared,
    write(name, path, text) {
      const file = join(dir, name, 'root', path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, `${text}\n`, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
    },
    sh,
    onAll: (script) => Promise.all(names.map((name) => sh(name, script))),
    unplug: (name) => run(SCRIPT, ['unplug', dir, name]),
    isolate: (name) => run(SCRIPT, ['isolate', dir, name]),
    lines: (file) => readFileSync(join(shared, file), 'utf8').split('\n').filter(Boolean),
    close() {
      hosts.close();
      return close();
    },
  };
}

async function forward(socket: string): Promise<Server> {
  const server = createServer({ noDelay: true }, (client) =>
    pipeline(client, connect(socket), client, () => {}),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}
