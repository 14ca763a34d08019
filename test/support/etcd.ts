/**
 * A real etcd cluster of three members, each on a machine of its own: a folder with a few commands that
 * respond like systemd.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { CommandOptions, CommandResult } from '../../src/core/hosts/host.ts';
import { eventually } from './engine.ts';
import { isHere } from './monitoring.ts';
import { freePort } from './ports.ts';

/** Left out on a machine that has it not: the test run names what it left untried. */
export const HAS_ETCD = isHere('etcd') && isHere('etcdctl', 'version');

/** From the end of a member to its next start. */
const DOWN_MS = 500;

/** Knows one unit, of which it tells what lies in files; to restart it, it ends its process. */
const SYSTEMCTL = `
case $1 in
  restart) kill "$(cat "$HOME/MainPID")" ;;
  show) cat "$HOME/$4" ;;
esac`;

interface Machine {
  run(argv: readonly string[], options?: Pick<CommandOptions, 'input'>): Promise<CommandResult>;
}

export interface EtcdCluster {
  /** The machine of this name; the commands that run on it have its folder for a home. */
  host(name: string): Machine;
  leader(): Promise<string | undefined>;
  /** Whose member was restarted, in order, and who was down already. */
  readonly restarts: readonly string[];
  stop(): Promise<void>;
}

export async function startEtcd(names: readonly string[]): Promise<EtcdCluster> {
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-etcd-'));
  const ports = await Promise.all(names.flatMap(() => [freePort(), freePort()]));
  const urls = ports.map((port) => `http://127.0.0.1:${port}`);
  const members = names.map((name, n) => ({ name, client: urls[2 * n]!, peer: urls[2 * n + 1]! }));
  const running = new Map<string, ChildProcess>();
  const restarts: string[] = [];
  let isOver = false;

  const start = ({ name, client, peer }: (typeof members)[number]): void => {
    const args = {
      name,
      'data-dir': join(dir, name, 'data'),
      'listen-client-urls': client,
      'advertise-client-urls': client,
      'listen-peer-urls': peer,
      'initial-advertise-peer-urls': peer,
      'initial-cluster': members.map((one) => `${one.name}=${one.peer}`).join(','),
    };
    const options = Object.entries(args).flatMap(([key, value]) => [`--${key}`, value]);
    const child = spawn('etcd', options, { stdio: 'ignore' });
    running.set(name, child);
    const pid = String(child.pid);
    const ExecMainStartTimestamp = formatAsSystemd(new Date());
    tell(name, { MainPID: pid, InvocationID: pid, ExecMainStartTimestamp, ActiveState: 'active' });
    child.once('exit', () => {
      running.delete(name);
      if (isOver) return;
      tell(name, { ActiveState: 'activating' });
      const down = names.filter((other) => other !== name && !running.has(other));
      restarts.push([name, ...down].join(' while down: '));
      setTimeout(() => isOver || start({ name, client, peer }), DOWN_MS);
    });
  };
  const tell = (name: string, facts: Readonly<Record<string, string>>): void => {
    for (const [fact, value] of Object.entries(facts)) writeFileSync(join(dir, name, fact), `${value}\n`);
  };
  const host = (name: string): Machine => {
    const home = join(dir, name);
    const env = { ...process.env, HOME: home, PATH: `${join(home, 'bin')}${delimiter}${process.env.PATH}` };
    return {
      // A guard is made of files of the real systemd, which these machines do not have.
      run: async ([program = '', ...args], { input } = {}) =>
        args.includes('guard') || args.includes('end-guard')
          ? { exit: 0, stdout: '', stderr: '' }
          : execute(program, args, env, input),
    };
  };

  for (const member of members) {
    const bin = join(dir, member.name, 'bin');
    mkdirSync(bin, { recursive: true });
    const commands = {
      systemctl: SYSTEMCTL,
      uname: `echo ${member.name}`,
      sudo: 'shift; exec "$@"',
      etcdctl: `PATH=\${PATH#*:}; exec etcdctl --endpoints ${member.client} "$@"`,
    };
    for (const [name, script] of Object.entries(commands))
      writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const unit = join(dir, member.name, 'etcd.service');
    writeFileSync(unit, '');
    tell(member.name, { FragmentPath: unit, ControlGroup: '/none' });
    start(member);
  }
  const began = Date.now();
  await eventually('etcd to be well for a second, as files and processes tell no less', async () => {
    const answers = await Promise.all(names.map((name) => host(name).run(['etcdctl', 'endpoint', 'health'])));
    return answers.every(({ exit }) => exit === 0) && Date.now() - began > 1000;
  });

  return {
    host,
    async leader() {
      const status = ['etcdctl', 'endpoint', 'status', '-w', 'fields'];
      const said = await Promise.all(names.map((name) => host(name).run(status)));
      return names[said.findIndex(({ stdout }) => /"MemberID" : (\d+)\n[^]*"Leader" : \1\n/.test(stdout))];
    },
    restarts,
    async stop() {
      isOver = true;
      const ended = [...running.values()].map(
        (child) => new Promise((resolve) => child.once('exit', resolve)),
      );
      for (const child of running.values()) child.kill('SIGKILL');
      await Promise.all(ended);
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

/** `Tue 2026-11-24 22:41:00 UTC` */
function formatAsSystemd(instant: Date): string {
  const [day, time = ''] = instant.toISOString().split('T');
  return `${instant.toUTCString().slice(0, 3)} ${day} ${time.slice(0, 8)} UTC`;
}

function execute(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  input = '',
): Promise<CommandResult> {
  return new Promise((resolve) => {
    const child = execFile(program, args, { env }, (_, stdout, stderr) =>
      resolve({ exit: child.exitCode ?? 255, stdout, stderr }),
    );
    // A command may end without reading its input.
    child.stdin?.on('error', () => {}).end(input);
  });
}
