/**
 * Applies the rollout rings to a hypervisor whose wait for its servers has ended. Its campaign chose it days ago,
 * perhaps for an older kernel, and other hypervisors may have filled the ring since.
 */

import { DAY_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import { whyNotNow } from '../../../../../common/time/window.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { ANYWHERE } from '../../../../openstack/fleet/migration-compatibility.ts';
import { whyNotDisabledByUs } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { readEndedRuns } from '../../../machine/compute-service/steps/ended-runs.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import type { Agreements } from '../../../obstacles/servers/drain-policy.ts';
import { longestBootTimeout } from '../../../options/boot-timeout.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { readOpenNeeds } from '../../../outlook/fleet/steps/read-needs.ts';
import { competesForPlace, limitByRings, listUnderWay } from '../../../planner/rings/rings.ts';
import type { RingInput } from '../../../planner/rings/rollout-progress.ts';
import { readExclusions } from '../../../planner/steps/read-exclusions.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';
import { findNeedAgain } from '../../../updates/reboot-need/steps/find-need.ts';
import type { RebootWork } from '../../steps/reboot-work.ts';
import { unlessLockedOut } from './check-wait.ts';

const LEASE = 'rollout rings';
const LOOK_EVERY_MS = 15 * MINUTE_MS;
const CHECK_TIMEOUT_MS = 5 * MINUTE_MS;

/**
 * Parks the run until the hypervisor has a place in the present ring. It stays disabled meanwhile, and the owners'
 * consent is kept. Returns an obstacle if it gets no place within `waitDays`.
 */
export async function waitForRing(
  work: RebootWork,
  agreed: Agreements,
): Promise<Reason<ObstacleCode> | undefined> {
  const { ctx, name } = work;
  if (!followsRings(work)) return undefined;
  const until = ctx.now().getTime() + ctx.options.waitDays * DAY_MS;
  const waited = await tryStep(async () => {
    for (let attempt = 1; ; attempt += 1) {
      const why = await takePlace(work, { attempt, agreed });
      if (why === null) return;
      const wait = {
        label: `Wait for the rollout ring of ${name}`,
        why: `the turn of ${name}, because ${why}`,
        withinMs: until - ctx.now().getTime(),
        everyMs: LOOK_EVERY_MS,
      };
      const hasPlace = async (scope: StepScope) =>
        isWindowOpen(work, scope) && (await whyNoPlace(work, scope)) === undefined ? true : undefined;
      await ctx.waitUntil(`ring of ${name}, round ${attempt}`, wait, (scope) =>
        unlessLockedOut(scope, hasPlace(scope)),
      );
    }
  });
  if (waited.ok) return undefined;
  const options = { effect: 'idempotent', label: `Stop waiting for the rollout ring of ${name}` } as const;
  await ctx.step(`stop waiting for the ring of ${name}`, options, async ({ table }) =>
    table(WAITING_HYPERVISORS).delete(name),
  );
  return asReason('step-failed', waited.error.message);
}

function placeKey(name: string, attempt: number): string {
  return `place of ${name} in its ring, round ${attempt}`;
}

/** A person who reboots one hypervisor has chosen it. */
function followsRings({ ctx, name }: RebootWork): boolean {
  const key = placeKey(name, 1);
  if (ctx.hasBegun(key)) return true;
  const wasPassedByEarlierRelease = [`baseline for ${name}`, `look at ${name} after the wait`].some((next) =>
    ctx.predates(key, next),
  );
  return (
    !wasPassedByEarlierRelease && ctx.options.askedBy === 'campaign' && readSiteRules(ctx).rings.length > 0
  );
}

/**
 * Returns why the hypervisor gets no place, or null. A disabled hypervisor holds a place unless it has a row in `waits`,
 * so runs write that row one at a time.
 */
async function takePlace(
  work: RebootWork,
  { attempt, agreed }: { readonly attempt: number; readonly agreed: Agreements },
): Promise<string | null> {
  const { ctx, name } = work;
  const label = `Check whether the rollout has reached ${name}`;
  const options = { effect: 'idempotent', added: true, timeoutMs: CHECK_TIMEOUT_MS, label } as const;
  await ctx.lease(LEASE, 'one hypervisor at a time takes a place in a rollout ring');
  try {
    return await ctx.step(placeKey(name, attempt), options, async (scope) => {
      const why = await whyNoPlace(work, scope);
      const consents = Object.fromEntries(Object.keys(agreed).map((id) => [id, {}]));
      if (why === undefined) scope.table(WAITING_HYPERVISORS).delete(name);
      else
        scope
          .table(WAITING_HYPERVISORS)
          .set(name, { run: ctx.runId, since: scope.now().getTime(), agreed: consents });
      return why ?? null;
    });
  } finally {
    await ctx.release(LEASE);
  }
}

/** If the hypervisor is not going to be rebooted anyway, the check after the wait says why. */
async function whyNoPlace({ ctx, name }: RebootWork, scope: StepScope): Promise<string | undefined> {
  const rules = readSiteRules(ctx);
  if (rules.rings.length === 0 || (await whyNotDisabledByUs(ctx, name)) !== undefined) return undefined;
  const need = await findNeedAgain(ctx, name, scope);
  if (need.need !== 'yes') return undefined;

  const fleet = await withRememberedKinds(scope, await ctx.cloud.trackedFleet());
  const waiting = Object.fromEntries(await scope.table(WAITING_HYPERVISORS).all());
  const underWay = listUnderWay(fleet, { ended: await readEndedRuns(scope, fleet), waiting });
  const ringInput: RingInput = {
    ...(await readExclusions(ctx, scope)),
    fleet,
    needs: { ...(await readOpenNeeds(scope, [])), [name]: need },
    lost: [...(await scope.table(LOST_SERVERS).all()).keys()],
    ready: [name],
    underWay: underWay.filter((other) => other !== name),
    sources: [],
    reach: ANYWHERE,
  };
  const why = limitByRings(rules, ringInput).whyNot({ name });
  if (why !== undefined || !competesForPlace(rules, ringInput, name)) return why;
  const { isRunning } = await scope.activityOf(CAMPAIGN_JOB);
  return isRunning ? 'a campaign is running, and may have given away the places of the ring' : undefined;
}

function isWindowOpen({ ctx: { window, options } }: RebootWork, { now }: StepScope): boolean {
  if (window === undefined || options.outsideWindow) return true;
  return whyNotNow(window, now(), longestBootTimeout(options) * MINUTE_MS) === undefined;
}
