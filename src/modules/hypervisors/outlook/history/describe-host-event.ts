/** The words for each event in the history of a hypervisor, and their order. */

import { formatCount, formatDay } from '../../../../common/format.ts';
import { NO_REASON, quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence, capitalised } from '../../../../common/text/sentence.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { describeVerdict, verdictTone } from '../../../../core/reports/verdicts.ts';
import type { Origin } from '../../names/event.ts';
import { WORDS } from '../../names/work.ts';
import { explainOutcome } from '../../obstacles/describe-outcome.ts';
import type { HostEvent, HostEventFacts } from '../../tables/host-events.ts';
import { type DescribedEvent, type EventWords, nameWorkOf, type Wording, wordEvent } from './event.ts';

/** Events with the same time are shown in the order of this table. */
const WORDING: Wording<HostEventFacts, EventWords> = {
  action: ({ what, reason }, origin) => ({ tone: 'fine', text: byPerson(origin, what, reason) }),
  claimed: ({ reason, until }, origin) => ({
    tone: 'held',
    text: byPerson(origin, reportText`claimed it${formatDates({ until })}`, reason),
  }),
  unclaimed: ({ reason }, origin) => ({ tone: 'fine', text: byPerson(origin, 'removed the claim', reason) }),
  'kernel-rejected': ({ kernel, reason }, origin) => ({
    tone: 'held',
    text: byPerson(origin, `rejected kernel ${kernel}`, reason),
  }),
  drained: ({ reason }, origin) => ({
    tone: 'maintenance',
    text: byPerson(origin, 'began to drain it for maintenance', reason),
  }),
  'outage-planned': ({ reason, ...dates }, origin) => ({
    tone: 'maintenance',
    text: byPerson(origin, reportText`planned ${nameWorkOf(origin)}${formatDates(dates, origin)}`, reason),
  }),
  redated({ reason, ...dates }, origin) {
    const when = formatDates(dates, origin);
    const what = reportText`gave ${nameWorkOf(origin)} a new date${when === '' ? '' : ','}${when}`;
    return { tone: 'maintenance', text: byPerson(origin, what, reason) };
  },
  'called-off': ({ reason }, origin) => ({
    tone: 'fine',
    text: byPerson(origin, `called off ${nameWorkOf(origin)} for this hypervisor`, reason),
  }),
  checked: ({ hasAnswered, why }) => ({
    tone: 'fine',
    text: withDetails(hasAnswered ? 'It was checked.' : 'It could not be checked.', why),
  }),
  pinned: ({ kernel, insteadOf }) => ({
    tone: 'held',
    text: `Nightshift pinned it to kernel ${kernel}, so that it does not boot ${insteadOf}.`,
  }),
  unpinned: ({ kernel }) => ({ tone: 'fine', text: `Its pin to kernel ${kernel} ended.` }),
  disabled: ({ why, isHandOver }, origin) => ({
    tone: why === 'loss' ? 'failed' : 'maintenance',
    text: `Nightshift ${isHandOver ? 'kept it disabled' : 'disabled it'} in Nova ${describeWhyDisabled(why, origin)}.`,
  }),
  'moved-away': ({ count }, origin) => ({
    tone: 'fine',
    text: `Nightshift moved ${formatCount(count, 'server')} away for ${nameWorkOf(origin)}.`,
  }),
  'shut-down': ({ count }, origin) => ({
    tone: 'held',
    text: `Nightshift shut ${formatCount(count, 'server')} down for ${nameWorkOf(origin)}.`,
  }),
  installed: ({ packages, kernel }) => ({
    tone: 'fine',
    text: withDetails(
      `Nightshift installed ${packages === 0 ? 'its updates' : formatCount(packages, 'update')}.`,
      kernel && `its next kernel is ${kernel}`,
    ),
  }),
  erased: () => ({ tone: 'held', text: 'Nightshift began to erase and reinstall it.' }),
  'reboot-began': ({ kernel }) => ({
    tone: 'fine',
    text: `Nightshift told it to reboot into kernel ${kernel}.`,
  }),
  'fell-silent': () => ({ tone: 'needs', text: 'It stopped answering.' }),
  crashed: ({ kind, isUncertain }) => ({
    tone: 'failed',
    text:
      kind === 'down'
        ? 'It went down unexpectedly.'
        : `It ${isUncertain ? 'crashed or was rebooted by somebody else' : 'crashed and booted again'}.`,
  }),
  reset: () => ({ tone: 'held', text: 'Nightshift reset it through its BMC.' }),
  booted: ({ kernel, wasInService }) =>
    wasInService
      ? { tone: 'needs', text: `It crashed or was rebooted by somebody else, and booted kernel ${kernel}.` }
      : { tone: 'fine', text: `It booted kernel ${kernel}.` },
  answered: () => ({ tone: 'done', text: 'It answered again, and had not rebooted.' }),
  passed: ({ why }) => ({ tone: 'done', text: asSentence(why) }),
  started: ({ count }) => ({
    tone: 'fine',
    text: `${capitalised(formatCount(count, 'server was', 'servers were'))} started again.`,
  }),
  enabled: () => ({ tone: 'fine', text: 'Nightshift enabled it in Nova.' }),
  rebooted: (facts, origin) => ({
    tone: 'done',
    text: withDetails(`The ${nounOf(origin)} succeeded.`, explainOutcome(facts)),
  }),
  failed: (facts, { purpose }) => ({
    tone: 'failed',
    text: withDetails(
      `The attempt to ${purpose?.work === 'reinstallation' ? WORDS.reinstallation.verb : 'patch'} it failed.`,
      explainOutcome(facts),
    ),
  }),
  returned: (facts, origin) => ({
    tone: 'held',
    text: withDetails(`It was returned to service without a ${nounOf(origin)}.`, explainOutcome(facts)),
  }),
  'put-off': (_, origin) => ({
    tone: 'fine',
    text: `It returned from ${nameWorkOf(origin)}, which had been put off.`,
  }),
  'left-nova': () => ({ tone: 'fine', text: 'Nightshift found that it had been removed from Nova.' }),
  'maintenance-ended'({ outcome, isRemoved }, origin) {
    const work = nameWorkOf(origin);
    const end =
      isRemoved || origin.purpose?.work === 'retirement'
        ? `${capitalised(work)} ended.`
        : `It returned from ${work}.`;
    return { tone: 'done', text: withDetails(end, outcome) };
  },
  'maintenance-given-up': ({ why }, origin) => ({
    tone: 'held',
    text: withDetails(`${capitalised(nameWorkOf(origin))} was given up.`, why),
  }),
  'left-out'({ nights, why }) {
    const first = formatDay(Date.parse(nights[0]!), 'UTC');
    const when = nights.length === 1 ? `the night of ${first}` : `${nights.length} nights, first on ${first}`;
    return { tone: 'skipped', text: withDetails(`It was left out in ${when}.`, why) };
  },
  noted: ({ firstAt, ...note }) => ({
    tone: verdictTone(note.verdict),
    text: joinSentences([
      describeVerdict(note),
      firstAt === undefined ? '' : reportText`The job has reported the same since ${{ at: firstAt }}.`,
    ]),
  }),
};

