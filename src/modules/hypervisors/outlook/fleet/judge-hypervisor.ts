/** Derives the state and the obstacles of a hypervisor from stored facts. Where two facts disagree, the newer one counts. */

import { quoteReason } from '../../../../common/text/no-reason.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { formatText } from '../../../../core/reports/text.ts';
import { type Reason, SERVERS_DOWN } from '../../names/reason.ts';
import { formatRoles } from '../../names/roles.ts';
import { findNewSystem } from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import { explainOutcome, explainPresentFailure } from '../../obstacles/describe-outcome.ts';
import { withWhy } from '../../obstacles/describe-reason.ts';
import { installsUpdates } from '../../options/own-update-commands.ts';
import { listClearedKernels } from '../../tables/bad-kernels.ts';
import { describeClaim } from '../../tables/claims.ts';
import {
  findOpenNeed,
  findRebootSinceAnswer,
  findUnpatchedSince,
  needsReboot,
} from '../../tables/current-need.ts';
import { describeDisabled, isDisabledBy, isLossReason, purposeOf } from '../../tables/disable-reason.ts';
import type { HostMaintenance } from '../../tables/maintenances.ts';
import { leavesRejectedKernel } from '../../tables/reboot-need.ts';
import { isErasureCancelled, isLeftErased } from '../../tables/reboots.ts';
import { isUnrepaired } from '../../tables/repair-checks.ts';
import { listStoppedImages } from '../../tables/stopped-images.ts';
import type { UpdateStatus } from '../../tables/updates.ts';
import { asImageVersion } from '../../updates/package-managers/libvirt-container.ts';
import { describeUpdates } from '../../updates/patched/describe-updates.ts';
import { isPatched } from '../../updates/patched/patch-verdict.ts';
import { whyNotAllowed, whyNoUpdates } from '../../updates/patched/update-rules.ts';
import { describeHostMaintenance } from '../maintenances/describe-maintenance.ts';
import { countOtherUpdates, withPatchVerdict } from './apply-patch-verdict.ts';
import { listReasons } from './current-reasons.ts';
import { withAdviceOnFailedMove } from './failed-move-obstacles.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import { findLatestBoot, findLatestServerCount, findLatestUpdates } from './latest-facts.ts';
import { chooseLabel, listObstacles } from './obstacles.ts';
import { findStoppedKernel } from './stopped-kernel.ts';
import type { StoredFacts } from './stored-facts.ts';

/** A hypervisor is shown as rebooted until the next night, even if a dry run checks it during the day. */
const REBOOTED_MS = 16 * HOUR_MS;

/** These last until a person lifts them, so they are shown even while the hypervisor is disabled and empty. */
const HOLDS = new Set<Reason['code']>(['kernel-held', 'kernel-pinned', 'update-held']);

interface ExplainedLabel {
  readonly label: HypervisorStatus['label'];
  readonly why: string;
}

interface ExplainedState {
  readonly state: HypervisorStatus['state'];
  readonly why: string;
  readonly run?: string;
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
  // The host's last answer is from before the reboot, which may have patched it although a check has failed.
  const hasFailedWhilePatched = state.state === 'failed' && isPatched(facts.patchVerdict);
  const status = {
    name,
    state: state.state,
    label,
    why,
    otherUpdates,
    newSystem: findComingSystem(facts),
    run: state.run,
    obstacles: listObstacles(name, reasons, facts, firstSeen).map((one) =>
      withAdviceOnFailedMove(one, facts),
    ),
    unpatchedSince: hasFailedWhilePatched ? undefined : findUnpatchedSince(facts),
    zone: seen.zone,
    aggregates: seen.aggregates,
    roles: seen.roles && formatRoles(seen.roles),
    servers: findLatestServerCount(facts),
    kernel,
    stoppedKernel: findStoppedKernel(facts.evidence, facts.breakers ?? {}, {
      kind: seen.kind,
      running: kernel,
    }),
    bootedAt,
    seenAt: seen.at,
  };
  const isCheckedSinceReboot = (facts.evidence.answer?.at ?? 0) > (facts.reboot?.at ?? 0);
  const { answer } = seen;
  const hasGoneBack =
    label === 'rebooted' && answer?.need === 'yes' && answer.goesBack === 'rejected' && !isCheckedSinceReboot;
  return withPatchVerdict(status, facts.patchVerdict, { isCheckedSinceReboot, hasGoneBack });
}

/**
 * The first case that applies decides. `seen` is what a job last read from Nova, and `answer` is what the host itself
 * last said about its need for a reboot. A reboot that has ended since then takes the place of that answer.
 */
