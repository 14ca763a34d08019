/** Puts crashed machines into words: for a breaker, the report of a run, and the mail that goes out at once. */
import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { resetCommand } from '../../../../core/breakers/breakers.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { type ReportText, reportText } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeUpdate } from '../../names/update.ts';
import { listAccused, updateBreaker } from '../breakers/reboot-breakers.ts';
import { PROVEN_BY } from '../trial/stage.ts';
import { type MachineCrash } from './crashes.ts';

const MAX_NAMED = 3;
const HAPPENED = { down: 'went down', rebooted: 'booted by itself' } as const;

function describeDelay(crash: MachineCrash): string {
  return `${formatDuration(crash.at - crash.rebootedAt)} after its reboot into ${describeUpdate(crash)}`;
}

export function describeCrashes(crashes: readonly MachineCrash[]): string {
  const named = crashes
    .slice(0, MAX_NAMED)
    .map((crash) => `${crash.name} ${HAPPENED[crash.kind]} ${describeDelay(crash)}`);
  return joinClauses(crashes.length > 1 ? `${crashes.length} machines crashed` : undefined, ...named);
}

export function describeCrash(crash: MachineCrash): ReportText {
  return reportText`It ${HAPPENED[crash.kind]} on ${{ at: crash.at }}, ${describeDelay(crash)}.`;
}

export function crashSection(crashes: readonly MachineCrash[]): ReportSection {
  const items = crashes.map(
    (crash): ReportItem => ({
      code: 'machine-crashed',
      subject: crash.name,
      facts: { machine: crash.name, kernel: crash.kernel, at: toIso(crash.at) },
      text: describeCrash(crash),
    }),
  );
  return { key: 'crashed', title: 'Crashed machines', state: NEEDS_ATTENTION, items };
}

interface CrashAlarm {
  readonly crashes: readonly MachineCrash[];
  /** The section about the servers that were running on these machines. */
  readonly lostServers: ReportSection;
  /** The hypervisors that are running a kernel whose breaker is open. */
  readonly onSameKernel: readonly string[];
}

export function crashMail(site: MailSite, { crashes, lostServers, onSameKernel }: CrashAlarm): Mail {
  const names = [...new Set(crashes.map(({ name }) => name))];
  const stopped = [...new Set(crashes.filter(({ isBlamed }) => isBlamed).map(updateBreaker))];
  const whoCrashed = `${names.length > MAX_NAMED ? formatCount(names.length, 'machine') : formatList(names)} crashed`;
  const updates = formatList(stopped.flatMap(listAccused));
  const consequence =
    stopped.length > 0 ? `Nightshift has stopped the rollout of ${updates}.` : whyRolloutContinues(crashes);
  const subject = stopped.length > 0 ? `${whoCrashed}, and the rollout of ${updates} is stopped` : whoCrashed;
  const cause = `Look for the cause on ${formatList(names, MAX_NAMED)}, in the log of the BMC and with \`journalctl -k -b -1\`.`;
  const others = onSameKernel.filter((name) => !names.includes(name));
  const steps = [{ text: cause }, ...adviseOnRecurring(crashes), ...listDecisions(stopped, others)];
  return operatorMail(site, subject, {
    headline: `${whoCrashed} within a week of being rebooted. ${consequence}`,
    sections: [
      crashSection(crashes),
      { key: 'attention', title: 'What to do', state: NEEDS_ATTENTION, items: steps },
      lostServers,
    ],
  });
}

function adviseOnRecurring(crashes: readonly MachineCrash[]): ReportItem[] {
  const names = new Set(crashes.filter(({ isRecurring }) => isRecurring).map(({ name }) => name));
  return Array.from(names, (name) => ({
    text: `${name} keeps crashing, so take it out of service. For the next 24 hours, another crash of ${name} is mailed only if it opens a breaker or harms a further server.`,
  }));
}

function listDecisions(stopped: readonly string[], others: readonly string[]): ReportItem[] {
  if (stopped.length === 0) return [];
  const elsewhere = others.length === 0 ? '' : ` It is also running on ${formatList(others, 20)}.`;
  return [
    {
      text: `If the kernel is the cause, provide a newer one or go back to the previous one, as docs/guides/health-checks.md explains.${elsewhere} Nightshift migrates no servers to hypervisors with this kernel, but Nova may still place new ones there.`,
    },
    {
      text: 'If the cause was unrelated, such as a power cut, the rollout can continue.',
      actions: stopped.map((breaker) => ({
        label: 'To continue, run',
        command: resetCommand(breaker),
      })),
    },
  ];
}

function whyRolloutContinues(crashes: readonly MachineCrash[]): string {
  return crashes.every(({ isShared }) => isShared)
    ? 'This does not stop the rollout, because hypervisors on other kernels went down at the same time.'
    : `This does not stop the rollout. Once ${PROVEN_BY} machines have run a kernel with guests for a day, that takes two crashes within a day, and crashes from before a reset of its breaker do not count.`;
}
