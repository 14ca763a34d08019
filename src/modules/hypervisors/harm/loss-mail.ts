/** The mail that tells operators at once that servers have failed after a migration or a restart, and what to do. */

import { formatCount, formatList } from '../../../common/format.ts';
import { resetCommand } from '../../../core/breakers/breakers.ts';
import type { Mail } from '../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportItem } from '../../../core/reports/report.ts';
import { ALL_REBOOTS } from '../names/breakers.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { hasUpdate } from '../names/update.ts';
import { enableCommand } from '../tables/disable-reason.ts';
import type { LostServer } from '../tables/watched-servers.ts';
import { isHostFailure } from '../tables/watched-servers.ts';
import { listAccused, updateBreaker } from './breakers/reboot-breakers.ts';
import { lossSection, MAX_NAMED, nameHarm, type OwnersOfLosses } from './lost-servers/describe-losses.ts';

interface Alarm {
  readonly lost: readonly LostServer[];
  readonly owners: OwnersOfLosses;
  /** The hypervisors that were disabled because of these losses. */
  readonly disabled: readonly string[];
  /** The hypervisors that are running a kernel whose breaker is open. */
  readonly onSameKernel: readonly string[];
}

export function lossMail(site: MailSite, alarm: Alarm): Mail {
  const { lost, owners } = alarm;
  const hosts = formatList([...new Set(lost.map(({ hypervisor }) => hypervisor))], MAX_NAMED);
  const subject = `${formatCount(lost.length, 'server was', 'servers were')} ${nameHarm(lost)} on ${hosts}`;
  const blamed = lost.filter(({ isBlamed, isTolerated }) => isBlamed && !isTolerated);
  return operatorMail(site, subject, {
    headline: `${subject}. ${describeConsequence(lost, blamed)}`,
    sections: [
      lossSection(lost, owners),
      {
        key: 'attention',
        title: 'What to do',
        state: NEEDS_ATTENTION,
        items: [...listRecoverySteps(blamed, alarm), ...adviseOnSudo(lost)],
      },
    ],
  });
}

function describeConsequence(lost: readonly LostServer[], blamed: readonly LostServer[]): string {
  if (lost.every(isHostFailure))
    return 'The cause is a failure of the hypervisor, so find out why it went down.';
  if (lost.every(({ isTolerated }) => isTolerated))
    return 'That hypervisor cannot be drained until you have corrected the state in Nova.';
  if (blamed.length > 0 && blamed.every(({ stopsOnlyUpdate }) => stopsOnlyUpdate))
    return 'The update of that hypervisor was still on trial, so Nightshift has stopped it.';
  return `Nightshift has stopped migrating servers ${blamed.length > 0 ? 'until you reset the breaker' : 'until its next run'}.`;
}

function listRecoverySteps(blamed: readonly LostServer[], { disabled, onSameKernel }: Alarm): ReportItem[] {
  if (blamed.length === 0) return [];
  const kernelsByHost = new Map(blamed.map(({ hypervisor, kernel }) => [hypervisor, kernel]));
  const steps = [...kernelsByHost].map(([name, kernel]) =>
    adviseOnHost(name, { kernel, isDisabled: disabled.includes(name) }),
  );
  const others = onSameKernel.filter((name) => !kernelsByHost.has(name));
  if (others.length > 0) {
    const text = `The suspected kernel is also running on ${formatList(others, 20)}. Nightshift migrates no servers there, but Nova may still place new ones there.`;
    steps.push({ text });
  }
  return [...steps, adviseOnBreakers(blamed)];
}

function adviseOnSudo(lost: readonly LostServer[]): ReportItem[] {
  const rules = new Set(
    lost.flatMap(({ symptom }) => (symptom.kind === 'stopped' && symptom.missingRule) || []),
  );
  return Array.from(rules, (rule) => ({
    text: "A guest may only have shut itself down, but Nightshift is not allowed to read libvirt's log.",
    actions: [{ label: 'To prevent such alarms, allow this in sudoers on each hypervisor', command: rule }],
  }));
}

/** `kernel` is set if the hypervisor was recently rebooted. */
function adviseOnHost(
  name: string,
  { kernel, isDisabled }: { readonly kernel?: string; readonly isDisabled: boolean },
): ReportItem {
  const cause = `Look for the cause on ${name}, in its network and in the logs of libvirt and the kernel.`;
  const update =
    kernel &&
    `It was recently rebooted into kernel ${kernel}, so try its previous kernel. See docs/guides/health-checks.md.`;
  return {
    text: [cause, update, isDisabled && 'Nightshift has disabled it.'].filter(Boolean).join(' '),
    actions: isDisabled ? [{ label: 'When it is repaired, run', command: enableCommand(name) }] : [],
  };
}

function adviseOnBreakers(blamed: readonly LostServer[]): ReportItem {
  const kernelResets = [...new Set(blamed.filter(hasUpdate).map(updateBreaker))].map((breaker) => ({
    label: `If ${formatList(listAccused(breaker))} was not the cause, also run`,
    command: resetCommand(breaker),
  }));
  if (blamed.every(({ stopsOnlyUpdate }) => stopsOnlyUpdate))
    return { text: 'No other host gets this update.', actions: kernelResets };
  const resume = { label: 'To continue, run', command: resetCommand(ALL_REBOOTS) };
  return { text: 'Reboots and defragmentation are stopped.', actions: [resume, ...kernelResets] };
}
