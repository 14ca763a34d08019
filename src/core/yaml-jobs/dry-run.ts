/** Dry run of a YAML job: lists its targets, which steps each needs, and every command. Changes nothing. */

import { formatCount, formatList } from '../../common/format.ts';
import { asSentence, joinClauses } from '../../common/text/sentence.ts';
import type { Context } from '../context.ts';
import type { ReportSection, StructuredReport } from '../reports/report.ts';
import { createSheet } from '../reports/sheet.ts';
import { REFUSED } from '../steps/refused.ts';
import { tryStep } from '../steps/try-step.ts';
import type { Definition, YamlStep } from './definition.ts';
import { formatCondition, whyUnmet } from './expectation.ts';
import { earlyCleanupWarnings, onlyMailsOwners, phasesOf, stepsBeforeCleanup } from './phases.ts';
import { type StepEnvironment, whyNotNeeded } from './run-step.ts';
import { stepKey } from './step-key.ts';
import { placeOf } from './steps/step-place.ts';
import { isFailure, type StepPreview } from './steps/step-type.ts';
import { chosenHosts } from './targets/select-targets.ts';
import { skippedSection } from './targets/target-report.ts';
import {
  formatWhere,
  nounOf,
  paceOf,
  type Target,
  type TargetSelection,
  withTargetValues,
} from './targets/targets.ts';
import { fillKnown, namesInTemplates, type Values } from './template.ts';

interface TargetPlan {
  readonly name: string;
  /** Labels of the steps that would run. */
  readonly needed: readonly string[];
  /** Steps that would not run, and why. */
  readonly skipped: readonly string[];
  /** What the needed steps say that they would do, by label. */
  readonly previews: ReadonlyMap<string, StepPreview>;
}

interface Preview {
  readonly planned: readonly TargetPlan[];
  readonly chosen: TargetSelection;
  readonly values: Values;
  /** Whether the user has named the hosts. */
  readonly isLimited: boolean;
}

const TARGETS_AT_ONCE = 8;

export async function dryRun(
  ctx: Context<Readonly<Record<string, unknown>>>,
  { definition, chosen, values }: { definition: Definition; chosen: TargetSelection; values: Values },
): Promise<void> {
  const noun = nounOf(definition.targets);
  const environment = {
    ctx,
    job: definition.name,
    values: new Map(values),
    targets: chosen.order,
    isCleanup: false,
    report: () => ({ headline: '', sections: [] }),
  };
  const planned: TargetPlan[] = [];
  for (let i = 0; i < chosen.order.length; i += TARGETS_AT_ONCE) {
    const batch = chosen.order.slice(i, i + TARGETS_AT_ONCE);
    planned.push(
      ...(await Promise.all(batch.map((target) => planTarget(definition.steps, environment, target)))),
    );
    ctx.progress(planned.length, chosen.order.length, `${noun}s`);
  }
  for (const { name, why } of chosen.held) ctx.note({ subject: `${noun} ${name}`, verdict: 'held', why });
  const rows = planned.map(({ name, needed, skipped }, i) => [
    i + 1,
    name,
    needed.join(', ') || 'nothing',
    skipped.join('; ') || null,
  ]);
  const { heldBack } = chosen;
  const hasNoTarget = definition.targets !== undefined && planned.length === 0;
  const wouldFail = hasNoTarget && heldBack === undefined && !definition.mayDoNothing;
  const warnings = [
    ...chosen.warnings,
    ...(chosen.defersCleanup ? [] : earlyCleanupWarnings(definition).map((text) => `${text}.`)),
    ...(heldBack === undefined ? [] : [asSentence(`A real run would be held back, because ${heldBack}`)]),
    ...(wouldFail ? [`A real run would fail, because there is no ${noun} to run on.`] : []),
  ];
  const mails = await previewOwnerMails(definition.steps, environment);
  const sections = [
    { key: 'remarks', items: warnings.map((text) => ({ text })) },
    skippedSection(chosen.held),
    ...previewSections(definition.steps, planned),
    ...Object.entries(stepsInOrder(definition, chosen)).flatMap(([title, steps]) =>
      stepSections(title, steps, values),
    ),
    ...mails.flatMap((mail) => mail.sections),
  ];
  const isLimited = (chosenHosts(definition.options, ctx.options) ?? []).length > 0;
  const headline = [
    writeHeadline(definition, { planned, chosen, values, isLimited }),
    ...describeRefusals(definition.steps, planned),
    ...mails.map((mail) => mail.headline),
  ].join(' ');
  const sheet = createSheet(
    { rank: '#', [noun]: noun, wouldRun: 'would run', wouldSkip: 'would skip' },
    rows,
  );
  const hasSheet = rows.length > 0 && !onlyMailsOwners(definition);
  const isRefused = wouldFail || mails.some(({ code }) => code === REFUSED);
  ctx.report({ headline, ...(hasSheet && { sheet }), sections, ...(isRefused && { code: REFUSED }) });
}

