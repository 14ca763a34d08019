/** Derives the state and the obstacles of a hypervisor from stored facts. Where two facts disagree, the newer one counts. */

import { z } from 'zod';
import { type RecordOf, Strings, Timestamp } from '../../../common/record-type.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import { toIso } from '../../../common/time/instant.ts';
import { describeDisabled, rebootRunIdInReason, runIdInReason } from '../compute-service/disable-reason.ts';
import type { Reason } from '../names/reason.ts';
import { formatRoles } from '../names/roles.ts';
import { Verdict } from '../names/verdict.ts';
import type { Maintenance } from '../tables/maintenances.ts';
import type { UpdateStatus } from '../tables/updates.ts';
import { findOpenNeed, findRebootSinceAnswer, needsReboot } from './current-need.ts';
import { listReasons } from './current-reasons.ts';
import { explainOutcome } from './describe-outcome.ts';
import { DOUBTS, describeOpenUpdate } from './describe-patch-verdict.ts';
import { withWhy } from './describe-reason.ts';
import { describeUpdates } from './fixes/describe-updates.ts';
import { whyNoUpdates } from './fixes/update-rules.ts';
import { ObstacleSchema } from './obstacle-types.ts';
import { chooseLabel, listObstacles } from './obstacles.ts';
import { isPatched, type PatchVerdict } from './patch-verdict.ts';
import type { StoredFacts } from './stored-facts.ts';

/** A hypervisor is shown as rebooted until the next night, even if a dry run checks it during the day. */
const REBOOTED_MS = 16 * HOUR_MS;

/** The most urgent state comes first. */
export const HYPERVISOR_STATES = [
  'failed',
  'down',
  'unknown',
  'in-progress',
  'claimed',
  'disabled',
  'needs-reboot',
  'up-to-date',
] as const;

/** The states as people read them. They tell more cases apart than the released values of `state`. */
export const HYPERVISOR_LABELS = [
  'failed',
  'down',
  'unknown',
  'in-progress',
  'in-maintenance',
  'blocked',
  'skipped',
  'disabled',
  'needs-update',
  'needs-reboot',
  'rebooted',
  'up-to-date',
] as const;

export const HypervisorStatusSchema = z
  .object({
    name: z.string(),
    state: z.enum(HYPERVISOR_STATES),
    label: z.enum(HYPERVISOR_LABELS).describe('The state of the hypervisor as it is displayed to operators'),
    why: z.string(),
    patched: z
      .boolean()
      .describe('Whether a recent check has shown that the hypervisor runs the newest versions on offer'),
    otherUpdates: z
      .int()
      .optional()
      .describe(
        'The number of pending security updates, if none of them needs a reboot. Such a hypervisor has the label needs-update, but counts as patched',
      ),
    obstacles: z.array(ObstacleSchema).describe('What keeps the hypervisor from being rebooted and patched'),
    unpatchedSince: Timestamp.optional().describe(
      'When Nightshift first found that the hypervisor needs this reboot',
    ),
    run: z.string().optional().describe('The run that recorded this state of the hypervisor'),
    zone: z.string().optional(),
    aggregates: Strings,
    roles: z
      .string()
      .optional()
      .describe("A description of the hypervisor's other roles, such as Ceph OSDs. Absent if it has none"),
    servers: z
      .int()
      .optional()
      .describe(
        'The number of servers on the hypervisor when a job last counted them. Absent if servers have been moved from or to it since then',
      ),
    kernel: z
      .string()
      .optional()
      .describe('The kernel version that the hypervisor is running. Absent if it is unknown'),
    bootedAt: Timestamp.optional(),
    seenAt: Timestamp.describe('When a job last read the state of the hypervisor from the cloud'),
  })
  .meta({ id: 'Hypervisor' });
export type HypervisorStatus = RecordOf<typeof HypervisorStatusSchema>;

