/** Judges every machine against the standing rule, `patchWithin`. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { installsUpdates } from '../../options/own-update-commands.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { SiteSettings } from '../../options/site.ts';
import type { SiteRules } from '../../options/site-rules.ts';
import { type OpenUpdate, REPO_SNAPSHOT } from '../../tables/security-updates.ts';
import { findRejectedSince } from '../../updates/clocks/records.ts';
import { dueDate } from '../../updates/clocks/update-clocks.ts';
import { isDriver } from '../../updates/package-managers/package-roles.ts';
import { type Doubt, isPatched, judgePatched } from '../../updates/patched/patch-verdict.ts';
import { isKernelAllowed, mayUpgradeRelease } from '../../updates/patched/update-rules.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import { estimateFor, type Machine } from '../fleet/machines.ts';
import {
  awaitsCheckAfterReset,
  leadsToBadKernel,
  willAwaitCorrectedKernel,
} from '../fleet/stopped-kernel.ts';
import {
  AWAITS_KERNEL,
  NEEDS_SOMEBODY,
  NO_FORECAST,
  type PatchEstimate,
} from '../forecast/patch-estimate.ts';

/** The worst state comes first. */
export const RULE_STATES = ['overdue', 'unknown', 'due', 'out-of-service', 'up-to-date'] as const;
export type RuleState = (typeof RULE_STATES)[number];

export interface MachineUnderRule extends Machine {
  readonly state: RuleState;
  readonly doubt: Doubt | undefined;
  /** The updates that are not running yet, with the oldest first. */
  readonly openUpdates: readonly UpdateUnderRule[];
}

export interface UpdateUnderRule extends OpenUpdate {
  /** The site's jobs will install it if necessary, and the next reboot puts it into effect. */
  readonly comesWithReboot: boolean;
}

export interface RuleStatus {
  readonly periodMs: number;
  readonly machines: readonly MachineUnderRule[];
  /** A machine has one entry for the updates that a reboot brings, and one for the rest. */
  readonly dueMachines: readonly DueMachine[];
}

/** Returns undefined if the site has no standing rule. */
export function ruleStatus(
  fleet: readonly Machine[],
  site: SiteSettings,
  now: EpochMs,
): RuleStatus | undefined {
  const { patchWithinMs: periodMs } = site;
  if (periodMs === undefined) return undefined;
  const machines = fleet.map((machine) => judgeMachine(machine, { periodMs, rules: site.rules }, now));
  const dueMachines = machines
    .filter(({ isOutOfService }) => !isOutOfService)
    .flatMap((machine) =>
      oldestOfEachKind(listDueUpdates(machine)).map(
        (update): DueMachine => ({
          name: machine.name,
          isController: machine.isController,
          dueAt: dueDate(update, periodMs),
          estimate: estimateUpdate(update, machine, dueDate(update, periodMs)),
          needsMoreThanReboot: !update.comesWithReboot,
        }),
      ),
    );
  return { periodMs, machines, dueMachines };
}

/** The deadline that a rejected kernel has met runs again, even before the machine has gone back. The oldest comes first. */
function listDueUpdates({
  openUpdates,
  evidence,
}: Pick<MachineUnderRule, 'openUpdates' | 'evidence'>): readonly UpdateUnderRule[] {
  const firstSeen = findRejectedSince(evidence);
  if (firstSeen === undefined) return openUpdates;
  const correction = openUpdates.find((update) => update.package === KERNEL);
  const reopened = {
    package: KERNEL,
    stage: 'missing',
    comesWithReboot: false,
    ...correction,
    firstSeen,
  } as const;
  return [reopened, ...openUpdates].toSorted((a, b) => a.firstSeen - b.firstSeen);
}

function estimateUpdate(update: UpdateUnderRule, machine: Machine, dueAt: EpochMs): PatchEstimate {
  if (update.comesWithReboot) return estimateFor(machine, dueAt) ?? NEEDS_SOMEBODY;
  if (update.package !== KERNEL) return NEEDS_SOMEBODY;
  if (awaitsCheckAfterReset(machine)) return NO_FORECAST;
  return leadsToBadKernel(update, machine) || willAwaitCorrectedKernel(machine)
    ? AWAITS_KERNEL
    : NEEDS_SOMEBODY;
}

/** The oldest update that a reboot brings and the oldest of the rest, so that neither hides the deadline of the other. */
export function oldestOfEachKind(openUpdates: readonly UpdateUnderRule[]): UpdateUnderRule[] {
  return [...Map.groupBy(openUpdates, ({ comesWithReboot }) => comesWithReboot).values()].map(
    ([oldest]) => oldest!,
  );
}

function judgeMachine(
  machine: Machine,
  { periodMs, rules }: { readonly periodMs: number; readonly rules: SiteRules },
  now: EpochMs,
): MachineUnderRule {
  const verdict = judgePatched(machine.evidence, periodMs, now);
  const openUpdates = verdict.openUpdates.map((update) => ({
    ...update,
    comesWithReboot: isBroughtByReboot(update, machine, rules),
  }));
  const judged = { ...machine, openUpdates, doubt: verdict.doubt };
  const [oldest] = listDueUpdates(judged);
  if (isPatched(verdict)) return { ...judged, state: 'up-to-date' };
  if (machine.isOutOfService) return { ...judged, state: 'out-of-service' };
  if (oldest === undefined)
    return { ...judged, state: verdict.doubt === 'rejected-kernel' ? 'due' : 'unknown' };
  return { ...judged, state: dueDate(oldest, periodMs) < now ? 'overdue' : 'due' };
}

function isBroughtByReboot(update: OpenUpdate, machine: Machine, rules: SiteRules): boolean {
  const { stage, isPassedOver: isSkippedByBootLoader } = update;
  if (isSkippedByBootLoader || leadsToBadKernel(update, machine)) return false;
  if (update.package === KERNEL && awaitsCheckAfterReset(machine)) return false;
  if (stage === 'missing') return awaitsSnapshot(machine);
  return stage === 'installed' || (stage === 'pending' && willBeInstalled(update, machine, rules));
}

/** A machine that was reinstalled on an old snapshot sees its updates again after the switch to the selected one. */
function awaitsSnapshot({ evidence }: Machine): boolean {
  return evidence.answer?.updates?.open.some((update) => update.package === REPO_SNAPSHOT) ?? false;
}

function willBeInstalled(
  { package: name }: OpenUpdate,
  { isController, evidence }: Machine,
  rules: SiteRules,
): boolean {
  // `rules` are those of the campaign. They apply neither to controllers nor to the switch to another snapshot.
  if (isController || name === REPO_SNAPSHOT) return true;
  const { pendingKernel, newRelease } = evidence.answer?.updates ?? {};
  const comesWithKernel = name === KERNEL || isDriver(name);
  if (comesWithKernel && !isKernelAllowed(pendingKernel, rules)) return false;
  const refusesRelease = newRelease !== undefined && rules.install !== undefined && !mayUpgradeRelease(rules);
  return installsUpdates(rules) && !refusesRelease;
}