/** Leaves out a mail whose condition is already known to be unmet. */
async function previewOwnerMails(
  steps: readonly YamlStep[],
  environment: StepEnvironment,
): Promise<StructuredReport[]> {
  const { values } = environment;
  const reports: StructuredReport[] = [];
  for (const { label, action, when } of steps.filter((step) => step.action.mailsOwners)) {
    const isKnown = namesInTemplates(when).every((name) => values.has(name));
    if (when !== undefined && isKnown && whyUnmet(when, values) !== undefined) continue;
    const { report } = await action.work({
      ...environment,
      key: stepKey(label, undefined),
      host: undefined,
      wanted: [],
    });
    if (report !== undefined) reports.push(report);
  }
  return reports;
}

/** The steps that a target needs. Steps that cannot be checked count as skipped, with the reason. */
async function planTarget(
  steps: readonly YamlStep[],
  environment: StepEnvironment,
  target: Target,
): Promise<TargetPlan> {
  const values = withTargetValues(environment.values, target);
  const needed: string[] = [];
  const skipped: string[] = [];
  const previews = new Map<string, StepPreview>();
  const need = async (step: YamlStep, remark = ''): Promise<void> => {
    needed.push(step.label + remark);
    const preview = await previewStep(step, { ...environment, values, target });
    if (preview !== undefined) previews.set(step.label, preview);
  };
  for (const step of steps.filter(({ each }) => each)) {
    const { when, on, action } = step;
    const unknownName = namesInTemplates([when, action.unless && [action.unless, on]]).find(
      (name) => !values.has(name),
    );
    if (unknownName !== undefined) {
      await need(step, ` (depends on ${unknownName})`);
      continue;
    }
    const check = await tryStep(() => whyNotNeeded(step, { ...environment, values, target }));
    if (!check.ok)
      skipped.push(
        joinClauses(`${step.label}: could not check whether the step is needed`, check.error.message),
      );
    else if (check.value === undefined) await need(step);
    else skipped.push(`${step.label}: ${check.value}`);
  }
  return { name: target.name, needed, skipped, previews };
}

async function previewStep(step: YamlStep, environment: StepEnvironment): Promise<StepPreview | undefined> {
  const { label, action } = step;
  if (action.preview === undefined) return undefined;
  const key = stepKey(label, environment.target?.name);
  try {
    return await action.preview({ ...environment, ...placeOf(step, environment), key, wanted: [] });
  } catch (error) {
    if (!isFailure(error)) throw error;
    return {
      text: asSentence(joinClauses(`there is no preview for ${environment.target?.name}`, error.message)),
      isRefused: false,
    };
  }
}

function previewSections(steps: readonly YamlStep[], planned: readonly TargetPlan[]): ReportSection[] {
  return steps.flatMap(({ label }) => {
    const items = planned.flatMap(({ previews }) => {
      const preview = previews.get(label);
      return preview === undefined ? [] : { text: preview.text };
    });
    return items.length === 0 ? [] : { key: `preview-${label}`, title: `What ${label} would do`, items };
  });
}

