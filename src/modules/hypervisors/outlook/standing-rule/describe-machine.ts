/** Says which updates a machine lacks, when they are due, and what an operator has to do. */

import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import { type OpenUpdate, REPO_SNAPSHOT } from '../../tables/security-updates.ts';
import { DOUBTS, describeOpenUpdate } from '../../updates/patched/describe-patch-verdict.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import { describeObstacles } from '../fleet/obstructed.ts';
import { leadsToBadKernel } from '../fleet/stopped-kernel.ts';
import { type MachineUnderRule, oldestOfEachKind, type UpdateUnderRule } from './rule-status.ts';

/** What an operator has to do if no job is going to apply an update. */
const NEXT_STEPS: Readonly<Record<OpenUpdate['stage'], string>> = {
  installed: `No reboot is planned. Check which kernel boots next, and the option install of ${CAMPAIGN_JOB}.`,
  pending: `Install it, or let the options install and kernels of ${CAMPAIGN_JOB} allow that.`,
  held: 'Remove the hold, pin or version lock.',
  missing: 'Check the repositories of the host.',
};

export function describeMachine(machine: MachineUnderRule, dueDates: readonly DueMachine[]): ReportText {
  const { openUpdates, doubt, obstacles, isController } = machine;
  if (openUpdates.length === 0) return doubt === undefined ? '' : DOUBTS[doubt];
  const sentences = oldestOfEachKind(openUpdates).flatMap((update) => [
    leadsToBadKernel(update, machine)
      ? 'Its newest kernel is stopped as faulty.'
      : describeOpenUpdate(withNewestKernel(update, openUpdates)),
    ...describeDeadlineOf(update, machine, dueDates),
  ]);
  // These obstacles only repeat what has been said about the update.
  const others = obstacles.filter(
    ({ code }) => !['kernel-held', 'update-held', 'kernel-pinned'].includes(code),
  );
  sentences.push(...describeObstacles(others));
  if (isController && obstacles.length === 0 && openUpdates.some(({ comesWithReboot }) => comesWithReboot))
    sentences.push(`The job ${ROLL_SERVICES_JOB} updates and reboots controllers.`);
  return joinSentences(sentences);
}

/** Gives the deadline of an update, and the next step if it needs somebody and nothing else says why. */
function describeDeadlineOf(
  update: UpdateUnderRule,
  machine: MachineUnderRule,
  dueDates: readonly DueMachine[],
): ReportText[] {
  const { obstacles, isController } = machine;
  const isForThisUpdate = ({ needsMoreThanReboot }: DueMachine) =>
    needsMoreThanReboot === !update.comesWithReboot;
  const due = dueDates.find(isForThisUpdate);
  if (due === undefined) return [];
  const deadline = reportText`Its deadline is ${{ at: due.dueAt }}.`;
  if (leadsToBadKernel(update, machine)) return [deadline];
  const pin = obstacles.find(({ code }) => code === 'kernel-pinned');
  if (update.isPassedOver && pin !== undefined) return [deadline, ...describeObstacles([pin])];
  // An obstacle explains why there is no reboot, but not why a reboot would not help.
  const isExplained =
    update.comesWithReboot && (obstacles.length > 0 || isController || due.delay !== undefined);
  return due.estimate.kind === 'needs-somebody' && !isExplained ? [deadline, adviseOn(update)] : [deadline];
}

/** The oldest kernel has the deadline, but only the newest would be installed, and an older one may be rejected. */
function withNewestKernel(update: OpenUpdate, openUpdates: readonly OpenUpdate[]): OpenUpdate {
  if (update.package !== KERNEL) return update;
  return openUpdates.findLast((other) => other.package === KERNEL && other.stage === update.stage) ?? update;
}

function adviseOn(update: UpdateUnderRule): string {
  const { package: name, stage, comesWithReboot, isPassedOver: isSkippedByBootLoader } = update;
  if (name === REPO_SNAPSHOT || (stage === 'pending' && comesWithReboot))
    return `No reboot is planned. Check that ${CAMPAIGN_JOB} is armed and scheduled for it.`;
  if (isSkippedByBootLoader)
    return 'Its boot loader is pinned to an older kernel. Remove that pin, unless it avoids a faulty kernel.';
  const mayLackMetapackage = name === KERNEL && stage === 'held';
  return mayLackMetapackage
    ? 'Remove the hold, pin or version lock, or install the metapackage of the kernel.'
    : NEXT_STEPS[stage];
}