function judgeState(facts: StoredFacts): ExplainedState {
  const { seen, reboot, claim, activeRun, maintenance } = facts;
  const { disabled, answer } = seen;
  const work = facts.wait === undefined ? 'a run is working on it' : 'it is waiting for its servers';
  if (activeRun !== undefined) return { state: 'in-progress', why: work, run: activeRun };
  if (maintenance !== undefined) return judgeMaintenance(maintenance, facts);

  const rebootSinceAnswer = findRebootSinceAnswer(facts);
  const isStillDisabled = isDisabledBy(reboot?.run, disabled);
  const isEnabledUnrepaired = disabled === undefined && isUnrepaired(facts.repairCheck);
  if (
    reboot?.verdict === Verdict.failed &&
    (rebootSinceAnswer !== undefined || isStillDisabled || isEnabledUnrepaired)
  )
    return { state: 'failed', why: explainPresentFailure(reboot, facts.repairCheck), run: reboot.run };
  if (claim !== undefined) return { state: 'claimed', why: quoteReason(claim.by, claim.reason) };
  if (disabled !== undefined) return { state: 'disabled', why: describeDisabled(disabled) };

  if (facts.machineState === 'silent') return { state: 'down', why: 'it answers neither Nova nor SSH' };
  if (facts.machineState === 'down') return { state: 'down', why: 'it has crashed since its reboot' };
  const hasComeBackSince = rebootSinceAnswer !== undefined && rebootSinceAnswer.at >= seen.at;
  if (!seen.up && !hasComeBackSince)
    return { state: 'down', why: 'its compute service does not report to Nova' };
  const { rebootRequest: request } = facts;
  // A check adds the request to its answer, so only one that has come since then is missing there.
  if (
    request !== undefined &&
    request.since > Math.max(answer?.at ?? 0, reboot?.at ?? 0) &&
    (rebootSinceAnswer || answer?.need === 'no')
  )
    return {
      state: 'needs-reboot',
      why: quoteReason(`${request.by} has requested a reboot`, request.reason),
    };
  if (rebootSinceAnswer !== undefined)
    return { state: 'up-to-date', why: explainOutcome(rebootSinceAnswer), run: rebootSinceAnswer.run };
  if (answer === undefined) return { state: 'unknown', why: 'no job has checked it yet' };
  if (isWayBackCalledOff(facts))
    return { state: 'up-to-date', why: `kernel ${answer.running} is no longer rejected` };
  if (needsReboot(answer)) return { state: 'needs-reboot', why: answer.why };
  return { state: answer.need === 'no' ? 'up-to-date' : 'unknown', why: answer.why };
}

function findComingSystem(facts: StoredFacts): string | undefined {
  const need = findOpenNeed(facts);
  return need?.need === 'yes' ? findNewSystem(need) : undefined;
}

/**
 * A hypervisor has failed if it does not come back, or if its commands or checks have failed, which leaves it without an
 * end. Any other problem is one of the maintenance, such as a server that is still running.
 */
function judgeMaintenance(maintenance: HostMaintenance, { site }: StoredFacts): ExplainedState {
  const { problem, stage, until, isRetirement, run } = maintenance;
  const hasFailed = problem !== null && (stage === 'late' || (until === null && !isRetirement));
  const why = formatText(describeHostMaintenance(maintenance), site.zone);
  return { state: hasFailed ? 'failed' : 'disabled', why, run };
}

/** Returns what keeps the hypervisor from being patched and in service. */
function findReasons({ state, why }: ExplainedState, facts: StoredFacts): Reason[] {
  const { seen, reboot, activeRun, maintenance } = facts;
  if (state === 'failed' && maintenance === undefined && reboot !== undefined) {
    const { awaitsSecondLook, retriesStart, repairCheck } = facts;
    const isHealed = repairCheck?.kind === 'healed' || undefined;
    const isEnabled = repairCheck?.isEnabled || undefined;
    const awaitsServers = reboot.reason?.code === SERVERS_DOWN || undefined;
    return [
      {
        code: 'reboot-failed',
        facts: {
          at: toIso(reboot.at),
          why,
          run: reboot.run,
          awaitsServers,
          awaitsSecondLook,
          retriesStart,
          isHealed,
          isEnabled,
          isErased: isLeftErased(reboot),
          isErasureCancelled: isErasureCancelled(reboot) || undefined,
        },
      },
    ];
  }
  if (state === 'up-to-date') return findUpdateReasons(facts);
  const isBeingRebooted = activeRun !== undefined && maintenance === undefined && !isWaitingForServers(facts);
  if (isBeingRebooted) return [];
  const awaitsRepair = isLeftDisabled(facts) || isLossReason(seen.disabled ?? '');
  const updateReasons = state === 'disabled' && maintenance === undefined ? findUpdateReasons(facts) : [];
  return [
    ...(mayNeedReboot(facts) || awaitsRepair ? listReasons(facts) : []),
    ...updateReasons.filter(({ code }) => seen.servers > 0 || HOLDS.has(code)),
  ];
}

/** Why campaigns cannot update a hypervisor that needs no reboot. */
function findUpdateReasons(facts: StoredFacts): Reason[] {
  const updates = findLatestUpdates(facts);
  if (updates === undefined) return [];
  const { rules } = facts.site;
  const reason =
    whyNoUpdates(updates, rules) ??
    (isCampaignArmedFor(facts)
      ? (whyNotAllowed(updates, installsUpdates(rules)) ?? whyGuestsStay(updates, facts))
      : undefined);
  if (reason?.code === 'awaits-kernel' && isCleared(reason.facts.kernel, facts))
    return [{ code: 'kernel-cleared', facts: reason.facts }];
  return reason === undefined ? [] : [reason];
}

