/**
 * Judges the progress of a running live migration. libvirt copies a local disk first and reports the memory as 0 of 0
 * meanwhile, so disk and memory are followed separately.
 */

import { formatBytes, formatDuration } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { CopyProgress, MigrationProgress } from '../../../openstack/fleet/cloud.ts';

/**
 * The reports on the disk, or on the memory. What the guest writes meanwhile is copied in a further pass, so the
 * remainder falls during each pass and rises between two passes.
 */
interface CopyHistory {
  readonly remainingBytes: number;
  readonly lowestBytes: number;
  /** The smallest remainder that a pass has begun with. */
  readonly smallestPassBytes: number;
  /** The current pass began with less than every earlier one. */
  readonly isConverging: boolean;
  readonly firstReportAt: EpochMs;
  /** When the copy last came closer to its end; null if it never has. */
  readonly advancedAt: EpochMs | null;
}

/** The bytes of disk and memory that had been sent at a time. */
interface BytesSent {
  readonly bytes: number;
  readonly at: EpochMs;
}

/** The reports since the migration started to run. A field is absent until the hypervisor has reported on it. */
export interface ProgressHistory {
  readonly disk?: CopyHistory | undefined;
  readonly memory?: CopyHistory | undefined;
  /** How many times the memory has been copied so far. */
  readonly rewrites: number;
  readonly sent?: { readonly first: BytesSent; readonly last: BytesSent };
  /** The latest different reports since the memory was copied once, oldest first. */
  readonly laterPasses?: readonly (BytesSent & { readonly remainingBytes: number })[];
}

export interface StallLimits {
  readonly stalledAfterMs: number;
  readonly mostRewrites: number;
  /** The limits that are suspended while Nova can still finish the migration by permitting a longer pause. */
  readonly waived?: { readonly stall: boolean; readonly rewrites: boolean };
}

/** Nova's default `live_migration_downtime`. It permits a tenth of that at first, and more every 75 seconds per GiB. */
const LONGEST_PAUSE_MS = 500;
/** A report shows a random point of a pass, so it takes several to see how large the passes are. */
const RECENT_REPORTS = 6;

export const NO_REPORTS: ProgressHistory = { rewrites: 0 };

/** Adds a report. A total of zero means that the hypervisor has nothing to report yet. */
export function withProgressReport(
  history: ProgressHistory,
  report: MigrationProgress | undefined,
  at: EpochMs,
): ProgressHistory {
  if (report === undefined || report.totalBytes <= 0) return history;
  const { disk, memory, processedBytes } = report;
  const sentNow = { bytes: processedBytes, at };
  const { first, last } = history.sent ?? { first: sentNow, last: sentNow };
  const { laterPasses: recent = [] } = history;
  const isMemoryCopiedOnce = memory.processedBytes > memory.totalBytes;
  const isNewReport = sentNow.bytes > (recent.at(-1)?.bytes ?? 0);
  return {
    laterPasses:
      isMemoryCopiedOnce && isNewReport
        ? [...recent, { ...sentNow, remainingBytes: report.remainingBytes }].slice(-RECENT_REPORTS)
        : recent,
    disk: withCopyReport(history.disk, disk, at),
    memory: withCopyReport(history.memory, memory, at),
    rewrites: memory.totalBytes > 0 ? memory.processedBytes / memory.totalBytes : history.rewrites,
    // Nova repeats a report for some seconds, so only its first sighting tells the time.
    sent: { first, last: sentNow.bytes > last.bytes ? sentNow : last },
  };
}

