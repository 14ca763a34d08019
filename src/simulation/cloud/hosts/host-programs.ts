/** Programs of the simulated hypervisors, each with the options that scripts use. */

import { lsinitramfs } from './boot-programs.ts';
import { BOOT_RECORD_PROGRAMS } from './boot-records.ts';
import { FILE_PROGRAMS } from './file-programs.ts';
import { disableNestedKvm, selectSnapshot, stat } from './package-programs.ts';
import { kernelVersion } from './packages.ts';
import {
  rejectArguments,
  type ShellProgram,
  type ShellSession,
  type ShellStreams,
  writeOut,
} from './program.ts';
import { STATUS_PROGRAMS } from './status-programs.ts';
import { isTemporary } from './temporary-files.ts';
import { TEXT_PROGRAMS, unlines } from './text-programs.ts';

export const PROGRAMS: Readonly<Record<string, ShellProgram>> = {
  ...TEXT_PROGRAMS,
  ...STATUS_PROGRAMS,
  ...FILE_PROGRAMS,
  ...BOOT_RECORD_PROGRAMS,
  ':': () => 0,
  '[': (session) => test(session, session.args.slice(0, -1)),
  'disable-nested-kvm': disableNestedKvm,
  false: () => 1,
  hostname: ({ args, machine, streams }) =>
    !/^(?:-[sf]|--fqdn)?$/.test(args.join(' '))
      ? rejectArguments(streams, 'hostname', args)
      : writeOut(streams, `${args[0] === '-s' ? machine.name.split('.')[0] : machine.name}\n`),
  id: ({ args, user, streams }) =>
    writeOut(streams, `${args.includes('-u') && !args.includes('-n') ? user.id : user.name}\n`),
  ls,
  lsinitramfs,
  reboot: power,
  reinstall: (session) => session.machine.reinstall?.(session) ?? 127,
  'select-snapshot': selectSnapshot,
  shutdown: power,
  sleep,
  stat,
  sync: () => 0,
  systemctl,
  timedatectl: ({ args, streams }) =>
    args.join(' ') === 'show -p NTPSynchronized --value'
      ? writeOut(streams, 'yes\n')
      : rejectArguments(streams, 'timedatectl', args),
  test: (session) => test(session, session.args),
  true: () => 0,
  uname: ({ args, machine, streams }) => writeOut(streams, `${unameOf(args, machine)}\n`),
  whoami: ({ user, streams }) => writeOut(streams, `${user.name}\n`),
};

/** The simulation decides which of these a host runs. Any other service might exist on a real host. */
const NETWORK_AGENT = /^(?:ovn|neutron)-/;

function unameOf(args: readonly string[], { kernel, name }: ShellSession['machine']): string {
  const build = `#1 SMP PREEMPT_DYNAMIC Debian ${kernelVersion(kernel)} (2026-07-16)`;
  const all = { s: 'Linux', n: name.split('.')[0] ?? '', r: kernel, v: build, m: 'x86_64' };
  const asked = args.join('').replaceAll('-', '') || 's';
  const shown = Object.entries(all).filter(([letter]) => asked.includes(letter) || asked === 'a');
  return shown.map(([, value]) => value).join(' ');
}

function ls({ args, machine, streams }: ShellSession): number {
  const files = [...machine.files().keys()];
  let status = 0;
  for (const path of args.filter((arg) => !arg.startsWith('-'))) {
    const inside = files.filter((file) => file.startsWith(`${path.replace(/\/$/, '')}/`));
    const entries = new Set(
      inside.map((file) => file.slice(path.replace(/\/$/, '').length + 1).split('/')[0] ?? ''),
    );
    if (files.includes(path)) writeOut(streams, `${path}\n`);
    else if (entries.size > 0) writeOut(streams, unlines([...entries].toSorted()));
    else {
      streams.lacks?.(`the file ${path}`);
      streams.err(`ls: cannot access '${path}': No such file or directory\n`);
      status = 2;
    }
  }
  return status;
}

