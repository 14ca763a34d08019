/** The words for each event in the history of a hypervisor. */

import { formatDay } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence, capitalised } from '../../../../common/text/sentence.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { describeVerdict, verdictTone } from '../../../../core/reports/verdicts.ts';
import { type DescribedEvent, type EventWords, formatNamed, type Wording, wordEvent } from './event.ts';
import type { HostEvent, HostEventFacts } from './host-events.ts';

const WORDING: Wording<HostEventFacts, EventWords> = {
  checked: ({ hasAnswered, why }) => ({
    tone: 'fine',
    text: withDetails(hasAnswered ? 'It was checked.' : 'It could not be checked.', why),
  }),
  'reboot-began': ({ kernel }) => ({
    tone: 'fine',
    text: `Nightshift told it to reboot into kernel ${kernel}.`,
  }),
  rebooted: ({ details, isReinstallation }) => ({
    tone: 'done',
    text: withDetails(`The ${isReinstallation ? 'reinstallation' : 'reboot'} succeeded.`, details),
  }),
  booted: ({ why }) => ({ tone: 'done', text: asSentence(why) }),
  failed: ({ details, isReinstallation }) => ({
    tone: 'failed',
    text: withDetails(`The attempt to ${isReinstallation ? 'reinstall' : 'patch'} it failed.`, details),
  }),
  returned: ({ details, isReinstallation }) => ({
    tone: 'held',
    text: withDetails(
      `It was returned to service without a ${isReinstallation ? 'reinstallation' : 'reboot'}.`,
      details,
    ),
  }),
  crashed: ({ kind, isUncertain }) => ({
    tone: 'failed',
    text:
      kind === 'down'
        ? 'It went down unexpectedly.'
        : `It ${isUncertain ? 'crashed or was rebooted by somebody else' : 'crashed and booted again'}.`,
  }),
  'left-out': ({ nights, why }) => {
    const first = formatDay(Date.parse(nights[0]!), 'UTC');
    const when = nights.length === 1 ? `the night of ${first}` : `${nights.length} nights, first on ${first}`;
    return { tone: 'skipped', text: withDetails(`It was left out in ${when}.`, why) };
  },
  drained: ({ by, reason }) => ({
    tone: 'maintenance',
    text: `${quoteReason(`${by} began to drain it for maintenance`, reason)}.`,
  }),
  'outage-planned': ({ by, reason, ...named }) => ({
    tone: 'maintenance',
    text: `${quoteReason(`${by} planned ${formatNamed(named)}`, reason)}.`,
  }),
  closed: (named) => ({
    tone: 'maintenance',
    text: `It was closed to new servers for ${formatNamed(named)}.`,
  }),
  redated: (named) => ({ tone: 'maintenance', text: `${capitalised(formatNamed(named))} got a new date.` }),
  'put-off': (named) => ({
    tone: 'fine',
    text: `It returned from ${formatNamed(named)}, which had been put off.`,
  }),
  'called-off': ({ by = 'An operator', ...named }) => ({
    tone: 'fine',
    text: `${by} called off ${formatNamed(named)} for this hypervisor.`,
  }),
  'maintenance-ended': ({ outcome, ...named }) => {
    const work = named.isOutage || named.isRetirement ? formatNamed(named) : 'its maintenance';
    const end = named.isRetirement ? `${capitalised(work)} ended.` : `It returned from ${work}.`;
    return { tone: 'done', text: withDetails(end, outcome) };
  },
  'maintenance-given-up': ({ why, ...named }) => ({
    tone: 'held',
    text: withDetails(`${capitalised(formatNamed(named))} was given up.`, why),
  }),
  claimed: ({ by, reason, until }) => ({
    tone: 'held',
    text: reportText`${by} claimed it${until === undefined ? '' : reportText` until ${{ at: until }}`}${quoteReason('', reason)}.`,
  }),
  unclaimed: ({ by, reason }) => ({
    tone: 'fine',
    text: `${quoteReason(`${by} removed the claim`, reason)}.`,
  }),
  action: ({ by, what, reason }) => ({ tone: 'fine', text: `${quoteReason(`${by} ${what}`, reason)}.` }),
  noted: (note) => ({ tone: verdictTone(note.verdict), text: describeVerdict(note) }),
};

export function describeHostEvent(event: HostEvent): DescribedEvent {
  return { ...event, ...wordEvent(WORDING, event) };
}

function withDetails(sentence: string, details = ''): ReportText {
  return joinSentences([sentence, details && asSentence(details)]);
}
