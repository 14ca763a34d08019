/** Records the outcome of a hypervisor's reboot for later campaigns. */

import { asSentence } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { operatorMail } from '../../../../core/reports/operator-mail.ts';
import { failureCause, kernelFailureCause } from '../../harm/breakers/causes.ts';
import { endCause } from '../../harm/breakers/steps/change-breakers.ts';
import { storeStops } from '../../harm/breakers/steps/store-stops.ts';
import type { AskedBy } from '../../names/hypervisor-work.ts';
import { rebootKey } from '../../names/step-keys.ts';
import { Verdict } from '../../names/verdict.ts';
import { countNight } from '../../outlook/fleet/steps/count-night.ts';
import { NIGHTS, nightOf, nightTable, type RebootEntry } from '../../tables/nights.ts';
import { nextRebootRecord, REBOOTS, type RebootDurations, type RebootRecord } from '../../tables/reboots.ts';
import { addNightEntry, findEntryKey } from '../../tables/steps/add-night-entry.ts';
import { UPDATED_HOSTS } from '../../tables/updates.ts';
import { beginCheck } from '../../updates/patched/steps/record-evidence.ts';
import type { RebootBaseline } from '../boot-checks/steps/reboot-baseline.ts';
import { describeOutcome } from '../outcome-report.ts';
import type { HypervisorResult } from '../reboot-outcome.ts';
import { rebootEntry, rebootStory, selectStepsFor } from '../reboot-story.ts';
import { deservesSecondLook } from '../second-look.ts';

type WorkResult = Omit<HypervisorResult, 'name'> & { readonly hasStoppedServers?: boolean };
type StateBefore = Pick<RebootBaseline, 'bootId' | 'next' | 'errors'> &
  Partial<Pick<RebootBaseline, 'drainSeconds'>>;

/**
 * Runs once for each hypervisor of a run. A resumed run overwrites its earlier record. With `isOnlyFailure`, it records
 * nothing but a failure or the end of one.
 */
export async function recordOutcome(
  ctx: Context<AskedBy>,
  name: string,
  result: WorkResult & { readonly isOnlyFailure?: boolean },
  before: StateBefore,
): Promise<{ readonly awaitsSecondLook?: true | undefined }> {
  const { why, reason, unansweredStep, isOnlyFailure = false } = result;
  const verdict =
    result.verdict === Verdict.rebooted || result.verdict === Verdict.returnedToService
      ? result.verdict
      : Verdict.failed;
  // A cancellation says nothing against the hypervisor.
  const hasDrainFailed = verdict === Verdict.returnedToService && result.error === undefined;
  const label = `Save the result for ${name}`;
  const recorded = await ctx.step(
    `remember ${name}`,
    { effect: 'idempotent', added: true, label },
    async (scope) => {
      const { table, now } = scope;
      const records = table(REBOOTS);
      const previous = await records.get(name);
      const failure =
        previous?.run === ctx.runId && previous.verdict === Verdict.failed ? previous : undefined;
      if (isOnlyFailure && verdict !== Verdict.failed && failure === undefined) return {};
      const updated = await table(UPDATED_HOSTS).get(name);
      const kernel = updated?.run === ctx.runId ? updated.kernel : before.next;
      const hasTriedKernel =
        kernel !== before.next || scope.journal().some(({ key }) => key === rebootKey(name));
      const isSecondLook = scope.retriedFor !== undefined;
      const isSameFailure = isSecondLook && failure !== undefined && verdict === Verdict.failed;
      const latest = {
        verdict,
        why,
        reason,
        kernel,
        isKernelUntried: (verdict === Verdict.failed && !hasTriedKernel) || undefined,
        hasStoppedServers: (verdict === Verdict.failed && result.hasStoppedServers) || undefined,
        isUnattended: ctx.options.askedBy !== 'person' && !scope.resumed,
        unansweredStep,
        awaitsSecondLook: deservesSecondLook(result, failure, scope) || undefined,
        errors: before.errors,
        // The times of a resumed run include the wait for the operator.
        took: scope.resumed || isSecondLook ? undefined : measureDurations(result, before),
        drainFailedInBoot: hasDrainFailed && !isSecondLook && !isOnlyFailure ? before.bootId : undefined,
        // The daemon's second look at a failure is no new failure, which would undo a reset of the breakers.
        at: isSameFailure ? failure.at : now().getTime(),
        run: ctx.runId,
      } as const;
      records.set(name, nextRebootRecord(previous, latest));
      if (verdict === Verdict.failed) await storeStops(ctx, scope, name);
      const closed: string[] = [];
      // Nobody knows which fixes the host is running now.
      if (verdict === Verdict.failed)
        (await beginCheck(ctx, scope, name)).recordFailure({
          kind: 'no-answer',
          detail: why,
          afterReboot: true,
        });
      else {
        closed.push(...(await endCause(scope, failureCause(name))));
        // An outage during the update says nothing against its kernel.
        if (verdict === Verdict.rebooted || failure?.unansweredStep !== undefined)
          closed.push(...(await endCause(scope, kernelFailureCause(name, kernel))));
      }
      if (isSecondLook && !latest.awaitsSecondLook && (await mustTellOperators(ctx, scope, failure)))
        scope.mail(`second look at ${name}`, secondLookMail(ctx, { name, verdict, why }, closed));
      await addToNight(ctx, scope, { name, verdict, why });
      return { awaitsSecondLook: latest.awaitsSecondLook };
    },
  );
  // Earlier releases stored no value.
  return recorded ?? {};
}

