/** Stores when `roll-services` should have patched the controllers. */
import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { PAUSED_SCHEDULES } from '../../../../../core/engine/schedule-pauses.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { asKernelVersion } from '../../../names/update.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { trialMsOf } from '../../../planner/cluster-trial.ts';
import { CONTROLLER_FORECASTS, CONTROLLERS, clustersOf, MEMBER_TRIALS } from '../../../tables/controllers.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { projectControllers } from '../controller-dates.ts';

/** This is long enough for a monthly schedule that misses one window. */
const HORIZON_MS = 62 * DAY_MS;

export async function storeControllerForecast(ctx: Context<unknown>, scope: StepScope): Promise<void> {
  const { table } = scope;
  const { startsWithin, window } = ctx.scheduleOf?.(ROLL_SERVICES_JOB) ?? {};
  const { rules, controllerJob, fingerprints } = readConfiguredSite(ctx);
  const [now, trialMs] = [scope.now().getTime(), trialMsOf(rules)];
  const seen = await table(CONTROLLERS).all();
  const due = clustersOf(controllerJob.options).map((members) =>
    members.filter((name) => isDue(seen.get(name)?.answer)),
  );
  const waiting = [...(await table(MEMBER_TRIALS).all())].flatMap(([name, row]) =>
    row.waiting && due.flat().includes(name) ? [[name, row.waiting.trialSince] as const] : [],
  );
  const pause = await table(PAUSED_SCHEDULES).get(ROLL_SERVICES_JOB);
  const kernelTriedAt = (await findStartOfKernelTrial(ctx, scope, [...new Map(waiting).keys()])) + trialMs;
  table(CONTROLLER_FORECASTS).set(ROLL_SERVICES_JOB, {
    at: now,
    fingerprint: fingerprints?.controllerJob,
    ...projectControllers({
      from: pause === undefined ? now : Math.max(now, pause.until ? Date.parse(pause.until) : Infinity),
      starts: (await startsWithin?.(HORIZON_MS, scope)) ?? [],
      window,
      trialMs,
      due,
      waiting: new Map(waiting),
      takeTurns: (from) => controllerJob.installsUnknownVersions || from < kernelTriedAt,
    }),
  });
}

function isDue(need: RebootNeed | undefined): boolean {
  return need?.need === 'yes' || (need?.need === 'no' && need.updates?.kind === 'pending');
}

/** If a newer kernel has come while these members were waiting: when a member or a hypervisor first gets it. Otherwise 0. */
async function findStartOfKernelTrial(
  ctx: Context<unknown>,
  scope: StepScope,
  waiting: readonly string[],
): Promise<EpochMs> {
  const { table } = scope;
  const members = await table(MEMBER_TRIALS).all();
  for (const name of waiting) {
    const kernel = (await table(FIX_EVIDENCE).get(name))?.answer?.updates?.pendingKernel;
    if (kernel === undefined || kernel === members.get(name)?.waiting?.kernel) continue;
    const onMembers = members.values().map(({ running }) => running?.[asKernelVersion(kernel)] ?? Infinity);
    const boots = (await table(WATCHED_MACHINES).all()).values().flatMap(({ boot }) => (boot ? [boot] : []));
    const [nextCampaign = Infinity] =
      (await ctx.scheduleOf?.(CAMPAIGN_JOB).startsWithin?.(HORIZON_MS, scope)) ?? [];
    return Math.min(
      nextCampaign,
      ...onMembers,
      ...boots.filter((boot) => boot.kernel === kernel).map(({ since }) => since),
    );
  }
  return 0;
}
