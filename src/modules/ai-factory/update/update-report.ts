/** The preview of an update, and the steps that operators perform themselves. */

import { formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import {
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  textItems,
} from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import {
  formatDowntime,
  formatPlanDowntime,
  formatPlannedNotice,
  nameOf,
} from '../releases/format-release.ts';
import type { PlanStep, UpdatePlan } from './plan-format.ts';
import { isStepDone, type UpdateProgress } from './update-progress.ts';
import type { UpdateSteps } from './update-steps.ts';
import type { StartTimes } from './update-times.ts';

export type BastionState = {
  /** Missing prerequisites. */
  readonly missing: readonly string[];
  /** Failed checks before the update. */
  readonly unwell: readonly string[];
};

interface PreviewFacts extends BastionState {
  readonly now: Date;
  readonly beginnings: StartTimes;
  /** Components that earlier runs have updated. */
  readonly done: UpdateProgress['done'];
}

/** Preview of an update. */
export function previewReport(
  plan: UpdatePlan,
  { byHand, agree, ...steps }: UpdateSteps,
  { now, beginnings, missing, unwell, done }: PreviewFacts,
): StructuredReport {
  const parts = steps.parts.filter((part) => !isStepDone({ done }, part));
  const begins = [now, ...parts.map(({ component }) => beginnings.get(component))];
  const what = parts.length === 0 ? 'manual steps only' : formatList(parts.map(({ name }) => name));
  return {
    headline: `The update from ${plan.installed ?? 'an unknown version'} to ${nameOf(plan)} covers ${what} (${formatPlanDowntime(plan)}).`,
    sheet: createSheet(
      {
        rank: '#',
        component: 'component',
        downtime: 'downtime',
        earliestStart: 'earliest start',
        commands: 'commands',
      },
      parts.map((part, i) => [
        i + 1,
        part.name,
        formatDowntime(part),
        formatBegin(begins[i], begins[i + 1], i === 0 ? 'immediately' : 'after the previous component'),
        part.commands.map(asTyped).join(' ; '),
      ]),
    ),
    sections: [
      {
        key: 'missing',
        state: 'needs you',
        title: 'Missing prerequisites',
        items: textItems(missing.map((one) => plainName(one, 300))),
      },
      { key: 'failing', state: 'failed', title: 'Failing checks', items: findingItems(unwell) },
      approvalSection(agree),
      {
        key: 'done',
        state: 'done',
        items: done.map(({ name }) => ({ subject: name, text: 'An earlier run has updated it.' })),
      },
      noticeSection(plan.tell.filter(({ component }) => parts.some((part) => part.component === component))),
      { key: 'checks', title: 'Checks after the update', items: parts.map(checkItem) },
      ...byHand.map(manualSection),
    ],
  };
}

export function findingItems(findings: readonly string[]): ReportItem[] {
  return textItems(findings.map((one) => asSentence(plainName(one, 300))));
}

export function approvalSection(reasons: readonly string[]): ReportSection {
  return {
    key: 'approval',
    state: 'needs you',
    title: 'Why an operator must approve this update',
    items: findingItems(reasons),
  };
}

export function noticeSection(notices: UpdatePlan['tell']): ReportSection {
  return { key: 'notices', title: 'Who is notified', items: textItems(notices.map(formatPlannedNotice)) };
}

function checkItem({ name, nodes, verify }: PlanStep): ReportItem {
  if (nodes === undefined) return { subject: name, text: verify.join('; ') };
  const text = `The \`provision.verify\` command and the checks that follow a drain run on ${formatList(nodes.names, 12)}.`;
  return { subject: name, text };
}

/** The steps for a component that people update. */
export function manualSection(step: PlanStep): ReportSection & { readonly items: readonly ReportItem[] } {
  return {
    key: 'manual',
    title: 'Manual steps',
    text: introduceManualSteps(step),
    items: listManualSteps(step),
  };
}

function introduceManualSteps({ name, nodes }: PlanStep): string {
  if (nodes === undefined) return `Update ${name} from the folder of the installed bundle:`;
  const which = nodes.names.length === 0 ? 'each node' : formatList(nodes.names, 12);
  return `Update ${name} on ${which}, ${nodes.atOnce} at a time:`;
}

function listManualSteps({ before, gates, commands, verify, after }: PlanStep): ReportItem[] {
  return [
    ...textItems([...before, ...gates.map((gate) => `continue only if ${gate}`)]),
    ...commands.map((argv) => ({ text: '', actions: [{ label: 'Run', command: asTyped(argv) }] })),
    ...textItems([...verify.map((check) => `check: ${check}`), ...after]),
  ];
}

/** Returns `textIfNoWait` instead of a time if the part can start as early as the one before it. */
function formatBegin(before: Date | undefined, begin: Date | undefined, textIfNoWait: string) {
  if (begin === undefined) return null;
  return begin.getTime() === before?.getTime() ? textIfNoWait : { at: begin.toISOString() };
}
