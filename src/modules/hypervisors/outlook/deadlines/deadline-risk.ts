/** Judges whether a deadline is at risk, and words that for the subject of a mail. */

import { formatDay, formatList } from '../../../../common/format.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import {
  type DeadlineOutlook,
  type DueMachine,
  isOnlyUnconfirmed,
  isOnlyWaiting,
  isUpToOperators,
  judgeDeadline,
  judgeNextDeadline,
} from './deadline-outlook.ts';
import { groupByDelay } from './describe-delays.ts';

export interface DeadlineRisk {
  /** A fingerprint, which is stored. It changes when there is something new to say. */
  readonly situation: string;
  /** The subject of the mail. It is absent if the situation alone is not worth one. */
  readonly subject?: string;
  /** The date that is at risk. */
  readonly deadline?: EpochMs;
  /** It is at risk, but no operator has to act yet. */
  readonly isLeftToOthers?: true | undefined;
}

/** The subject of the mail begins with `name`, such as "Reboots". */
export function assessRisk(
  { name, is }: { readonly name: string; readonly is: 'is' | 'are' },
  dueMachines: readonly DueMachine[],
  { now, zone }: Present,
): DeadlineRisk {
  const first = judgeDeadline(dueMachines, now);
  if (first === undefined || first.atRisk.length === 0) return { situation: 'fine' };
  // A deadline that has passed or is blocked must not hide that a later one will be missed, too.
  const later = judgeNextDeadline(dueMachines, { now, zone });
  const isLaterAtRisk = later?.kind === 'late' || later?.atRisk.some(({ delay }) => delay !== undefined);
  const risks = later !== undefined && isLaterAtRisk ? [first, later] : [first];
  // A new cause of delay, such as a freeze after a pause, calls for another action and therefore for another mail.
  const delayKinds = new Set(groupByDelay(dueMachines).map(({ delay }) => delay.kind));
  const mustAct = delayKinds.size > 0 || dueMachines.some((machine) => isUpToOperators(machine, now));
  return {
    situation: [
      ...risks.map(({ kind, deadline }) => `${kind} ${localDay(deadline, zone)}`),
      ...(isOnlyUnconfirmed(first) ? ['unconfirmed'] : []),
      ...delayKinds,
      ...(mustAct ? [] : ['left to others']),
    ].join(', '),
    subject: `${name} ${describeRisks(risks, is, { now, zone })}`,
    deadline: first.deadline,
    isLeftToOthers: !mustAct || undefined,
  };
}

/** As certain as the sentences of `describeDangers`, which follow it in the mail. */
function describeRisks(risks: readonly DeadlineOutlook[], is: string, { now, zone }: Present): string {
  if (risks.every(isOnlyUnconfirmed)) return `${is} no longer confirmed`;
  const coming = risks.filter(({ kind }) => kind !== 'overdue');
  const days = coming.map(({ deadline }) => formatDay(deadline, zone, now));
  const miss = coming.every(isOnlyWaiting) ? 'may miss' : 'will miss';
  const { atRisk } = risks[0]!;
  if (days.length === 0) return atRisk.length === 1 ? `${is} overdue on ${atRisk[0]!.name}` : `${is} overdue`;
  if (risks.length === 1) return `${miss} the ${days[0]} deadline`;
  return `${days.length < risks.length ? `${is} overdue, and ` : ''}${miss} ${formatList(days)}`;
}