/** The part of the status that hypervisors and controllers have in common. */
export type MachineStatus = Pick<
  HypervisorStatus,
  'name' | 'label' | 'why' | 'patched' | 'obstacles' | 'unpatchedSince' | 'otherUpdates'
>;

type Label = HypervisorStatus['label'];

interface ExplainedLabel {
  readonly label: Label;
  readonly why: string;
}

interface ExplainedState {
  readonly state: HypervisorStatus['state'];
  readonly why: string;
  readonly run?: string;
}

type LabelledStatus = Pick<HypervisorStatus, 'label'> &
  Partial<Pick<HypervisorStatus, 'patched' | 'otherUpdates'>>;

/** The label as the verdict of a note, such as `needs reboot`. */
export function stateAsNoteVerdict({ label }: LabelledStatus): string {
  return label.replaceAll('-', ' ');
}

/** The state as people read it, such as `patched` or `needs reboot`. */
export function stateName(status: LabelledStatus): string {
  const label = displayedLabel(status);
  return label === 'up-to-date' ? 'patched' : stateAsNoteVerdict({ label });
}

/** The label whose name people see. A hypervisor is called patched only if it is counted as patched. */
export function displayedLabel(status: LabelledStatus): Label {
  if (!needsNoWork(status)) return status.label;
  if (status.patched === false) return 'unknown';
  return status.label === 'rebooted' ? 'rebooted' : 'up-to-date';
}

/** Whether the hypervisor is in service, and has no update that a reboot would bring. */
export function needsNoWork({ label, otherUpdates }: LabelledStatus): boolean {
  return label === 'up-to-date' || label === 'rebooted' || otherUpdates !== undefined;
}

/** An obstacle whose beginning has not been recorded counts from `firstSeen`. */
export function hypervisorStatus(
  name: string,
  facts: StoredFacts,
  firstSeen = facts.seen.at,
): HypervisorStatus {
  const { seen } = facts;
  const state = judgeState(facts);
  const reasons = findReasons(state, facts);
  const { label, why } = labelState(state, reasons, facts);
  const { kernel, bootedAt } = findLatestBoot(facts);
  const otherUpdates = label === 'needs-update' ? countOtherUpdates(findLatestUpdates(facts)) : undefined;
  const status = {
    name,
    state: state.state,
    label,
    why,
    otherUpdates,
    run: state.run,
    obstacles: listObstacles(name, reasons, facts, firstSeen),
    unpatchedSince: findOpenNeed(facts) && toIso(seen.unpatched?.since),
    zone: seen.zone,
    aggregates: seen.aggregates,
    roles: seen.roles && formatRoles(seen.roles),
    servers: countServers(facts),
    kernel,
    bootedAt,
    seenAt: toIso(seen.at),
  };
  return withPatchVerdict(status, facts.patchVerdict);
}

/** Adds `patched`. If a machine needs no reboot and is still not patched, its label and `why` say so. */
export function withPatchVerdict<Status extends Omit<MachineStatus, 'patched'>>(
  status: Status,
  verdict: PatchVerdict,
): Status & { readonly patched: boolean } {
  const judged = { ...status, patched: isPatched(verdict) };
  if (judged.patched || !needsNoWork(status)) return judged;
  const [update] = verdict.openUpdates;
  // A reboot may have put the open updates into effect, which only the next check can show.
  if (update === undefined || status.label === 'rebooted')
    return { ...judged, why: addSentence(status.why, DOUBTS[verdict.doubt ?? 'not-checked']) };
  const why = addSentence(status.why, describeOpenUpdate(update));
  return { ...judged, label: 'needs-update', otherUpdates: undefined, why };
}

/** Like every `why`, the result has no full stop at its end. */
function addSentence(why: string, sentence: string): string {
  return joinClauses(why, sentence.replace(/\.$/, ''));
}

/**
 * The first case that applies decides. `seen` is what a job last read from Nova, and `answer` is what the host itself
 * last said about its need for a reboot. A reboot that has ended since then takes the place of that answer.
 */