function withCopyReport(
  history: CopyHistory | undefined,
  { totalBytes, remainingBytes }: CopyProgress,
  at: EpochMs,
): CopyHistory | undefined {
  if (totalBytes <= 0) return history;
  const before = history ?? {
    remainingBytes: totalBytes,
    lowestBytes: totalBytes,
    smallestPassBytes: totalBytes,
    isConverging: true,
    firstReportAt: at,
    advancedAt: null,
  };
  const hasNewPassBegun = remainingBytes > before.remainingBytes;
  if (hasNewPassBegun) {
    const smallestPassBytes = Math.min(before.smallestPassBytes, remainingBytes);
    const isConverging = remainingBytes < before.smallestPassBytes;
    return { ...before, remainingBytes, smallestPassBytes, isConverging };
  }
  // While the passes shrink, every decrease is progress. Otherwise only a new low is.
  const bytesToBeat = before.isConverging ? before.remainingBytes : before.lowestBytes;
  const hasAdvanced = remainingBytes < bytesToBeat;
  return {
    ...before,
    remainingBytes,
    lowestBytes: Math.min(before.lowestBytes, remainingBytes),
    advancedAt: hasAdvanced ? at : before.advancedAt,
  };
}

/** Whether the disk or the memory has recently come closer to its end. */
export function isAdvancing(
  { disk, memory }: ProgressHistory,
  at: EpochMs,
  { stalledAfterMs }: StallLimits,
): boolean {
  return [disk, memory].some((copy) => at - (copy?.advancedAt ?? -Infinity) < stalledAfterMs);
}

/**
 * Whether the migration will finish if it is given time. Nova gradually permits a longer pause of the guest, and
 * completes the migration once the remaining memory can be sent within that pause.
 */
export function needsOnlyLongerPause(
  { laterPasses = [], sent }: ProgressHistory,
  at: EpochMs,
  { stalledAfterMs }: StallLimits,
): boolean {
  if (sent === undefined || laterPasses.length === 0 || at - sent.last.at >= stalledAfterMs) return false;
  const first = laterPasses.length > 1 ? laterPasses[0]! : sent.first;
  // On a fast link, the first report already shows several passes. The second one tells the speed.
  if (first.at === sent.last.at) return true;
  const bytesPerMs = (sent.last.bytes - first.bytes) / (sent.last.at - first.at);
  // Half of the passes are enough, because the first ones are larger, and a short burst of writes does not matter.
  const smallPasses = laterPasses.filter(
    ({ remainingBytes }) => remainingBytes < bytesPerMs * LONGEST_PAUSE_MS,
  );
  return smallPasses.length >= laterPasses.length / 2;
}

/** Why the migration will not complete on its own; undefined while it makes progress, or if that is unknown. */
export function whyNotConverging(
  history: ProgressHistory,
  at: EpochMs,
  limits: StallLimits,
): string | undefined {
  const { disk, memory, rewrites } = history;
  const { stalledAfterMs, mostRewrites } = limits;
  const waived = needsOnlyLongerPause(history, at, limits) ? limits.waived : undefined;
  const current = memory ?? disk;
  // Without memory left to copy, the guest is being switched over to its target.
  if (current === undefined || memory?.remainingBytes === 0) return undefined;
  const left = formatBytes(current.remainingBytes);
  if (rewrites > mostRewrites && !waived?.rewrites)
    return `its memory was copied ${rewrites.toFixed(1)} times, and ${left} still remain to be copied. The server changes its memory faster than it can be copied`;
  const stalledMs = at - lastProgressAt(history);
  if (stalledMs < stalledAfterMs || waived?.stall) return undefined;
  const state =
    current.remainingBytes === 0
      ? 'after its disk was copied'
      : `with ${left} of its ${current === memory ? 'memory' : 'disk'} left to copy`;
  return `no progress for ${formatDuration(stalledMs)}, ${state}`;
}

/** The first report of a copy counts as progress. */
function lastProgressAt({ disk, memory }: ProgressHistory): EpochMs {
  const copies = [disk, memory].filter((copy) => copy !== undefined);
  return Math.max(...copies.map(({ advancedAt, firstReportAt }) => advancedAt ?? firstReportAt));
}

/** What was sent between the first and the last report; undefined without two different reports. */
export function amountSent({ sent }: ProgressHistory): { mb: number; seconds: number } | undefined {
  if (sent === undefined || sent.last.at <= sent.first.at) return undefined;
  const { first, last } = sent;
  return { mb: (last.bytes - first.bytes) / 1024 ** 2, seconds: (last.at - first.at) / 1000 };
}
