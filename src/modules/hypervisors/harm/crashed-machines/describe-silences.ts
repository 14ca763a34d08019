/** Puts silent machines into words: for a breaker, a report, and the mails about the start and the end of a silence. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { announceStop, describeStop } from '../../names/breakers.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeUpdate, hasUpdate } from '../../names/update.ts';
import { updateBreaker } from '../../tables/reboot-breakers.ts';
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

export function describeSilence({ at, kernel, brings, guests }: MachineSilence, subject = 'It'): ReportText {
  const servers = formatList(
    guests.map((guest) => guest.name),
    MAX_NAMED,
  );
  return joinSentences([
    reportText`${subject} has not answered since ${{ at }}.`,
    kernel === undefined ? '' : `It was recently rebooted into ${describeUpdate({ kernel, brings })}.`,
    guests.length === 0
      ? ''
      : `It is unknown whether ${servers} ${guests.length === 1 ? 'is' : 'are'} still running.`,
  ]);
}

export function silenceItem(silence: MachineSilence): ReportItem {
  const { name, at, guests } = silence;
  return {
    code: 'machine-silent',
    subject: name,
    facts: { machine: name, at: toIso(at), servers: guests.map(({ id }) => id) },
    text: describeSilence(silence),
  };
}

export function silenceSection(silences: readonly MachineSilence[]): ReportSection {
  const items = silences.slice(0, MAX_LISTED).map(silenceItem);
  const more = silences.slice(MAX_LISTED).map(({ name }) => name);
  if (more.length > 0) items.push({ text: `The others are ${formatList(more, 100)}.` });
  return { key: 'silent', title: 'Machines that do not answer', state: NEEDS_ATTENTION, items };
}

/** A server on a silent hypervisor. `owner` is an address. */
export interface SilentGuest {
  readonly name: string;
  readonly project: string;
  readonly owner: string | undefined;
}

interface SilenceAlarm {
  readonly incidents: ReportSection;
  /** The open silences that operators have already heard of. */
  readonly known: readonly MachineSilence[];
  /** Some or all of the servers of the new silences. */
  readonly guests?: readonly SilentGuest[];
}

function guestSection(silences: readonly MachineSilence[], guests: readonly SilentGuest[]): ReportSection {
  const groups = Map.groupBy(guests, ({ project, owner }) => JSON.stringify([project, owner]));
  const items = Array.from(groups.values(), (alike): ReportItem => {
    const { project, owner = 'no known owner' } = alike[0]!;
    const names = alike.map(({ name }) => plainName(name));
    return { subject: project, text: `${formatList(names, names.length)} (${owner})` };
  });
  const unlisted = sum(silences.map((silence) => silence.guests.length)) - guests.length;
  if (guests.length > 0 && unlisted > 0)
    items.push({ text: `${formatCount(unlisted, 'more server is', 'more servers are')} not listed.` });
  return { key: 'servers', title: 'Servers that may be down, by project', items };
}

export function silenceMail(
  site: MailSite,
  silences: readonly MachineSilence[],
  { incidents, known, guests = [] }: SilenceAlarm,
): Mail {
  const blamed = silences.filter(hasUpdate).filter(({ isBlamed }) => isBlamed);
  const cause = describeSilences(silences);
  const subject = blamed[0] === undefined ? cause : announceStop(updateBreaker(blamed[0]), cause);
  const joinsOutage =
    blamed.length === 0 &&
    silences.every(({ isShared }) => isShared) &&
    known.some(({ isShared }) => isShared);
  if (joinsOutage) {
    const names = formatList(
      silences.map(({ name }) => name),
      MAX_LISTED,
    );
    const headline = `The fault that Nightshift has reported also affects ${names}.`;
    return operatorMail(site, subject, { headline, sections: [] });
  }
  const remarks = joinSentences([
    silences.some(({ isShared }) => isShared)
      ? 'Unrelated hosts fell silent together, so check the management network and the power.'
      : '',
    describeStalls(blamed) ?? '',
  ]);
  return operatorMail(site, subject, {
    headline: `Action needed. ${subject}. Nightshift will write again when it knows more.`,
    sections: [{ key: 'remarks', text: remarks }, incidents, guestSection(silences, guests)],
  });
}

function describeStalls(silences: readonly MachineSilence[]): string | undefined {
  const repeated = silences.filter(hasUpdate).filter(({ isRepeated }) => isRepeated);
  if (repeated.length === 0) return undefined;
  return `${nameMachines(repeated)} fell silent before on ${describeUpdate(repeated[0]!)}, which therefore stays stopped until you lift that stop. Look for the cause in the kernel's log.`;
}

/** `closed` are the breakers that only these silences had kept open. Many machines are named only if others stay silent. */
export function endOfSilenceMail(
  site: MailSite,
  ended: readonly MachineSilence[],
  { closed, areOthersSilent }: { readonly closed: readonly string[]; readonly areOthersSilent: boolean },
): Mail {
  const [are, they] = ended.length === 1 ? ['is', 'It has'] : ['are', 'They have'];
  const withoutService = ended.filter(({ isServiceDown }) => isServiceDown).map(({ name }) => name);
  const subject = `${nameMachines(ended)} ${are} answering again${withoutService.length > 0 ? ' over SSH' : ''}`;
  const longestMs = Math.max(...ended.map(({ at, endedAt = at }) => endedAt - at));
  const stalls = describeStalls(ended);
  const rebooted = ended.filter(({ wasRebooted }) => wasRebooted);
  const crashed = ended.filter(({ hasCrashed, wasRebooted }) => hasCrashed && !wasRebooted);
  const causes = [
    crashed.length > 0 && `${nameMachines(crashed)} went down and booted again`,
    rebooted.length > 0 && `Somebody has rebooted ${nameMachines(rebooted)} with an orderly shutdown`,
  ];
  const cause = causes.filter(Boolean).join('. ') || `${they} not rebooted`;
  const isAllWell =
    stalls === undefined && crashed.length === 0 && rebooted.every(({ guests }) => guests.length === 0);
  const sentences = [
    ...(isAllWell && withoutService.length === 0 ? ['There is nothing to do.'] : []),
    `${subject}, after at most ${formatDuration(longestMs)}.`,
    withoutService.length === 0
      ? `${cause}.`
      : `${cause}, but nova-compute on ${formatList(withoutService, MAX_LISTED)} does not report to Nova yet. Restart that service unless it reconnects within a few minutes.`,
    ...(rebooted.some(({ guests }) => guests.length > 0)
      ? ['Check that the servers there are running again.']
      : []),
    ...(crashed.length > 0 ? ['`nightshift status` names any servers that are still off.'] : []),
    ...(stalls === undefined ? [] : [stalls]),
    ...closed.map((name) => asSentence(describeStop(name, 'no longer stopped'))),
  ];
  const names = formatList(ended.map(({ name }) => name).toSorted(), MAX_IN_ALL_CLEAR);
  const sections =
    ended.length > MAX_NAMED && areOthersSilent
      ? [{ key: 'machines', title: 'Answering again', text: names }]
      : [];
  return operatorMail(site, subject, { headline: sentences.join(' '), sections });
}