/** A reboot for another reason moves the guests anyway, and none should be moved to a QEMU that is stopped. */
function whyGuestsStay(updates: UpdateStatus, facts: StoredFacts): Reason | undefined {
  const qemu = updates.kind === 'pending' ? updates.containerQemu : undefined;
  if (qemu === undefined || facts.site.patchWithinMs !== undefined || mayNeedReboot(facts)) return undefined;
  const stopped = listStoppedImages(new Map(Object.entries(facts.breakers ?? {})));
  return stopped.includes(asImageVersion(qemu)) ? undefined : { code: 'older-guests', facts: { qemu } };
}

/** Operators count on an armed campaign to patch the hypervisor. */
function isCampaignArmedFor({ site, seen }: StoredFacts): boolean {
  const { armed = false, isDryRun } = site.schedules.campaign ?? {};
  if (isDryRun || armed === false) return false;
  return (
    armed === true ||
    !('aggregates' in armed) ||
    armed.aggregates.some((name) => seen.aggregates.includes(name))
  );
}

/** The host's answer is from before the reset. */
function isWayBackCalledOff(facts: StoredFacts): boolean {
  const { answer } = facts.seen;
  return leavesRejectedKernel(answer) && isCleared(answer?.running, facts);
}

function isCleared(kernel: string | undefined, { breakers = {} }: StoredFacts): boolean {
  return kernel !== undefined && listClearedKernels(breakers).includes(kernel);
}

function mayNeedReboot(facts: StoredFacts): boolean {
  const { answer } = facts.seen;
  if (isWayBackCalledOff(facts)) return false;
  return answer !== undefined && answer.need !== 'no' && findRebootSinceAnswer(facts) === undefined;
}

/** Refines the state into the label and the explanation that people see. */
function labelState(
  { state, why }: ExplainedState,
  reasons: readonly Reason[],
  facts: StoredFacts,
): ExplainedLabel {
  if (facts.maintenance !== undefined) return labelMaintenance(facts.maintenance, facts);
  if (state === 'claimed')
    return { label: 'skipped', why: formatText(describeClaim(facts.claim!), facts.site.zone) };
  if (state === 'disabled' && isLeftDisabled(facts)) return { label: 'failed', why };
  // A hypervisor that Nightshift itself has disabled until its turn keeps the label of its obstacle.
  const isReserved = state === 'disabled' && facts.isReserved;
  if (isReserved && reasons[0]?.code === 'awaits-kernel') return labelUpToDate(why, facts);
  const awaitsReboot = state === 'needs-reboot' || isReserved || isWaitingForServers(facts);
  const byObstacle = awaitsReboot ? labelObstacles(reasons, facts) : undefined;
  return byObstacle ?? (state === 'up-to-date' ? labelUpToDate(why, facts) : { label: state, why });
}

/** It does not matter here whether a run of the maintenance is at work. */
function labelMaintenance(maintenance: HostMaintenance, facts: StoredFacts): ExplainedLabel {
  const { state, why } = judgeMaintenance(maintenance, facts);
  return { label: state === 'failed' ? state : 'in-maintenance', why };
}

function labelObstacles(reasons: readonly Reason[], { plan, site }: StoredFacts): ExplainedLabel | undefined {
  const isUnexplained = plan !== undefined && reasons[0]?.code === 'unexplained';
  const label = isUnexplained ? plan.label : chooseLabel(reasons);
  return label && { label, why: withWhy(reasons, site.zone).why };
}

/** A hypervisor that needs no reboot may still have updates. */
function labelUpToDate(why: string, facts: StoredFacts): ExplainedLabel {
  const { seen, reboot } = facts;
  const updates = findLatestUpdates(facts);
  if (updates?.kind === 'pending' && isCleared(updates.avoidedKernel, facts))
    return { label: 'needs-update', why: withWhy(findUpdateReasons(facts), facts.site.zone).why };
  if (updates?.kind === 'pending') return { label: 'needs-update', why: describeUpdates(updates) };
  if (updates?.kind === 'unknown') return { label: 'unknown', why: describeUpdates(updates) };
  const isJustRebooted = reboot?.verdict === Verdict.rebooted && seen.at - reboot.at < REBOOTED_MS;
  return { label: isJustRebooted ? 'rebooted' : 'up-to-date', why };
}

function isWaitingForServers({ seen, activeRun, wait, plan }: StoredFacts): boolean {
  if (wait !== undefined) return true;
  // A run records that it is waiting only when it disables the hypervisor. Until then, only the plan shows it.
  const hasJustStarted = activeRun !== undefined && seen.disabled === undefined && !seen.drainedSince;
  return hasJustStarted && plan?.waitTerms !== undefined;
}

/** Whether a reboot has disabled the hypervisor, and its run has ended without enabling it, as a killed run does. */
function isLeftDisabled({ seen, activeRun }: StoredFacts): boolean {
  return activeRun === undefined && purposeOf(seen.disabled) === 'reboot';
}