function test(session: ShellSession, args: readonly string[]): number {
  if (args[0] === '!') return Number(test(session, args.slice(1)) === 0);
  const [left = '', operator = '', right = ''] = args;
  if (args.length <= 1) return Number(left === '');
  if (args.length === 2) {
    const files = session.machine.files();
    const isThere = [...files.keys()].some((file) => file === operator || file.startsWith(`${operator}/`));
    if (!isThere && !/^-[nz]$/.test(left) && operator !== '/run/reboot-required')
      session.streams.lacks?.(`the file ${operator}`);
    const answers: Record<string, boolean> = {
      '-e': isThere,
      '-f': files.has(operator),
      '-r': isThere,
      '-s': (files.get(operator) ?? '') !== '',
      '-d': isThere && !files.has(operator),
      '-O': isThere && (session.user.id === 0 || isTemporary(operator)),
      '-L': false,
      '-n': operator !== '',
      '-z': operator === '',
    };
    return left in answers ? Number(!answers[left]) : 2;
  }
  const compared: Record<string, boolean> = {
    '=': left === right,
    '!=': left !== right,
    '-eq': Number(left) === Number(right),
    '-ne': Number(left) !== Number(right),
    '-gt': Number(left) > Number(right),
    '-ge': Number(left) >= Number(right),
    '-lt': Number(left) < Number(right),
    '-le': Number(left) <= Number(right),
  };
  return operator in compared ? Number(!compared[operator]) : 2;
}

async function sleep({ args: [seconds = '0'], machine, streams, signal }: ShellSession): Promise<number> {
  if (Number.isNaN(Number(seconds))) return rejectArguments(streams, 'sleep', [seconds]);
  await machine.sleep(Number(seconds) * 1000, signal);
  return 0;
}

function systemctl(session: ShellSession): number {
  const { args, user, machine, streams } = session;
  const [verb = '', unit = '', ...otherUnits] = args.filter((arg) => !arg.startsWith('-'));
  if (verb === 'reboot') return power(session);
  if (verb === 'list-units') return listFailed(session);
  if (verb === 'is-system-running') {
    const failed = machine.failedUnits().length > 0;
    writeOut(streams, failed ? 'degraded\n' : 'running\n');
    return Number(failed);
  }
  if (!['is-active', 'start', 'stop', 'restart', 'reload'].includes(verb))
    return rejectArguments(streams, 'systemctl', args);
  if (otherUnits.length > 0) streams.lacks?.('a systemctl for several services at once');
  const service = unit.replace(/\.service$/, '');
  const state = machine.service(service);
  if (state === undefined && !NETWORK_AGENT.test(service)) streams.lacks?.(`the service ${service}`);
  if (verb === 'is-active') {
    writeOut(streams, `${state ?? 'inactive'}\n`);
    return state === 'active' ? 0 : 3;
  }
  if (user.id !== 0) return denied(streams, `Failed to ${verb} ${unit}`);
  if (state === undefined) {
    streams.err(`Failed to ${verb} ${unit}: Unit ${unit} not found.\n`);
    return 5;
  }
  if (verb === 'reload') return Number(state !== 'active');
  if (verb !== 'start') machine.stop(service);
  if (verb !== 'stop') machine.start(service);
  return 0;
}

function listFailed({ args, machine, streams }: ShellSession): number {
  if (!args.includes('--state=failed') || !args.includes('--plain'))
    return rejectArguments(streams, 'systemctl', args);
  return writeOut(
    streams,
    unlines(machine.failedUnits().map((unit) => `${unit} loaded failed failed ${unit}`)),
  );
}

function power({ user, machine, streams }: ShellSession): number {
  if (user.id === 0 && machine.reboot()) return 0;
  return denied(streams, 'Failed to reboot system via logind');
}

function denied(streams: ShellStreams, what: string): number {
  streams.err(`${what}: Access denied\n`);
  return 1;
}
