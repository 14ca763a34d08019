/** The words for each event in the history of a server: for operators, and for its owner. */

import { formatDuration } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { type ReportText, reportText } from '../../../../core/reports/text.ts';
import { describeVerdict, verdictTone } from '../../../../core/reports/verdicts.ts';
import { describeSymptom } from '../../harm/lost-servers/describe-losses.ts';
import { type DescribedEvent, type EventWords, formatNamed, type Wording, wordEvent } from './event.ts';
import type { Cause, ServerEvent, ServerEventFacts } from './server-events.ts';

const FOR_OPERATORS: Wording<ServerEventFacts, EventWords> = {
  'live-migrated': ({ from, to, cause, tookMs }) => ({
    tone: 'done',
    text: `Nightshift live-migrated it from ${from} to ${to} for ${formatCause(cause)}. That took ${formatDuration(tookMs)}.`,
  }),
  'cold-migrated': ({ from, to, cause, isStopped }) => {
    const effect = isStopped ? ' while it was stopped, and did not start it' : ', which restarted it';
    return {
      tone: 'done',
      text: `Nightshift cold-migrated it from ${from} to ${to} for ${formatCause(cause)}${effect}.`,
    };
  },
  'migration-failed': ({ from, cause }) => ({
    tone: 'failed',
    text: `Nightshift tried to live-migrate it away from ${from} for ${formatCause(cause)}, but the migration did not succeed.`,
  }),
  'shut-down': ({ cause }) => ({ tone: 'held', text: `Nightshift shut it down for ${formatCause(cause)}.` }),
  'lost-power': ({ from, cause }) => ({
    tone: 'needs',
    text: `Nightshift found that it had lost power with ${from} during ${formatCause(cause)}.`,
  }),
  'running-again': ({ cause, offSince }) => ({
    tone: 'done',
    text:
      offSince === undefined
        ? `It was started again after ${formatCause(cause)}.`
        : reportText`It was started again. It had been off since ${{ at: offSince }}, for ${formatCause(cause)}.`,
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
  noted: (note) => ({ tone: verdictTone(note.verdict), text: describeVerdict(note) }),
};

/** She reads no name of a hypervisor, and no text that was written for operators. Undefined hides the event. */
const FOR_OWNER: Wording<ServerEventFacts, ReportText | undefined> = {
  'live-migrated': () => 'We moved it to another machine, without a restart.',
  'cold-migrated': ({ isStopped }) =>
    `We moved it to another machine${isStopped ? ' while it was shut down' : ', which restarted it'}.`,
  'migration-failed': () => 'We tried to move it to another machine, but that did not succeed.',
  'shut-down': ({ cause }) => `We shut it down for ${formatCauseForOwner(cause)}.`,
  'lost-power': ({ cause }) => `We found that it had lost power during ${formatCauseForOwner(cause)}.`,
  'running-again': () => 'It was started again.',
  'not-started': ({ kind }) => `We ${kind === 'failed' ? 'could' : 'did'} not start it again.`,
  evacuated: () => 'We found that it had been started on another machine.',
  // Her list tells her of harm, once that is known not to be her own doing.
  harmed: () => undefined,
  noted: () => undefined,
};

export function describeServerEvent(event: ServerEvent): DescribedEvent {
  return { ...event, ...wordEvent(FOR_OPERATORS, event) };
}

export function describeEventForOwner(event: ServerEvent): ReportText | undefined {
  return wordEvent(FOR_OWNER, event);
}

function formatCause(cause: Cause): string {
  switch (cause.kind) {
    case 'reboot':
    case 'reinstallation':
      return `the ${cause.kind} of ${cause.hypervisor}`;
    case 'maintenance':
      return formatNamed(cause);
    case 'defragmentation':
      return 'a defragmentation';
    case 'job':
      return `the job ${cause.job}`;
  }
}

function formatCauseForOwner(cause: Cause): string {
  return cause.kind === 'maintenance' && cause.isOutage ? 'a planned outage' : 'maintenance';
}
