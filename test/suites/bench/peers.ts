/**
 * The same commands through `nightshift run --go --follow`, the HTTP API, Ansible and clush: as whole processes, in turns, on the same
 * OpenSSH servers, 20 hosts at a time. README.md has the method.
 *
 *   npm run bench:peers -- [--shapes 1x1,1x10,20x1,20x10,100x1] [--rounds 3] [--only nightshift]
 *
 * A shape is HOSTSxSTEPS. Exit codes: 0 all goals are met, 1 one is missed.
 */
import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { eventually } from '../../support/engine.ts';
import { freePort } from '../../support/ports.ts';
import { openSshSite } from '../../support/ssh-site.ts';
import { startSshd } from '../../support/sshd.ts';
import { machineWith, median, renderMarkdown, spread } from './figures.ts';
import { cpuTimesOf, fetchWhenAvailable, startMeteredDaemon } from './metered-daemon.ts';
import { exitCodeOf, sized } from './size.ts';

interface Shape {
  readonly hosts: number;
  readonly steps: number;
}

/** In seconds. `cpu` is the sum of the other three. */
type Times = Record<'wall' | 'cpu' | 'command' | 'daemon' | 'hosts', number>;

const AT_ONCE = 20;
const TOKEN = `ns_${'b'.repeat(43)}`;
const API = 'nightshift API';
/** Makes sshd adopt the processes that outlive their session (PR_SET_CHILD_SUBREAPER), so that their CPU time counts. */
const ADOPT_ORPHANS =
  'import ctypes, os, sys; ctypes.CDLL(None).prctl(36, 1, 0, 0, 0); os.execv(sys.argv[1], sys.argv[1:])';

const { values } = parseArgs({
  options: {
    shapes: { type: 'string', default: sized({ full: '1x1,1x10,20x1,20x10,100x1', tiny: '2x2' }) },
    rounds: { type: 'string', default: sized({ full: '3', tiny: '1' }) },
    only: { type: 'string' },
  },
});
const shapes = values.shapes.split(',').map((text): Shape => {
  const [, hosts, steps] = /^([1-9]\d*)x([1-9]\d*)$/.exec(text) ?? [];
  if (hosts === undefined) throw new Error(`${text} is not a shape such as 20x10.`);
  return { hosts: Number(hosts), steps: Number(steps) };
});
const nameOf = ({ hosts, steps }: Shape): string => `touch-${hosts}x${steps}`;
const hostsOf = ({ hosts }: Shape): string[] => Array.from({ length: hosts }, (_, i) => `host${i}`);
const filesOf = ({ steps }: Shape): string[] => Array.from({ length: steps }, (_, i) => `step${i}`);

const servers = await Promise.all(
  Array.from({ length: Math.max(...shapes.map(({ hosts }) => hosts)) }, () =>
    startSshd({
      wrapper: ['python3', '-c', ADOPT_ORPHANS],
      // OpenSSH's client would otherwise choose a key exchange that costs it much more.
      config: ['KexAlgorithms curve25519-sha256', 'Subsystem sftp internal-sftp'],
    }),
  ),
);
for (const { dir } of servers) rmSync(join(dir, '.bashrc'));
const httpPort = await freePort();
const site = await openSshSite(servers, {
  http: {
    listen: `127.0.0.1:${httpPort}`,
    tokens: [{ name: 'bench', may: 'operate', sha256: hash('sha256', TOKEN) }],
  },
  jobs: Object.fromEntries(shapes.map((shape) => [nameOf(shape), { armed: true }])),
});

const CONTENDERS: Readonly<Record<string, (shape: Shape) => Promise<unknown>>> = {
  async nightshift(shape) {
    const { exit, out, err } = await site.start('run', nameOf(shape), '--go', '--follow').ended;
    if (exit !== 0) throw new Error(out + err);
  },
  async [API](shape) {
    const { id } = await askApi(`/jobs/${nameOf(shape)}/runs`, { go: true });
    for (;;) {
      const { state, endedAt } = await askApi(`/runs/${id}`);
      if (state === 'succeeded') return;
      if (endedAt !== undefined) throw new Error(`${id} is ${state}`);
      await sleep(25);
    }
  },
  ansible: (shape) =>
    runPeer('ansible-playbook', [`-f${AT_ONCE}`, '-i', `${hostsOf(shape).join()},`, `${nameOf(shape)}.yaml`]),
  clush(shape) {
    const commands = filesOf(shape).map((file) => `touch $HOME/${file}`);
    const login = ['-t120', '-o', `-F ${site.dir}/ssh_config`];
    return runPeer('clush', [
      '-S',
      `-f${AT_ONCE}`,
      ...login,
      '-w',
      hostsOf(shape).join(),
      commands.join(' && '),
    ]);
  },
};

