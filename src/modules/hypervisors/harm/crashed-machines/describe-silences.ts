/** Puts silent machines into words: for a breaker, a report, and the mails about the start and the end of a silence. */
import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { resetCommand } from '../../../../core/breakers/breakers.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, reportText } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeUpdate, hasUpdate } from '../../names/update.ts';
import { listAccused, updateBreaker } from '../breakers/reboot-breakers.ts';
import type { MachineSilence } from './crashes.ts';

/** Enough for the hosts behind one switch. */
const MAX_IN_ALL_CLEAR = 50;
const MAX_NAMED = 3;
const MAX_LISTED = 20;

type Named = readonly Pick<MachineSilence, 'name'>[];

function nameMachines(machines: Named): string {
  return machines.length > MAX_NAMED
    ? formatCount(machines.length, 'machine')
    : formatList(machines.map(({ name }) => name));
}

export function describeSilences(silences: Named): string {
  return `${nameMachines(silences)} ${silences.length === 1 ? 'does' : 'do'} not answer`;
}

export function silenceItem({ name, at, kernel, brings, guests }: MachineSilence): ReportItem {
  const servers = formatList(
    guests.map((guest) => guest.name),
    MAX_NAMED,
  );
  return {
    code: 'machine-silent',
    subject: name,
    facts: { machine: name, at: toIso(at), servers: guests.map(({ id }) => id) },
    text: joinSentences([
      reportText`It has not answered since ${{ at }}.`,
      kernel === undefined ? '' : `It was recently rebooted into ${describeUpdate({ kernel, brings })}.`,
      guests.length === 0
        ? ''
        : `It is unknown whether ${servers} ${guests.length === 1 ? 'is' : 'are'} still running.`,
    ]),
  };
}

export function silenceSection(silences: readonly MachineSilence[]): ReportSection {
  const items = silences.slice(0, MAX_LISTED).map(silenceItem);
  const more = silences.slice(MAX_LISTED).map(({ name }) => name);
  if (more.length > 0) items.push({ text: `The others are ${formatList(more, 100)}.` });
  return { key: 'silent', title: 'Machines that do not answer', state: NEEDS_ATTENTION, items };
}

export function silenceMail(site: MailSite, silences: readonly MachineSilence[]): Mail {
  const held = [
    ...Map.groupBy(
      silences.filter(hasUpdate).filter(({ isBlamed }) => isBlamed),
      updateBreaker,
    ),
  ];
  const hold =
    held.length === 0
      ? ''
      : `, and the rollout of ${formatList(held.flatMap(([breaker]) => listAccused(breaker)))} is on hold`;
  const subject = describeSilences(silences) + hold;
  const steps: ReportItem[] = [
    {
      text: silences.some(({ isShared }) => isShared)
        ? 'Hypervisors on other kernels stopped answering at the same time, so check the management network and the power.'
        : 'Check the network and the console of each machine. If a machine is down, repair it and power it on.',
    },
    ...held.map(([breaker, ofUpdate]) => ({
      text:
        describeStalls(ofUpdate) ??
        `The rollout of ${formatList(listAccused(breaker))} continues by itself if its machines come back without a reboot.`,
      actions: [{ label: 'To continue without them, run', command: resetCommand(breaker) }],
    })),
  ];
  return operatorMail(site, subject, {
    headline: `${subject}. The cause may be a crash, or only the network. Nightshift keeps looking, and will write again when it knows.`,
    sections: [
      silenceSection(silences),
      { key: 'attention', title: 'What to do', state: NEEDS_ATTENTION, items: steps },
    ],
  });
}

function describeStalls(silences: readonly MachineSilence[]): string | undefined {
  const repeated = silences.filter(hasUpdate).filter(({ isRepeated }) => isRepeated);
  if (repeated.length === 0) return undefined;
  return `${nameMachines(repeated)} fell silent before on ${describeUpdate(repeated[0]!)}, which therefore stays stopped until you reset its breaker. Look for the cause in the kernel's log.`;
}

/** `closed` are the breakers that only these silences had kept open. */
export function endOfSilenceMail(
  site: MailSite,
  ended: readonly MachineSilence[],
  closed: readonly string[],
): Mail {
  const [are, they] = ended.length === 1 ? ['is', 'It has'] : ['are', 'They have'];
  const withoutService = ended.filter(({ isServiceDown }) => isServiceDown).map(({ name }) => name);
  const subject = `${nameMachines(ended)} ${are} answering again${withoutService.length > 0 ? ' over SSH' : ''}`;
  const longestMs = Math.max(...ended.map(({ at, endedAt = at }) => endedAt - at));
  const stalls = describeStalls(ended);
  const sentences = [
    `${subject}, after at most ${formatDuration(longestMs)}.`,
    withoutService.length === 0
      ? `${they} not rebooted${stalls === undefined ? ', so there is nothing to do' : ''}.`
      : `${they} not rebooted, but nova-compute on ${formatList(withoutService, MAX_LISTED)} does not report to Nova yet. Restart that service unless it reconnects within a few minutes.`,
    ...(stalls === undefined ? [] : [stalls]),
    ...closed.map((name) => `The breaker "${name}" is closed again.`),
  ];
  const names = formatList(ended.map(({ name }) => name).toSorted(), MAX_IN_ALL_CLEAR);
  const sections =
    ended.length > MAX_NAMED ? [{ key: 'machines', title: 'Answering again', text: names }] : [];
  return operatorMail(site, subject, { headline: sentences.join(' '), sections });
}