/**
 * A campaign that is still running reports the failures of its hypervisors, and a run that has waited has its own report.
 * Without a `failure`, the run has asked operators about an unknown outcome.
 */
async function mustTellOperators(
  { operators, options, trigger }: Context<unknown>,
  { hasEnded }: StepScope,
  failure: RebootRecord | undefined,
): Promise<boolean> {
  if (operators.length === 0 || (options as { readonly wait?: boolean }).wait) return false;
  return failure === undefined || trigger.kind !== 'run' || hasEnded(trigger.by ?? '');
}

/** `closed` are the breakers that the failure alone had opened. */
function secondLookMail(
  ctx: Context<unknown>,
  outcome: Pick<HypervisorResult, 'name' | 'verdict' | 'why'>,
  closed: readonly string[],
): Mail {
  const { name, verdict, why } = outcome;
  if (verdict === Verdict.failed) {
    const { sections } = describeOutcome({ ...outcome, run: ctx.runId });
    const report = {
      headline: `Nightshift has checked ${name} again, and it has failed. ${asSentence(why)}`,
      sections,
    };
    return { ...operatorMail(ctx, `${name} needs attention`, report), reportsFailure: true };
  }
  const sentences = [
    `${name} is back in service, so there is nothing to do. Nightshift has checked it again after its failure.`,
    verdict === Verdict.rebooted ? asSentence(why) : 'It was not rebooted, so a later campaign will do that.',
    ...closed.map((breaker) => `The breaker "${breaker}" is closed again.`),
  ];
  return operatorMail(ctx, `${name} is back in service`, { headline: sentences.join(' '), sections: [] });
}

function measureDurations(
  { drainMs, bootMs }: WorkResult,
  { drainSeconds = 0 }: StateBefore,
): RebootDurations | undefined {
  if (drainMs === undefined || bootMs === undefined) return undefined;
  return { drainSeconds: drainMs / 1000, plannedSeconds: drainSeconds, bootSeconds: bootMs / 1000 };
}

/** For use inside a step. A run that is resumed after its night leaves the record of that night as it was. */
async function addToNight(
  { runId: run, zone, trigger }: Context<unknown>,
  scope: StepScope,
  outcome: Pick<RebootEntry, 'name' | 'verdict' | 'why'>,
): Promise<void> {
  const story = rebootStory(selectStepsFor(outcome.name, scope.journal()), { hasRunEnded: true });
  if (story.phases.drain.from === undefined) return;
  const date = nightOf(story.phases.drain.from, zone);
  const entry = rebootEntry({ ...outcome, run }, story);
  const key = await findEntryKey(scope, date, entry);
  const isRecorded = (await scope.table(nightTable(date)).get(key)) !== undefined;
  if (isRecorded && nightOf(scope.now(), zone) !== date) return;
  await addNightEntry(scope, date, entry);
  if (outcome.verdict === Verdict.rebooted && (await isBetweenCampaigns(scope, trigger)))
    await countNight(scope, date);
}

/**
 * Whether this run has to update the night's totals itself. A campaign does that when it ends, but no campaign is
 * running after a long wait, for a resumed run, or for a run started by hand.
 */
async function isBetweenCampaigns(
  { table, hasEnded }: StepScope,
  { kind, by = '' }: Context<unknown>['trigger'],
): Promise<boolean> {
  const isParentRunning = kind === 'run' && !(await hasEnded(by));
  if (isParentRunning) return false;
  // Totals are kept only at sites where a campaign has counted a night before.
  const nights = [...(await table(NIGHTS).all()).values()];
  return nights.some(({ left }) => left !== undefined);
}
