/** Reports on the live migration of a guest with 24 MiB on its local disk and 220 MiB of memory. */
import {
  NO_REPORTS,
  type ProgressHistory,
  withProgressReport,
} from '../../src/modules/hypervisors/drain/migration/migration-progress.ts';
import type { CopyProgress } from '../../src/modules/openstack/fleet/cloud.ts';

export const PATIENCE = { stalledAfterMs: 150_000, mostRewrites: 3 };

export interface Report {
  /** Seconds since the migration started to run. */
  readonly at: number;
  /** MiB left to copy; absent while it is reported as 0 of 0. */
  readonly disk?: number;
  readonly memory?: number;
  /** MiB of memory sent, if some was sent more than once. */
  readonly sent?: number;
}

export function historyOf(reports: readonly Report[]): ProgressHistory {
  return reports.reduce((history, report) => {
    const [disk, memory] = [copyOf(24, report.disk), copyOf(220, report.memory, report.sent)];
    const together = {
      totalBytes: disk.totalBytes + memory.totalBytes,
      processedBytes: disk.processedBytes + memory.processedBytes,
      remainingBytes: disk.remainingBytes + memory.remainingBytes,
    };
    return withProgressReport(history, { ...together, disk, memory }, report.at * 1000);
  }, NO_REPORTS);
}

const MIB = 1024 ** 2;

function copyOf(total: number, left?: number, sent?: number): CopyProgress {
  if (left === undefined) return { totalBytes: 0, processedBytes: 0, remainingBytes: 0 };
  return {
    totalBytes: total * MIB,
    processedBytes: (sent ?? total - left) * MIB,
    remainingBytes: left * MIB,
  };
}
