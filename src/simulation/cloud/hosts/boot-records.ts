/** Programs that show how the earlier boots of a simulated host have ended, as systemd 252 and util-linux 2.38 do. */
import { rejectArguments, type ShellProgram, type ShellSession, writeOut } from './program.ts';
import { unlines } from './text-programs.ts';

export const BOOT_RECORD_PROGRAMS: Readonly<Record<string, ShellProgram>> = { journalctl, last };

const LAST_JOB_OF_BOOT = /^-q -n 1 -o export _BOOT_ID=(\w+) _PID=1 UNIT=multi-user\.target$/;
const JOBS_OF_ALL_BOOTS = '-q --no-pager -n 100 -o export _PID=1 UNIT=multi-user.target';

function journalctl({ args, machine, user, streams }: ShellSession): number {
  const [, bootId] = LAST_JOB_OF_BOOT.exec(args.join(' ')) ?? [];
  if (bootId === undefined && args.join(' ') !== JOBS_OF_ALL_BOOTS)
    return rejectArguments(streams, 'journalctl', args);
  const records = machine.setup?.bootRecords;
  if (records !== 'journal' && user.id !== 0) {
    streams.err('No journal files were opened due to insufficient permissions.\n');
    return 1;
  }
  const isPersistent = records === 'journal' || records === 'journal for root';
  const jobs = machine
    .boots()
    .slice(isPersistent ? 0 : -1)
    .flatMap(({ id, at, shutDownAt }) => {
      const start = { boot: id.replaceAll('-', ''), at, type: 'start' };
      return shutDownAt === undefined ? [start] : [start, { ...start, at: shutDownAt, type: 'stop' }];
    });
  const shown =
    bootId === undefined ? jobs.slice(-100) : jobs.filter(({ boot }) => boot === bootId).slice(-1);
  const lines = shown.flatMap(({ boot, at, type }) => [
    `__REALTIME_TIMESTAMP=${at * 1000}`,
    `_BOOT_ID=${boot}`,
    `JOB_TYPE=${type}`,
    '',
  ]);
  return writeOut(streams, unlines(lines));
}

/** It leaves out the end of each period, which the real program prints after its start. */
function last({ args, machine, streams }: ShellSession): number {
  if (args.join(' ') !== '-x --time-format iso shutdown reboot')
    return rejectArguments(streams, 'last', args);
  if (machine.setup?.bootRecords === 'journal for root') {
    streams.err('sh: 1: last: not found\n');
    return 127;
  }
  if (machine.setup?.bootRecords === 'none') {
    streams.err('last: cannot open /var/log/wtmp: No such file or directory\n');
    return 1;
  }
  const format = (what: string, kernel: string, at: number): string =>
    `${what}  ${kernel.slice(0, 16).padEnd(16)} ${new Date(at).toISOString().slice(0, 19)}+00:00`;
  const records = machine
    .boots()
    .flatMap(({ kernel, at, shutDownAt }) => [
      format('reboot   system boot', kernel, at),
      ...(shutDownAt === undefined ? [] : [format('shutdown system down', kernel, shutDownAt)]),
    ]);
  return writeOut(streams, unlines(records.toReversed()));
}
