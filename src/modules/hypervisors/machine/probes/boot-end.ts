/**
 * How an earlier boot of a host has ended. The journal of that boot knows best, but it may be volatile, and only root and
 * some groups can read it. Everybody can read wtmp, which has the times of boots and shutdowns, but no boot ids. Ubuntu
 * 26.04 and Debian 13 lack the program that reads it.
 */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { linesAfter } from './host-boot.ts';
import { AS_ROOT } from './libvirt-places.ts';

/** Sites have it in sudoers, so never change it. It names no boot, because a wildcard there would allow any option. */
const JOBS_OF_ALL_BOOTS = 'journalctl -q --no-pager -n 100 -o export _PID=1 UNIT=multi-user.target';
export const JOURNAL_SUDO_RULE = `/usr/bin/${JOBS_OF_ALL_BOOTS.replaceAll('=', '\\=')}`;

/**
 * Takes a boot id, or an empty text. Changes nothing, and uses sudo only if that is allowed. A shutdown stops
 * `multi-user.target` first, while the journal's disk is still mounted, and no initramfs has that target.
 */
const BOOT_END_PROBE = `
[ -z "$1" ] || journalctl -q -n 1 -o export "_BOOT_ID=$1" _PID=1 UNIT=multi-user.target |
  grep -aE '^(JOB_TYPE|__REALTIME_TIMESTAMP)='
${AS_ROOT} ${JOBS_OF_ALL_BOOTS} | grep -aE '^(JOB_TYPE|__REALTIME_TIMESTAMP|_BOOT_ID)=' | sed 's/^/root:/'
last -x --time-format iso shutdown reboot
exit 0`;

export function bootEndProbe(bootId = ''): readonly string[] {
  return ['sh', '-c', BOOT_END_PROBE, 'boot-end', bootId.replaceAll('-', '')];
}

export interface EndedBoot {
  /** Absent if Nightshift has not rebooted the machine. */
  readonly bootId?: string | undefined;
  /** Any time at which the machine was running in that boot. */
  readonly runningAt: EpochMs;
}

/** `at` is a moment of the orderly shutdown, by the host's clock. `abrupt`: a panic, a reset or a power cut. */
export type BootEnd =
  { readonly kind: 'shutdown'; readonly at: EpochMs } | { readonly kind: 'abrupt' | 'unknown' };

export function parseBootEnd({ stdout }: Pick<CommandResult, 'stdout'>, boot: EndedBoot): BootEnd {
  const lastJob = parseJobs(stdout).at(-1) ?? findLastJobForRoot(stdout, boot);
  if (lastJob === undefined) return findEndInWtmp(stdout, boot.runningAt);
  return lastJob.type === 'stop' ? { kind: 'shutdown', at: lastJob.at } : { kind: 'abrupt' };
}

interface JournalJob {
  readonly type: string;
  readonly at: EpochMs;
  readonly bootId: string | undefined;
}

/** Each entry of the journal begins with its time. */
function parseJobs(text: string): JournalJob[] {
  return text.split(/^(?=__REALTIME_TIMESTAMP=)/m).flatMap((entry) => {
    const [type] = linesAfter('JOB_TYPE=', entry);
    const at = Math.floor(Number(linesAfter('__REALTIME_TIMESTAMP=', entry)[0]) / 1000);
    return type !== undefined && at > 0 ? [{ type, at, bootId: linesAfter('_BOOT_ID=', entry)[0] }] : [];
  });
}

function findLastJobForRoot(stdout: string, { bootId, runningAt }: EndedBoot): JournalJob | undefined {
  const jobs = parseJobs(linesAfter('root:', stdout).join('\n'));
  const wanted = bootId?.replaceAll('-', '') ?? jobs.findLast(({ at }) => at <= runningAt)?.bootId;
  return jobs.findLast((job) => job.bootId === wanted);
}

const WTMP_LINE = /^(reboot|shutdown) +system \w+ +\S+ +(\d{4}-\d\d-\d\dT[\d:]{8}[+-][\d:]{4,5})/gm;

/** Only the next record counts, because the boot in which kdump saves a crash may itself end with a shutdown. */
function findEndInWtmp(stdout: string, runningAt: EpochMs): BootEnd {
  const newestFirst = Array.from(stdout.matchAll(WTMP_LINE), ([, what, time = '']) => ({
    what,
    at: Date.parse(time),
  }));
  const next = newestFirst.findLast(({ at }) => at > runningAt);
  if (next === undefined) return { kind: 'unknown' };
  return next.what === 'shutdown' ? { kind: 'shutdown', at: next.at } : { kind: 'abrupt' };
}
