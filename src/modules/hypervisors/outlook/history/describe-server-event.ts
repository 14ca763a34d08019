/** The words for each event in the history of a server: for operators, and for its owner. */

import { formatDuration } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { type ReportText, reportText } from '../../../../core/reports/text.ts';
import { describeVerdict, verdictTone } from '../../../../core/reports/verdicts.ts';
import { describeSymptom } from '../../harm/lost-servers/describe-losses.ts';
import type { Origin } from '../../names/event.ts';
import { type DescribedEvent, type EventWords, nameWorkOf, type Wording, wordEvent } from './event.ts';
import type { ServerEvent, ServerEventFacts } from './server-events.ts';

const NOTICES: Record<ServerEventFacts['notified']['about'], string> = {
  restart: 'a restart',
  stop: 'a shutdown',
  'cold-move': 'a restart on another hypervisor',
  unpause: 'a brief unpause',
  'network-gap': 'a move that interrupts its network',
  question: 'a restart that needs consent',
  outage: 'an outage',
  retirement: 'a restart on another hypervisor',
};

const FOR_OPERATORS: Wording<ServerEventFacts, EventWords> = {
  'live-migrated': ({ from, to, tookMs }, origin) => ({
    tone: 'done',
    text: `Nightshift live-migrated it from ${from} to ${to} for ${nameWorkOf(origin)}. That took ${formatDuration(tookMs)}.`,
  }),
  'cold-migrated': ({ from, to, isStopped }, origin) => {
    const effect = isStopped ? ' while it was stopped, and did not start it' : ', which restarted it';
    return {
      tone: 'done',
      text: `Nightshift cold-migrated it from ${from} to ${to} for ${nameWorkOf(origin)}${effect}.`,
    };
  },
  'migration-failed': ({ from }, origin) => ({
    tone: 'failed',
    text: `Nightshift tried to live-migrate it away from ${from} for ${nameWorkOf(origin)}, but the migration did not succeed.`,
  }),
  'shut-down': (_, origin) => ({ tone: 'held', text: `Nightshift shut it down for ${nameWorkOf(origin)}.` }),
  'lost-power': ({ from }, origin) => ({
    tone: 'needs',
    text: `Nightshift found that it had lost power with ${from} during ${nameWorkOf(origin)}.`,
  }),
  'running-again': ({ offSince }, origin) => ({
    tone: 'done',
    text:
      offSince === undefined
        ? `It was started again after ${nameWorkOf(origin)}.`
        : reportText`It was started again. It had been off since ${{ at: offSince }}, for ${nameWorkOf(origin)}.`,
  }),
  'not-started': ({ kind, why }) =>
    kind === 'failed'
      ? { tone: 'failed', text: `Nightshift could not start it. ${asSentence(why)}` }
      : { tone: 'skipped', text: `Nightshift did not start it. ${asSentence(why)}` },
  evacuated: ({ from }) => ({
    tone: 'fine',
    text: `Nightshift found that it had been evacuated from ${from}.`,
  }),
  harmed: ({ symptom, hypervisor }) => ({
    tone: 'failed',
    text: `Nightshift noticed a problem on ${hypervisor}: it ${describeSymptom(symptom)}.`,
  }),
  notified: ({ about, from }) => ({
    tone: 'fine',
    text: reportText`Nightshift wrote to its owner about ${NOTICES[about]}, not before ${{ at: from }}.`,
  }),
  noted: (note) => ({ tone: verdictTone(note.verdict), text: describeVerdict(note) }),
};

/** She reads no name of a hypervisor, and no text that was written for operators. Undefined hides the event. */
const FOR_OWNER: Wording<ServerEventFacts, ReportText | undefined> = {
  'live-migrated': () => 'We moved it to another machine, without a restart.',
  'cold-migrated': ({ isStopped }) =>
    `We moved it to another machine${isStopped ? ' while it was shut down' : ', which restarted it'}.`,
  'migration-failed': () => 'We tried to move it to another machine, but that did not succeed.',
  'shut-down': (_, origin) => `We shut it down for ${nameWorkForOwner(origin)}.`,
  'lost-power': (_, origin) => `We found that it had lost power during ${nameWorkForOwner(origin)}.`,
  'running-again': () => 'It was started again.',
  'not-started': ({ kind }) => `We ${kind === 'failed' ? 'could' : 'did'} not start it again.`,
  evacuated: () => 'We found that it had been started on another machine.',
  // Her list tells her of harm, once that is known not to be her own doing.
  harmed: () => undefined,
  // She has the mail, and her list shows what still holds of it.
  notified: () => undefined,
  noted: () => undefined,
};

export function describeServerEvent(event: ServerEvent): DescribedEvent {
  return { ...event, ...wordEvent(FOR_OPERATORS, event) };
}

export function describeEventForOwner(event: ServerEvent): ReportText | undefined {
  return wordEvent(FOR_OWNER, event);
}

function nameWorkForOwner({ purpose }: Origin): string {
  return purpose?.work === 'outage' ? 'a planned outage' : 'maintenance';
}
