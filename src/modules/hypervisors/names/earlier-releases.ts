/**
 * Recognises records of earlier releases, which have no codes, by their text. Those releases wrote these sentences, so
 * never reword them.
 */

import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import type { JournalEntry } from '../../../core/engine/job.ts';
import type { ObstacleCode } from './obstacle.ts';
import { precautionDetails } from './precaution.ts';
import { Verdict } from './verdict.ts';

/** The code of the obstacle that an error or an outcome describes. */
export function codeOfEarlierObstacle(why: string): ObstacleCode | undefined {
  if (why.startsWith('its records in Nova and Placement cannot be read')) return 'records-unreadable';
  if (why.includes('it was enabled in the meantime, so new servers may be placed on it'))
    return 'enabled-by-others';
  return undefined;
}

/** The code of the note that the run of a hypervisor has left. */
export function codeOfEarlierNote(verdict: string): string {
  return verdict === 'needs you' ? Verdict.failed : verdict;
}

/** A sign is one piece of evidence that a host needs a reboot. `$1` and `$2` in a code stand for the matched groups. */
const SIGN_SENTENCES: readonly (readonly [sentence: RegExp, code: string])[] = [
  [/^\S+ runs, (\S+) boots next$/, 'kernel:$1'],
  [/^\/run\/reboot-required(?:: (.*))?$/s, 'reboot-required:$1'],
  [/^needs-restarting asks for a reboot$/, 'needs-restarting'],
  [/^an update waits \(option updateProbe\)$/, 'update'],
  [/^requested by (.*?): (.*)$/s, 'request:$1:$2'],
  [/^up for \S+ days? \(maxUptimeDays=.*\)$/, 'uptime'],
  [/^new firmware is staged \(option firmwareProbe\)$/, 'firmware'],
];
/** Matches a semicolon only before the start of another sign, because the reason of a request may contain one too. */
const BETWEEN_SIGNS =
  /; (?=\/run\/|needs-restarting |an update waits|requested by |up for \d|new firmware is)/;

/** The codes of the signs in the reason for a reboot. */
export function signsOfEarlierNeed(why: string): string[] {
  return why.split(BETWEEN_SIGNS).map((text) => {
    const sign = SIGN_SENTENCES.find(([sentence]) => sentence.test(text));
    return sign === undefined ? text : text.replace(...sign);
  });
}

/** The reason under which a hypervisor was kept empty for a campaign. */
export function earlierReservedReason({
  run,
  until,
}: {
  readonly run: string;
  readonly until: EpochMs;
}): string {
  return `nightshift ${run}: reserved for reboot-hypervisors until ${toIso(until).slice(11, 16)} UTC`.slice(
    0,
    255,
  );
}

const PHASES: readonly (readonly [key: RegExp, phase: string])[] = [
  [/^cordon /, 'disable'],
  [/^guests of /, 'drain'],
  [/^state of /, 'preparation'],
  [/^(update|install updates on|check the update of|reboot|reset) \S+$|^wait for \S+ to answer$/, 'reboot'],
  [/^prove /, 'checks'],
  [/^verify the fixes of /, 'fixes'],
  [/^uncordon /, 'enable'],
];
const PRECAUTION_KEYS = [
  [/^silence \S+$/, 'take', 'silence'],
  [/^unsilence \S+$/, 'undo', 'silence'],
  [/^hold off (.+) for \S+$/, 'take', 'hold-off'],
  [/^let go (.+) for \S+$/, 'undo', 'hold-off'],
  [/^look at (.+) for \S+$/, 'observe', 'role'],
  [/^prepare (.+) for \S+$/, 'take', 'role'],
  [/^restore (.+) for \S+$/, 'undo', 'role'],
] as const;
const MOVE_KEY = /^(migrate cold|migrate|stop|move) (\S+) (?:off|to) /;
const START_KEY = /^start (\S+) on /;
const MOVED_BY: Readonly<Record<string, string>> = { 'migrate cold': 'cold', stop: 'stop' };

/** Up to 0.4.0, steps declared neither their phase nor what they worked on. This reads both from the key. */
export function upgradeEarlierStep(step: JournalEntry): JournalEntry {
  const isFromLaterRelease = step.label !== undefined;
  if (isFromLaterRelease) return step;
  for (const [key, does, precaution] of PRECAUTION_KEYS) {
    const match = key.exec(step.key);
    if (match !== null) return { ...step, details: precautionDetails(does, precaution, match[1]) };
  }
  const [, started] = START_KEY.exec(step.key) ?? [];
  if (started !== undefined) return { ...step, details: { id: started, by: 'start' } };
  const [, verb, id] = MOVE_KEY.exec(step.key) ?? [];
  if (verb === undefined) return { ...step, phase: PHASES.find(([key]) => key.test(step.key))?.[1] };
  const details = { ...(step.details as object | undefined), id, by: MOVED_BY[verb] ?? 'live' };
  return { ...step, phase: 'drain', details };
}