const ORDER = Object.keys(WORDING);

/** The newest comes first. `presentWhy` explains the present state, which is shown above the history and not repeated in it. */
export function describeHostEvents(events: readonly HostEvent[], presentWhy?: string): DescribedEvent[] {
  const sorted = events.toSorted((a, b) => a.at - b.at || ORDER.indexOf(a.code) - ORDER.indexOf(b.code));
  const latest = sorted.findLast(
    ({ code }) => code === 'rebooted' || code === 'failed' || code === 'returned',
  );
  return joinNights(sorted)
    .map((event) => {
      const isSaid =
        event === latest && explainOutcome(event.facts as HostEventFacts['failed']) === presentWhy;
      return {
        ...event,
        ...wordEvent(WORDING, isSaid ? { ...event, facts: { why: '' } } : event),
      };
    })
    .toReversed();
}

/** Consecutive nights in which a host is left out for the same reason are one line. */
function joinNights(events: readonly HostEvent[]): HostEvent[] {
  const joined: HostEvent[] = [];
  for (const event of events) {
    const last = joined.at(-1);
    if (event.code === 'left-out' && last?.code === 'left-out' && last.facts.why === event.facts.why)
      joined[joined.length - 1] = {
        ...event,
        facts: { ...event.facts, nights: [...last.facts.nights, ...event.facts.nights] },
      };
    else joined.push(event);
  }
  return joined;
}

function describeWhyDisabled(why: HostEventFacts['disabled']['why'], origin: Origin): string {
  return {
    work: `for ${nameWorkOf(origin)}`,
    reservation: 'until its turn in a campaign',
    loss: 'because a server was lost on it',
    removal: 'to remove it from the cloud',
    claim: 'until the end of its claim',
    checks: 'until it passes its checks',
    'earlier-reason': 'under the reason that somebody had given before',
  }[why];
}

function byPerson({ by = 'An operator' }: Origin, what: ReportText, reason = NO_REASON): ReportText {
  return reportText`${by} ${what}${quoteReason('', reason)}.`;
}

function formatDates(
  { from, until }: HostEventFacts['redated'],
  { purpose }: Partial<Origin> = {},
): ReportText {
  const start =
    from === undefined ? '' : reportText` ${purpose?.work === 'retirement' ? 'by' : 'from'} ${{ at: from }}`;
  return reportText`${start}${until === undefined ? '' : reportText` until ${{ at: until }}`}`;
}

function nounOf({ purpose }: Origin): string {
  return WORDS[purpose?.work ?? 'reboot'].noun;
}

function withDetails(sentence: string, details = ''): ReportText {
  return joinSentences([sentence, details && asSentence(details)]);
}
