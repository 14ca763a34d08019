/**
 * Returns a hypervisor whose run has failed and was resumed, by a person or by the daemon. The run has first repeated its
 * failed step, which may have finished the update. Unless that has settled the matter, the host's present state decides.
 */

import { codeOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { StepFailed } from '../../../../../core/engine/errors.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { probeHypervisors } from '../../../machine/probes/steps/probe-machines.ts';
import { asReason } from '../../../names/reason.ts';
import { outcomeKey, rebootKey } from '../../../names/step-keys.ts';
import { Verdict } from '../../../names/verdict.ts';
import { REBOOTS, type RebootRecord } from '../../../tables/reboots.ts';
import { currentRepairCheck, REPAIR_CHECKS } from '../../../tables/repair-checks.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import type { HypervisorResult } from '../../reboot-outcome.ts';
import { type Downtime, hasStoppedServers } from '../../steps/downtime.ts';
import { returnAfterReboot, returnWithoutReboot } from '../../steps/end-downtime.ts';
import { keepDisabled } from '../../steps/recovery/keep-disabled.ts';
import { failedReboot, type Setback } from '../../steps/setback.ts';
import type { VerifiedReboot } from '../../steps/update-reboot-and-verify.ts';
import { type FailedWork, readFailedWork } from '../failed-work.ts';
import { describeSoundHost, needsJudgement, type Resumption, WAYS_BACK } from '../ways-back.ts';
import { askRemovedVersions, judgeFailedHost, type SoundHost } from './judge-failed-host.ts';

/** What has come of the drain, the update and the reboot. */
export type Attempt = VerifiedReboot | Setback;

type Review = { readonly by: Resumption['by']; readonly work: FailedWork };

/** Undefined if the hypervisor has not failed before, or if the run can end as it would have the first time. */
export async function returnFailedHost(
  downtime: Downtime,
  attempt: Attempt,
): Promise<HypervisorResult | undefined> {
  const { ctx, name } = downtime;
  const resume = findLatestResume(downtime);
  if (resume === 0) return undefined;
  const judged = await tryStep(async () => {
    const options = { effect: 'read', label: `Look at ${name} after its failure` } as const;
    const review = await ctx.step(reviewKey(name, resume), options, (scope) =>
      reviewFailure(downtime, scope, attempt),
    );
    if (review === null) return undefined;
    const host = { ...review.work, name };
    return { ...review, ...(await judgeFailedHost(ctx, `check ${name} after resume ${resume}`, host)) };
  });
  if (!judged.ok) return keepOut(downtime, attempt, judged.error);
  if (judged.value === undefined) return undefined;

  const { by, ...host } = judged.value;
  if (by === 'daemon' && WAYS_BACK[host.way].needsPerson && attempt.kind === 'failed')
    return keepDisabled(downtime, attempt, { isSound: true });
  return { ...(await takeWayBack(downtime, attempt, host)), way: host.way };
}

async function takeWayBack(downtime: Downtime, attempt: Attempt, host: SoundHost): Promise<HypervisorResult> {
  const { ctx, before, drainedAt: requestedAt } = downtime;
  const { way, kernel, checks, bootId } = host;
  const why = describeSoundHost(host);
  if (way === 'not-rebooted' && attempt.kind !== 'verified') {
    const isRefusedAgain = attempt.kind === 'not-rebooted' && !attempt.isSecondLook;
    const obstacle = isRefusedAgain
      ? attempt.obstacle
      : asReason('step-failed', joinClauses(why, 'a later campaign updates and reboots it'));
    return returnWithoutReboot({ ...downtime, before: { ...before, bootId } }, obstacle);
  }
  const bootMs = ctx.now().getTime() - requestedAt.getTime();
  const changes = attempt.kind === 'verified' ? attempt.changes : [];
  const reboot = { kind: 'verified', kernel, checks, changes, requestedAt, bootMs, wasReset: false } as const;
  return returnAfterReboot(downtime, reboot, way === 'updated' ? undefined : why);
}

function keepOut(downtime: Downtime, attempt: Attempt, error: Error): Promise<HypervisorResult> {
  if (attempt.kind !== 'failed' || !(attempt.error instanceof StepFailed))
    return keepDisabled(downtime, failedReboot(error));
  // The reason is the present one, but the next resume must again begin with the step that failed first.
  const isUnanswered = (error instanceof StepFailed && error.isUnanswered) || undefined;
  // The checks say only that the second reboot is missing, and not what has kept it from happening.
  const isRebootRefused =
    downtime.before.reinstall !== undefined && attempt.during === 'reboot' && attempt.error.isBeforePoint;
  const present = new StepFailed(attempt.error.step, {
    why: joinClauses(isRebootRefused ? attempt.error.message : undefined, error.message),
    code: codeOf(error),
    isUnanswered,
  });
  return keepDisabled(downtime, { ...attempt, error: present }, { isSound: false });
}

function reviewKey(name: string, resume: number): string {
  return `review ${name} after resume ${resume}`;
}

/** A YAML job may be resumed for a later target. Its earlier targets then replay the way that they have taken. */
function findLatestResume({ ctx, name }: Downtime): number {
  let resume = ctx.resumes;
  if (ctx.hasBegun(outcomeKey(name)))
    while (resume > 0 && !ctx.hasBegun(reviewKey(name, resume))) resume -= 1;
  return resume;
}

/** Null if the host needs no further judgement. */
async function reviewFailure(downtime: Downtime, scope: StepScope, attempt: Attempt): Promise<Review | null> {
  const { ctx, name } = downtime;
  const failure = await scope.table(REBOOTS).get(name);
  if (failure?.run !== ctx.runId || failure.verdict !== Verdict.failed) return null;
  const work = readFailedWork(name, failure, scope.journal());
  const readings = await probeHypervisors(ctx, [name], scope.signal);
  const { answer, service } = readings?.get(name) ?? {};
  const hasLeftNova = readings !== undefined && service === undefined;
  if (work === undefined || hasLeftNova) return null;

  const resumedBy = scope.retriedFor === undefined ? 'resume' : 'daemon';
  const by = service !== undefined && service.disabled === undefined ? 'enabling' : resumedBy;
  const reboot = scope.journal().find(({ key, state }) => key === rebootKey(name) && state === 'done');
  const isDue = needsJudgement(work, {
    by,
    ended: attempt.kind === 'failed' ? `${attempt.during} failed` : attempt.kind,
    boot: answer?.kind === 'answered' ? answer.boot : undefined,
    verifiedBootId: await readVerifiedBoot(scope, name, failure),
    isRebootNew: Date.parse(reboot?.endedAt ?? '') > failure.at,
    hasStoppedServers: hasStoppedServers(downtime),
    mayLackUpdate:
      attempt.kind === 'verified' &&
      (await askRemovedVersions(ctx, { ...work, name }, scope.signal))?.length !== 0,
  });
  return isDue ? { by, work } : null;
}

/** Checks that the host has passed no longer count once it has crashed, or has failed their repetition. */
async function readVerifiedBoot(
  { table }: StepScope,
  name: string,
  failure: RebootRecord,
): Promise<string | undefined> {
  const boot = (await table(WATCHED_MACHINES).get(name))?.boot;
  if (boot?.run !== failure.run || boot.crashes.length > 0) return undefined;
  const check = currentRepairCheck(failure, await table(REPAIR_CHECKS).get(name));
  return check?.kind === 'broken' && check.since > boot.since ? undefined : boot.bootId;
}
