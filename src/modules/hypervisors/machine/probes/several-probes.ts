/** One command that runs several probes in turn, and keeps their answers apart. */
import { shellQuote } from '../../../../common/text/shell-quote.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';

/** A command line that changes nothing on the host. */
export type Probe = readonly string[];

export const END_OF_PROBE = 'nightshift-probe-ended';
const END_OF_OUTPUT = new RegExp(`\\n${END_OF_PROBE} (\\d+)\\n`);

/** Each argument is a command line. The output is collected, because each line would be a packet of its own. */
export const SEVERAL_PROBES = `answers=$(for probe in "$@"; do
  sh -c "$probe"
  printf '\\n%s\\n' "${END_OF_PROBE} $?"
  printf '\\n%s\\n' ${END_OF_PROBE} >&2
done)
printf '%s\\n' "$answers"`;

export function severalProbes(probes: readonly Probe[]): Probe {
  return ['sh', '-c', SEVERAL_PROBES, 'probes', ...probes.map((argv) => argv.map(shellQuote).join(' '))];
}

/** What each of `count` probes would have answered by itself. Undefined unless all of them have ended. */
export function parseSeveral({ stdout, stderr }: CommandResult, count: number): CommandResult[] | undefined {
  const outputsAndExits = stdout.split(END_OF_OUTPUT);
  const errors = stderr.split(`\n${END_OF_PROBE}\n`);
  if (outputsAndExits.length !== 2 * count + 1 || errors.length !== count + 1) return undefined;
  return Array.from({ length: count }, (_, i) => ({
    exit: Number(outputsAndExits[2 * i + 1]),
    stdout: outputsAndExits[2 * i]!,
    stderr: errors[i]!,
  }));
}
