/** Rebooting a hypervisor and going back from a kernel, in the console's words. Both are runs of the campaign. */

import { formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { NO_REASON } from '../../../common/text/no-reason.ts';
import type { ConsoleAct } from '../../../core/console/acts.ts';
import { startDryRun } from '../../../core/console/forms/dry-runs.ts';
import { perform } from '../../../core/console/forms/form.ts';
import { switchField, WHY_FIELD } from '../../../core/console/parts/fields.ts';
import { type Report, type ReportItem } from '../../../core/reports/report.ts';
import { formatText } from '../../../core/reports/text.ts';
import { GO_BACK_FROM_KERNEL } from '../actions/go-back.ts';
import { ONLY_REJECTS } from '../campaign/go-back/way-back-report.ts';
import { ERASURES } from '../campaign/reports/erasure-section.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { campaignWork, formatWork, WORDS } from '../names/work.ts';

const WHEN_FIELD = {
  name: 'outsideWindow',
  ...switchField('When to reboot', 'In the maintenance window', 'At any time'),
};

export const REBOOT_ACT: ConsoleAct = {
  job: CAMPAIGN_JOB,
  subject: 'hosts',
  title: (hypervisor) => `${WORDS.reboot.begin} ${hypervisor}`,
  button: WORDS.reboot.begin,
  explanation:
    'Nothing changes yet. You first see whether it needs a reboot, and whether its servers can move.',
  fields: () => [WHEN_FIELD],
  async preview(visit, { hosts, outsideWindow }) {
    const options = { hosts: hosts!, ...(outsideWindow === 'true' && { outsideWindow: true }) };
    return (await startDryRun(visit, { job: CAMPAIGN_JOB, options }, 0)).id;
  },
  valuesOf: ({ hosts, goBack, outsideWindow }, { overview }) =>
    goBack === undefined && typeof hosts === 'string' && overview.observed.has(hosts)
      ? { hosts, outsideWindow: outsideWindow === true ? 'true' : undefined }
      : undefined,
  variantOf(report, hypervisor) {
    const work = campaignWork(itemsOf(report, ERASURES).length);
    const { begin } = WORDS[work];
    const did = `started ${formatWork(work, hypervisor)}`;
    return {
      title: `${begin} ${hypervisor}`,
      button: begin,
      did,
      ...(work === 'reinstallation' && { isDestructive: true }),
    };
  },
  factsOf: ({ report }, { zone }) => itemsOf(report, ERASURES).map(({ text }) => formatText(text, zone)),
};

export const GO_BACK_ACT: ConsoleAct = {
  job: CAMPAIGN_JOB,
  subject: 'kernel',
  title: (kernel) => `Go back from kernel ${kernel}`,
  button: 'Go back',
  explanation:
    'Each machine that would boot this kernel is pinned to its previous one, and those that run it are rebooted. Nothing changes yet. You first see which hosts would go back and when, and which fixes that reopens.',
  fields: () => [{ ...WHY_FIELD, name: 'reason', label: 'What is wrong with the kernel?' }, WHEN_FIELD],
  otherOptions: ['goBack'],
  async preview(visit, { kernel, reason, outsideWindow }) {
    const body = { reason, outsideWindow: outsideWindow === 'true' };
    return (await perform(visit, GO_BACK_FROM_KERNEL, { params: { kernel }, body })).run;
  },
  valuesOf({ goBack, outsideWindow }) {
    if (goBack === undefined) return undefined;
    const { kernel, reason } = goBack as { readonly kernel: string; readonly reason?: string };
    return {
      kernel,
      reason: reason === NO_REASON ? undefined : reason,
      outsideWindow: outsideWindow === true ? 'true' : undefined,
    };
  },
  variantOf: (report, kernel) =>
    report.code === ONLY_REJECTS
      ? { title: `Reject kernel ${kernel}`, button: 'Reject the kernel' }
      : undefined,
  factsOf: ({ report }, { zone }) => describeWayBackStart(report, zone),
};

function itemsOf(report: Report | undefined, key: string): readonly ReportItem[] {
  return report?.sections?.find((section) => section.key === key)?.items ?? [];
}

/** What begins with the way back, from the report of its preview. */
function describeWayBackStart(report: Report | undefined, zone: string): string[] {
  const pinned = itemsOf(report, 'going-back').flatMap(({ facts }) => facts?.machines as string[]);
  const reboots = itemsOf(report, 'this-run').flatMap(({ text, facts }) => [
    formatText(text, zone),
    ...(facts === undefined ? [] : [`The reboots concern ${formatList(facts.machines as string[])}.`]),
  ]);
  if (pinned.length === 0) return reboots;
  return [
    ...reboots,
    `These machines are pinned to an earlier kernel, and count as unpatched until they run a corrected one: ${formatList(pinned.toSorted(byName))}.`,
  ];
}