function describeRefusals(steps: readonly YamlStep[], planned: readonly TargetPlan[]): string[] {
  return steps.flatMap(({ label }) => {
    const names = planned.filter(({ previews }) => previews.get(label)?.isRefused).map(({ name }) => name);
    return names.length === 0 ? [] : `The step ${label} would be refused on ${formatList(names, 3)}.`;
  });
}

function writeHeadline(definition: Definition, { planned, chosen, values, isLimited }: Preview): string {
  const { targets } = definition;
  if (targets === undefined) return 'The job has no targets, so its steps run once.';
  const total = planned.length + chosen.held.length;
  if (total === 0) return `No ${nounOf(targets)} is ${formatWhere(targets, values)}.`;
  const idleCount = planned.filter(({ needed }) => needed.length === 0).length;
  const parts = [
    [planned.length - idleCount, 'to process'],
    [idleCount, 'with nothing to do'],
    [chosen.held.length, 'skipped'],
  ] as const;
  const counts = parts.filter(([n]) => n > 0).map(([n, word]) => `${n} ${word}`);
  const where = isLimited ? 'selected' : formatWhere(targets, values);
  const found = `${formatCount(total, nounOf(targets))} ${total === 1 ? 'is' : 'are'} ${where}`;
  if (onlyMailsOwners(definition)) return `${found}.`;
  return `${found}: ${counts.join(', ')}, ${paceOf(targets, planned.length).places} at a time.`;
}

/** All steps in the order in which they run, by the title of their section. */
function stepsInOrder(definition: Definition, chosen: TargetSelection): Record<string, readonly YamlStep[]> {
  const { steps, onError, finally: finallySteps } = definition;
  const cleansUpTargets = [...onError, ...finallySteps].some(({ each }) => each);
  if (!cleansUpTargets) return { Steps: steps, 'On error': onError, Finally: finallySteps };
  const beforeCleanup = chosen.defersCleanup ? stepsBeforeCleanup(definition) : [];
  const afterCleanup = phasesOf(definition).after.slice(beforeCleanup.length);
  return {
    Steps: steps.filter((step) => !afterCleanup.includes(step)),
    'On error': onError.filter(({ each }) => each),
    Finally: finallySteps.filter(({ each }) => each),
    'After all targets have finished': afterCleanup,
    'If the run has failed': onError.filter(({ each }) => !each),
    'At the end of the run': finallySteps.filter(({ each }) => !each),
  };
}

const EFFECT_NAMES: Readonly<Record<NonNullable<YamlStep['action']['effect']>, string>> = {
  read: 'only reads',
  idempotent: 'safe to repeat',
  verify: 'checked before it is repeated',
  once: 'never repeated automatically',
};

/** A section for the steps, and one for the handler of each step that has one. */
function stepSections(title: string, steps: readonly YamlStep[], values: Values): ReportSection[] {
  const items = steps.map(({ label, action, each, on, when, forEach }) => {
    const where = each ? 'On each target' : 'Once';
    const host = action.isLocal ? "the daemon's machine" : on;
    const onHost = host === undefined ? '' : ` (on ${host})`;
    const loop = forEach === undefined ? '' : `, for each item of ${forEach.join(', ')}`;
    const condition = when === undefined ? '' : `, if ${formatCondition(when)}`;
    const effect = action.effect === undefined ? '' : ` (${EFFECT_NAMES[action.effect]})`;
    const what = typeof action.says === 'string' ? fillKnown(action.says, values) : action.says(values);
    const description = what + fillKnown(onHost + loop + condition, values);
    return { subject: label, text: `${where}${effect}: ${description}` };
  });
  return [
    { key: title.toLowerCase().replaceAll(' ', '-'), title, items },
    ...steps.flatMap(({ label, handler }) => stepSections(`If ${label} fails`, handler, values)),
  ];
}