function judgeState(facts: StoredFacts): ExplainedState {
  const { seen, reboot, claim, activeRun, maintenance } = facts;
  const { disabled, answer } = seen;
  if (activeRun !== undefined) return { state: 'in-progress', why: 'a run is working on it', run: activeRun };
  if (maintenance !== undefined) return judgeMaintenance(maintenance);

  const rebootSinceAnswer = findRebootSinceAnswer(facts);
  const isStillDisabled = disabled !== undefined && runIdInReason(disabled) === reboot?.run;
  if (reboot?.verdict === Verdict.failed && (rebootSinceAnswer !== undefined || isStillDisabled))
    return { state: 'failed', why: explainOutcome(reboot), run: reboot.run };
  if (claim !== undefined) return { state: 'claimed', why: quoteReason(claim.by, claim.reason) };
  if (disabled !== undefined) return { state: 'disabled', why: describeDisabled(disabled) };

  if (facts.isCrashed) return { state: 'down', why: 'it has crashed since its reboot' };
  const hasComeBackSince = rebootSinceAnswer !== undefined && rebootSinceAnswer.at >= seen.at;
  if (!seen.up && !hasComeBackSince)
    return { state: 'down', why: 'its compute service does not report to Nova' };
  if (rebootSinceAnswer !== undefined)
    return { state: 'up-to-date', why: explainOutcome(rebootSinceAnswer), run: rebootSinceAnswer.run };
  if (answer === undefined) return { state: 'unknown', why: 'no job has checked it yet' };
  if (needsReboot(answer)) return { state: 'needs-reboot', why: answer.why };
  return { state: answer.need === 'no' ? 'up-to-date' : 'unknown', why: answer.why };
}

function judgeMaintenance({ by, reason, problem, run }: Maintenance): ExplainedState {
  const why = quoteReason(`in maintenance, drained by ${by}`, reason);
  if (problem === null) return { state: 'disabled', why, run };
  return { state: 'failed', why: joinClauses(why, problem), run };
}

/** Returns what keeps the hypervisor from being patched and in service. */
function findReasons({ state, why }: ExplainedState, facts: StoredFacts): Reason[] {
  const { seen, reboot, activeRun, maintenance, site } = facts;
  if (state === 'failed' && maintenance === undefined && reboot !== undefined)
    return [{ code: 'reboot-failed', facts: { at: toIso(reboot.at), why, run: reboot.run } }];
  if (state === 'up-to-date') {
    const updates = findLatestUpdates(facts);
    const reason = updates && whyNoUpdates(updates, site.rules);
    return reason === undefined ? [] : [reason];
  }
  const isBeingRebooted = activeRun !== undefined && maintenance === undefined && !isWaitingForServers(facts);
  if (isBeingRebooted) return [];
  const mayNeedReboot =
    seen.answer !== undefined && seen.answer.need !== 'no' && findRebootSinceAnswer(facts) === undefined;
  return mayNeedReboot || isLeftDisabled(facts) ? listReasons(facts) : [];
}

/** Refines the state into the label and the explanation that people see. */
function labelState(
  { state, why }: ExplainedState,
  reasons: readonly Reason[],
  facts: StoredFacts,
): ExplainedLabel {
  if (facts.maintenance !== undefined) return labelMaintenance(facts.maintenance);
  if (state === 'claimed') return { label: 'skipped', why: `claimed by ${why}` };
  if (state === 'disabled' && isLeftDisabled(facts)) return { label: 'failed', why };
  // A hypervisor that Nightshift itself has disabled until its turn keeps the label of its obstacle.
  const isReserved = state === 'disabled' && facts.isReserved;
  const awaitsReboot = state === 'needs-reboot' || isReserved || isWaitingForServers(facts);
  const byObstacle = awaitsReboot ? labelObstacles(reasons, facts) : undefined;
  return byObstacle ?? (state === 'up-to-date' ? labelUpToDate(why, facts) : { label: state, why });
}

