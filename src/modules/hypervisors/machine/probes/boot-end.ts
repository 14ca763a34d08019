/**
 * How an earlier boot of a host has ended. The journal of that boot knows best, but it may be volatile, and only root and
 * some groups can read it. Everybody can read wtmp, which has the times of boots and shutdowns, but no boot ids.
 */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { linesAfter } from './host-boot.ts';

/**
 * Takes a boot id, or an empty text. Changes nothing, and needs no sudo. A shutdown stops `multi-user.target` first, while
 * the journal's disk is still mounted, and no initramfs has that target.
 */
const BOOT_END_PROBE = `
[ -z "$1" ] || journalctl -q -n 1 -o export "_BOOT_ID=$1" _PID=1 UNIT=multi-user.target |
  grep -aE '^(JOB_TYPE|__REALTIME_TIMESTAMP)='
last -x --time-format iso shutdown reboot
exit 0`;

export function bootEndProbe(bootId = ''): readonly string[] {
  return ['sh', '-c', BOOT_END_PROBE, 'boot-end', bootId.replaceAll('-', '')];
}

/**
 * Returns a moment of the orderly shutdown that has ended the boot, by the host's clock. It is undefined after a panic, a
 * reset or a power cut, and if the host cannot tell. `runningAt` is any time at which the host was running in that boot.
 */
export function parseShutdown(
  { stdout }: Pick<CommandResult, 'stdout'>,
  runningAt: EpochMs,
): EpochMs | undefined {
  const [lastJob] = linesAfter('JOB_TYPE=', stdout);
  if (lastJob === undefined) return findShutdownInWtmp(stdout, runningAt);
  const microseconds = Number(linesAfter('__REALTIME_TIMESTAMP=', stdout)[0]);
  return lastJob === 'stop' && microseconds > 0 ? Math.floor(microseconds / 1000) : undefined;
}

const WTMP_LINE = /^(reboot|shutdown) +system \w+ +\S+ +(\d{4}-\d\d-\d\dT[\d:]{8}[+-][\d:]{4,5})/gm;

/** Only the next record counts, because the boot in which kdump saves a crash may itself end with a shutdown. */
function findShutdownInWtmp(stdout: string, runningAt: EpochMs): EpochMs | undefined {
  const newestFirst = Array.from(stdout.matchAll(WTMP_LINE), ([, what, time = '']) => ({
    what,
    at: Date.parse(time),
  }));
  const next = newestFirst.findLast(({ at }) => at > runningAt);
  return next?.what === 'shutdown' ? next.at : undefined;
}
