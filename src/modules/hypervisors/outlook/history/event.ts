/** What the histories of hypervisors and servers have in common: an event is a code with its facts. */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import { formatText, type ReportText } from '../../../../core/reports/text.ts';
import type { Tone } from '../../../../core/reports/verdicts.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import type { MaintenanceFacts } from '../../tables/finished-maintenances.ts';

interface Origin {
  readonly at: EpochMs;
  readonly run?: string | undefined;
  /** The run of the maintenance that the event belongs to. */
  readonly maintenance?: string | undefined;
}

/** `Facts` has the facts of each code. */
export type EventOf<Facts, Code extends keyof Facts = keyof Facts> = {
  [One in Code]: Origin & { readonly code: One; readonly facts: Facts[One] };
}[Code];

/** Has an entry for every code, so that a new event does not compile without its words. */
export type Wording<Facts, Words> = { readonly [Code in keyof Facts]: (facts: Facts[Code]) => Words };

export function wordEvent<Facts, Words, Code extends keyof Facts>(
  wording: Wording<Facts, Words>,
  { code, facts }: { readonly code: Code; readonly facts: Facts[Code] },
): Words {
  return wording[code](facts);
}

export interface EventWords {
  readonly tone: Tone;
  readonly text: ReportText;
}

export type DescribedEvent = Origin & EventWords & { readonly code: string };

/** Newest first. Of events with the same time, the one that was listed last counts as the newest. */
export function sortEvents<Event extends Origin>(events: readonly Event[]): Event[] {
  return events.toReversed().toSorted((a, b) => b.at - a.at);
}

/** As `why` and the API show it. */
export function toHistory(events: readonly DescribedEvent[], zone: string): SubjectNote['history'] {
  return events.map(({ at, code, text, run }) => ({
    at: toIso(at),
    code,
    text: formatText(text, zone),
    run,
  }));
}

export interface NamedMaintenance {
  readonly name: string;
  readonly isOutage: boolean;
  readonly isRetirement?: true | undefined;
}

export function nameMaintenance({ name, outage }: MaintenanceFacts): NamedMaintenance {
  return { name, isOutage: outage !== undefined && !outage.isFinal, isRetirement: outage?.isFinal };
}

/** `the outage of rack-a`. */
export function formatNamed({ name, isOutage, isRetirement }: NamedMaintenance): string {
  if (isRetirement) return `the retirement of ${formatSet(name)}`;
  return `the ${isOutage ? 'outage' : 'maintenance'} of ${formatSet(name)}`;
}