function labelMaintenance(maintenance: Maintenance): ExplainedLabel {
  if (maintenance.problem !== null) return { label: 'failed', why: judgeMaintenance(maintenance).why };
  return { label: 'in-maintenance', why: quoteReason(`drained by ${maintenance.by}`, maintenance.reason) };
}

function labelObstacles(reasons: readonly Reason[], { plan, site }: StoredFacts): ExplainedLabel | undefined {
  const hasOnlySentence = plan !== undefined && reasons[0]?.code === 'unexplained';
  const label = hasOnlySentence ? plan.label : chooseLabel(reasons);
  return label && { label, why: withWhy(reasons, site.zone).why };
}

/** A hypervisor that needs no reboot may still have updates. */
function labelUpToDate(why: string, facts: StoredFacts): ExplainedLabel {
  const { seen, reboot } = facts;
  const updates = findLatestUpdates(facts);
  if (updates?.kind === 'pending') return { label: 'needs-update', why: describeUpdates(updates) };
  if (updates?.kind === 'unknown') return { label: 'unknown', why: describeUpdates(updates) };
  const isJustRebooted = reboot?.verdict === Verdict.rebooted && seen.at - reboot.at < REBOOTED_MS;
  return { label: isJustRebooted ? 'rebooted' : 'up-to-date', why };
}

function isWaitingForServers({ seen, activeRun, wait, plan }: StoredFacts): boolean {
  if (wait !== undefined) return true;
  // A run records its wait only when it disables the hypervisor. Until then, the plan tells that it is going to wait.
  const hasJustStarted = activeRun !== undefined && seen.disabled === undefined && !seen.drainedSince;
  return hasJustStarted && plan?.waitTerms !== undefined;
}

/** Whether a reboot has disabled the hypervisor, and its run has ended without enabling it, as a killed run does. */
function isLeftDisabled({ seen, activeRun }: StoredFacts): boolean {
  return activeRun === undefined && rebootRunIdInReason(seen.disabled ?? '') !== undefined;
}

/** Returns the pending updates of a hypervisor that needs no reboot. */
function findLatestUpdates(facts: StoredFacts): UpdateStatus | undefined {
  const { answer, updatesAfterReboot } = facts.seen;
  if (findRebootSinceAnswer(facts) !== undefined) return updatesAfterReboot;
  return answer?.need === 'no' ? answer.updates : undefined;
}

/** Undefined if anything else is pending or in doubt. */
export function countOtherUpdates(updates: UpdateStatus | undefined): number | undefined {
  if (updates?.kind !== 'pending') return undefined;
  const { kind: _, security, listsAge: _age, newRelease: _release, ...otherFindings } = updates;
  return Object.values(otherFindings).every((value) => value === undefined) ? security : undefined;
}

/** After a failed reboot, the kernel is unknown until the host has been asked again. */
function findLatestBoot(facts: StoredFacts): { kernel?: string; bootedAt?: string } {
  const { answer } = facts.seen;
  const reboot = findRebootSinceAnswer(facts);
  if (reboot === undefined) return { kernel: answer?.running, bootedAt: answer?.bootedAt };
  return reboot.verdict === Verdict.rebooted ? { kernel: reboot.kernel, bootedAt: toIso(reboot.at) } : {};
}

/** Returns the newest count, or undefined if servers may have been moved since. */
function countServers({ seen, load, lastMove = 0, reboot, maintenance }: StoredFacts): number | undefined {
  if (maintenance !== undefined) return undefined;
  if (load !== undefined && load.at > seen.at) return lastMove > load.at ? undefined : load.servers;
  const wasDrained = seen.drainedSince || (reboot !== undefined && reboot.at >= seen.at);
  return wasDrained || lastMove > seen.at ? undefined : seen.servers;
}
