/** How the events of hypervisors and servers are put into words and in order. */

import { toIso } from '../../../../common/time/instant.ts';
import type { SubjectNote } from '../../../../core/engine/runs/records.ts';
import { formatText, type ReportText } from '../../../../core/reports/text.ts';
import type { Tone } from '../../../../core/reports/verdicts.ts';
import type { Origin } from '../../names/event.ts';
import { formatPurpose } from '../../names/purpose.ts';

/** Has an entry for every code, so that a new event does not compile without its words. */
export type Wording<Facts, Words> = {
  readonly [Code in keyof Facts]: (facts: Facts[Code], origin: Origin) => Words;
};

export function wordEvent<Facts, Words, Code extends keyof Facts>(
  wording: Wording<Facts, Words>,
  event: Origin & { readonly code: Code; readonly facts: Facts[Code] },
): Words {
  return wording[event.code](event.facts, event);
}

export interface EventWords {
  readonly tone: Tone;
  readonly text: ReportText;
}

export type DescribedEvent = Origin & EventWords & { readonly code: string };

/** Newest first. Of events with the same time, the one that was listed last counts as the newest. */
export function sortEvents<Event extends Pick<Origin, 'at'>>(events: readonly Event[]): Event[] {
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

/** `the outage of rack-a`. */
export function nameWorkOf({ purpose }: Pick<Origin, 'purpose'>): string {
  return purpose === undefined ? 'maintenance' : formatPurpose(purpose);
}
