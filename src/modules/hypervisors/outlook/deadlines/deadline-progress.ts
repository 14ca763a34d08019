/** The hypervisors that have been rebooted since a deadline was set. A later kernel does not make them due again. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { Verdict } from '../../names/verdict.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { type RebootRecord, type RebootRecords } from '../../tables/reboots.ts';
import { needsReboot } from '../../updates/reboot-need/current-need.ts';

export type DeadlineProgress = {
  /** When each hypervisor that is still due was first seen to need a reboot. */
  readonly due: Readonly<Record<string, EpochMs>>;
  readonly done: readonly string[];
  /** When the last of them was done; null if none is. */
  readonly lastAt: EpochMs | null;
};

type HostAnswer = Pick<RebootNeed, 'need'> & { readonly unfit?: true; readonly bootedAt?: EpochMs };

export const NO_PROGRESS: DeadlineProgress = { due: {}, done: [], lastAt: null };

export function advanceProgress(
  before: DeadlineProgress,
  needs: Readonly<Record<string, HostAnswer>>,
  { records, now }: { readonly records: RebootRecords; readonly now: EpochMs },
): DeadlineProgress {
  const due: Record<string, EpochMs> = {};
  const done = new Set(before.done);
  let { lastAt } = before;
  for (const [name, need] of Object.entries(needs)) {
    const dueSince = before.due[name];
    if (dueSince === undefined) {
      if (needsReboot(need) && !done.has(name)) due[name] = now;
      continue;
    }
    const rebootedAt = listRebootTimes(records[name], need, now).find((time) => time >= dueSince);
    if (rebootedAt === undefined) due[name] = dueSince;
    else {
      done.add(name);
      lastAt = Math.max(lastAt ?? rebootedAt, rebootedAt);
    }
  }
  return { due, done: [...done], lastAt };
}

/** The most exact time comes first. A reboot by somebody else counts from the host's boot time, or else from now. */
function listRebootTimes(record: RebootRecord | undefined, need: HostAnswer, now: EpochMs): EpochMs[] {
  const times = record?.verdict === Verdict.rebooted ? [record.at] : [];
  if (need.need !== 'no') return times;
  if (need.bootedAt !== undefined) times.push(need.bootedAt);
  return [...times, now];
}