try {
  writeSite();
  const daemonCpu = await startMeteredDaemon(site);
  await eventually('the API', () => askApi('/jobs').catch(() => undefined));
  const contenders = Object.keys(CONTENDERS).filter((name) => (values.only ?? name) === name);
  // Fills the caches of compiled code.
  for (const name of sized({ full: contenders, tiny: [] })) await measure(name, shapes[0]!, daemonCpu);
  const rows: string[][] = [];
  let missed = false;
  for (const shape of shapes) {
    // The API spares only the start of Node, which counts in the smallest shape.
    const names = contenders.filter((name) => name !== API || shape === shapes[0]);
    const times = new Map(names.map((name): [string, Times[]] => [name, []]));
    for (let round = 1; round <= Number(values.rounds); round += 1)
      for (const [name, rounds] of times) rounds.push(await measure(name, shape, daemonCpu));
    for (const [name, rounds] of times) {
      const goal = name === API ? 0.25 : shape.steps >= 10 && shape.hosts >= 20 ? 0.1 : 0.5;
      const ratios = name.startsWith('nightshift') ? ratiosOf(rounds, times.get('ansible')) : undefined;
      const isMet = ratios?.every((ratio) => ratio <= goal);
      missed ||= isMet === false;
      const verdict = ratios && [
        ...ratios.map((ratio) => ratio.toFixed(2)),
        `≤ ${goal}`,
        isMet ? 'yes' : 'NO',
      ];
      rows.push([
        `${shape.hosts} × ${shape.steps}`,
        name,
        ...formatTimes(rounds),
        ...(verdict ?? ['', '', '', '']),
      ]);
    }
  }
  const head = ['hosts × steps', 'tool', 'wall', 'CPU = command + daemon and Redis + hosts'];
  const table = renderMarkdown([...head, 'wall ÷ Ansible', 'CPU ÷ Ansible', 'goal', 'met'], rows);
  console.log([machineWith('private'), '', ...table].join('\n'));
  process.exitCode = exitCodeOf({ missed });
} finally {
  await site.close();
}

function writeSite(): void {
  const hosts = servers.map(({ port, dir }, i) => {
    const groups = shapes.filter((shape) => i < shape.hosts).map(nameOf);
    return [`host${i}`, { address: '127.0.0.1', port, groups, vars: { dir } }] as const;
  });
  site.write('hosts.yaml', `hosts: ${JSON.stringify(Object.fromEntries(hosts))}`);
  site.write(
    'ssh_config',
    [
      ...hosts.flatMap(([name, { port }]) => [`Host ${name}`, `Port ${port}`]),
      'Host *',
      'HostName 127.0.0.1',
      `IdentityFile ${servers[0]!.userKeyFile}`,
      `UserKnownHostsFile ${site.dir}/known_hosts`,
      'BatchMode yes',
    ].join('\n'),
  );
  for (const shape of shapes) {
    const [name, files] = [nameOf(shape), filesOf(shape)];
    const targets = { from: 'hosts', where: { group: name }, pool: AT_ONCE };
    const steps = files.map((file) => ({ name: file, ssh: ['touch', `{{ target.vars.dir }}/${file}`] }));
    site.write(`jobs/${name}.yaml`, JSON.stringify({ summary: 'Touch files', targets, steps }));
    const tasks = files.map((file) => ({ command: `touch $HOME/${file}` }));
    site.write(`${name}.yaml`, JSON.stringify([{ hosts: 'all', gather_facts: false, tasks }]));
  }
}

async function askApi(path: string, body?: object): Promise<Record<string, string | undefined>> {
  const response = await fetchWhenAvailable(`http://127.0.0.1:${httpPort}/api/v1${path}`, {
    headers: { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return (await response.json()) as Record<string, string | undefined>;
}

function runPeer(program: string, args: readonly string[]): Promise<unknown> {
  const env = {
    PATH: process.env.PATH,
    HOME: site.dir,
    LC_ALL: 'C.UTF-8',
    ANSIBLE_PIPELINING: 'true',
    ANSIBLE_PYTHON_INTERPRETER: '/usr/bin/python3',
    ANSIBLE_REMOTE_TEMP: join(site.dir, 'remote'),
    ANSIBLE_SSH_ARGS: `-F ${site.dir}/ssh_config -o ControlMaster=auto -o ControlPersist=60s`,
    ANSIBLE_TIMEOUT: '120',
  };
  return promisify(execFile)(program, args, { cwd: site.dir, env });
}

/** Also checks that every command has run, and leaves no connection open for the next turn. */
async function measure(name: string, shape: Shape, daemonCpu: () => number): Promise<Times> {
  const used = servers.slice(0, shape.hosts);
  const hostsCpu = () =>
    used.map(({ pid }) => cpuTimesOf(pid)).reduce((sum, { own, children }) => sum + own + children, 0);
  const before = { command: cpuTimesOf(process.pid).children, daemon: daemonCpu(), hosts: hostsCpu() };
  const start = performance.now();
  await CONTENDERS[name]!(shape);
  const wall = (performance.now() - start) / 1000;
  const command = cpuTimesOf(process.pid).children - before.command;
  const daemon = name.startsWith('nightshift') ? daemonCpu() - before.daemon : 0;
  for (const server of used) {
    for (const file of filesOf(shape).map((step) => join(server.dir, step))) {
      if (!existsSync(file)) throw new Error(`${name} has not created ${file}`);
      rmSync(file);
    }
    server.signalSessions('SIGTERM');
  }
  // The time of a process counts only once it has ended.
  await eventually('the end of all sessions', async () =>
    used.every((server) => server.sessionCount() === 0),
  );
  const hosts = hostsCpu() - before.hosts;
  console.error(`${shape.hosts} × ${shape.steps}, ${name}: ${wall.toFixed(2)} s`);
  return { wall, cpu: command + daemon + hosts, command, daemon, hosts };
}

/** Of the wall time and the CPU time. Turns of the same round are compared, because other load changes slowly. */
function ratiosOf(ours: readonly Times[], theirs: readonly Times[] | undefined): number[] | undefined {
  return (
    theirs &&
    (['wall', 'cpu'] as const).map((kind) =>
      median(ours.map((times, round) => times[kind] / theirs[round]![kind])),
    )
  );
}

function formatTimes(rounds: readonly Times[]): string[] {
  const middle = (kind: keyof Times) => median(rounds.map((times) => times[kind])).toFixed(2);
  const walls = spread(
    rounds.map(({ wall }) => wall),
    { digits: 2 },
  );
  return [
    `${middle('wall')} s (${walls})`,
    `${middle('cpu')} s = ${middle('command')} + ${middle('daemon')} + ${middle('hosts')}`,
  ];
}
