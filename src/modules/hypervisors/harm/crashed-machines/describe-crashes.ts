/** Puts crashed machines into words: for a breaker, the report of a run, and the mail that goes out at once. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import { toIso } from '../../../../common/time/instant.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { JOURNAL_SUDO_RULE } from '../../machine/probes/boot-end.ts';
import { announceStop } from '../../names/breakers.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeUpdate } from '../../names/update.ts';
import { updateBreaker } from '../../tables/reboot-breakers.ts';
import { type MachineCrash } from './crashes.ts';

const MAX_NAMED = 3;
const HAPPENED = { down: 'went down', rebooted: 'booted by itself' } as const;

function nameEvent({ kind, isUncertain }: MachineCrash): string {
  return HAPPENED[isUncertain ? 'down' : kind];
}

/** What these machines did. It is called a crash only if that is known of all. */
export function nameOutcome(crashes: readonly Pick<MachineCrash, 'isUncertain'>[]): string {
  return crashes.some(({ isUncertain }) => isUncertain) ? 'rebooted unexpectedly' : 'crashed';
}

function describeDelay(crash: MachineCrash): string {
  return `${formatDuration(crash.at - crash.rebootedAt)} after its reboot into ${describeUpdate(crash)}`;
}

export function describeCrashes(crashes: readonly MachineCrash[]): string {
  const named = crashes
    .slice(0, MAX_NAMED)
    .map((crash) => `${crash.name} ${nameEvent(crash)} ${describeDelay(crash)}`);
  return joinClauses(
    crashes.length > 1 ? `${crashes.length} machines ${nameOutcome(crashes)}` : undefined,
    ...named,
  );
}

export function describeCrash(crash: MachineCrash, subject = 'It'): ReportText {
  return joinSentences([
    reportText`${subject} ${nameEvent(crash)} on ${{ at: crash.at }}, ${describeDelay(crash)}.`,
    crash.isUncertain
      ? `It cannot tell whether it crashed or somebody rebooted it${crash.isBlamed ? '' : ', so the update is not blamed'}.`
      : '',
  ]);
}

export function crashItem(crash: MachineCrash): ReportItem {
  return {
    code: 'machine-crashed',
    subject: crash.name,
    facts: { machine: crash.name, kernel: crash.kernel, at: toIso(crash.at) },
    text: describeCrash(crash),
  };
}

export function crashSection(crashes: readonly MachineCrash[]): ReportSection {
  const title = crashes.some(({ isUncertain }) => isUncertain) ? 'Unexpected reboots' : 'Crashed machines';
  return { key: 'crashed', title, state: NEEDS_ATTENTION, items: crashes.map(crashItem) };
}

interface CrashAlarm {
  readonly crashes: readonly MachineCrash[];
  /** How many servers were running on these machines. */
  readonly servers: number;
  /** The section about those servers. */
  readonly lostServers: ReportSection;
  readonly incidents: ReportSection;
}

export function crashMail(site: MailSite, { crashes, servers, lostServers, incidents }: CrashAlarm): Mail {
  const names = [...new Set(crashes.map(({ name }) => name))];
  const stopped = [...new Set(crashes.filter(({ isBlamed }) => isBlamed).map(updateBreaker))];
  const whoCrashed = `${names.length > MAX_NAMED ? formatCount(names.length, 'machine') : formatList(names)} ${nameOutcome(crashes)}`;
  const subject = stopped[0] === undefined ? whoCrashed : announceStop(stopped[0], whoCrashed);
  const wentDown = `${formatCount(servers, 'server')} went down with ${names.length === 1 ? 'it' : 'them'}`;
  const rollout = stopped.length > 0 ? undefined : whyRolloutContinues(crashes);
  return operatorMail(site, subject, {
    headline: asSentence(joinClauses('Action needed', subject, servers > 0 ? wentDown : undefined, rollout)),
    sections: [
      incidents,
      { key: 'recurring', items: adviseOnRecurring(crashes) },
      lostServers,
      { key: 'uncertain', items: adviseOnUncertain(crashes) },
    ],
  });
}

function adviseOnUncertain(crashes: readonly MachineCrash[]): ReportItem[] {
  if (!crashes.some(({ isUncertain }) => isUncertain)) return [];
  return [
    {
      text: 'To tell a crash from an orderly reboot, Nightshift needs to read a persistent journal.',
      actions: [{ label: 'Allow this in sudoers on each machine', command: JOURNAL_SUDO_RULE }],
    },
  ];
}

function adviseOnRecurring(crashes: readonly MachineCrash[]): ReportItem[] {
  const names = new Set(crashes.filter(({ isRecurring }) => isRecurring).map(({ name }) => name));
  return Array.from(names, (name) => ({
    text: `${name} keeps ${crashes.some((crash) => crash.name === name && crash.isUncertain) ? 'rebooting' : 'crashing'}, so take it out of service. For the next 24 hours, another crash of ${name} is mailed only if it stops an update or harms a further server.`,
  }));
}

function whyRolloutContinues(crashes: readonly MachineCrash[]): string {
  return crashes.every(({ isShared }) => isShared)
    ? 'This does not stop the rollout, because hypervisors that were updated on other days, or not at all, went down at the same time'
    : 'This does not stop the rollout';
}
