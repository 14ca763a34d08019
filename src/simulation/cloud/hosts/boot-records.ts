/** Programs that show how the earlier boots of a simulated host have ended, as systemd 252 and util-linux 2.38 do. */
import { rejectArguments, type ShellProgram, type ShellSession, writeOut } from './program.ts';
import { unlines } from './text-programs.ts';

export const BOOT_RECORD_PROGRAMS: Readonly<Record<string, ShellProgram>> = { journalctl, last };

const LAST_JOB_OF_BOOT = /^-q -n 1 -o export _BOOT_ID=(\w+) _PID=1 UNIT=multi-user\.target$/;

function journalctl({ args, machine, streams }: ShellSession): number {
  const [, bootId] = LAST_JOB_OF_BOOT.exec(args.join(' ')) ?? [];
  if (bootId === undefined) return rejectArguments(streams, 'journalctl', args);
  if (machine.setup?.bootRecords !== 'journal') {
    streams.err('No journal files were opened due to insufficient permissions.\n');
    return 1;
  }
  const boot = machine.boots().find(({ id }) => id.replaceAll('-', '') === bootId);
  if (boot === undefined) return 0;
  const { at, shutDownAt } = boot;
  const job = shutDownAt === undefined ? 'start' : 'stop';
  return writeOut(streams, unlines([`__REALTIME_TIMESTAMP=${(shutDownAt ?? at) * 1000}`, `JOB_TYPE=${job}`]));
}

/** It leaves out the end of each period, which the real program prints after its start. */
function last({ args, machine, streams }: ShellSession): number {
  if (args.join(' ') !== '-x --time-format iso shutdown reboot')
    return rejectArguments(streams, 'last', args);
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
