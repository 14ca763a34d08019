/** Last check of a hypervisor before anything is done to it, to confirm that the plan still holds. */

import { whyNotArmed } from '../../../../../common/dry-run.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { loadReason } from '../../../names/reason.ts';
import { readConsentsInForce } from '../../../notices/consent/steps/read-consent.ts';
import { readUnusedNotices } from '../../../notices/steps/read-notices.ts';
import { byNotice } from '../../../obstacles/servers/drain-policy.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { checkOwnDrain } from '../../../planner/check-drain.ts';
import { type Exclusions, whyAllStopped } from '../../../planner/exclusions.ts';
import { isUnderWay, type LastResort, serversToNotify } from '../../../planner/reboot-plan.ts';
import { readExclusions } from '../../../planner/steps/read-exclusions.ts';
import type { KnownNeed, RebootNeed } from '../../../tables/reboot-need.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import { recordKinds } from '../../../tables/steps/record-seen.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import type { Refresh } from '../../../updates/package-managers/package-probe.ts';
import { findNeedAgain, recordNeed } from '../../../updates/reboot-need/steps/find-need.ts';
import { readBaseline } from '../../boot-checks/steps/reboot-baseline.ts';
import { addReinstallation } from '../../reinstall/steps/add-reinstallation.ts';
import { NOT_GRANTED, readGrant } from '../../reinstall/steps/read-grant.ts';
import type { RebootWork } from '../reboot-work.ts';
import {
  type HypervisorCheck,
  loadCheck,
  type MustWait,
  type ReadyToDrain,
  storeCheck,
} from './check-result.ts';
import { isPlannedByCampaign, whyRingsHold } from './check-rings.ts';
import { readInputForOne } from './read-input-for-one.ts';
import { readLastResort } from './read-last-resort.ts';
import { checkReadiness } from './readiness.ts';

const CHECK_TIMEOUT_MS = 5 * 60_000;
/** Age up to which a check need not be repeated. */
const FRESH_MS = 60_000;

interface CheckRequest {
  readonly key?: string;
  /** No campaign has just refreshed the package lists of the hypervisor. */
  readonly isAlone?: boolean;
}

/**
 * Checks on fresh data that this hypervisor may still be drained, because earlier drains have changed the cloud. That
 * this run has disabled the hypervisor is no obstacle.
 */
export async function checkHypervisor(
  work: RebootWork,
  { key = `look at ${work.name}`, isAlone = false }: CheckRequest = {},
): Promise<HypervisorCheck & Pick<KnownNeed, 'oldLists' | 'leftOut'>> {
  const { ctx } = work;
  const label = `Check whether ${work.name} can be rebooted`;
  const options = { effect: 'read', timeoutMs: CHECK_TIMEOUT_MS, label } as const;
  const step = await tryStep(() =>
    ctx.step(key, options, async (scope) => {
      const reported = await findNeedAgain(ctx, work.name, scope, isAlone && (await chooseRefresh(work)));
      const { oldLists, leftOut } = reported.need === 'unclear' ? {} : reported;
      return { ...storeCheck(await examineHypervisor(work, scope, reported)), oldLists, leftOut };
    }),
  );
  if (!step.ok)
    return obstructed(joinClauses('the hypervisor could not be checked', step.error.message), 'step-failed');

  const { oldLists, leftOut } = step.value;
  const check = { ...loadCheck(step.value), oldLists, leftOut };
  if (check.kind === 'must-wait' && !ctx.options.wait) return { ...obstructed(check.why), oldLists };
  return check;
}

/** As in a fleet check, the host's own lists are refreshed only where the run may install updates. */
async function chooseRefresh({ ctx, name }: RebootWork): Promise<Refresh> {
  if (ctx.options.install === undefined) return readSiteRules(ctx).install !== undefined && 'private';
  if (!ctx.acting) return 'private';
  const { hypervisors } = await ctx.cloud.trackedFleet([name]);
  const { aggregates = [] } = hypervisors.find((hypervisor) => hypervisor.name === name) ?? {};
  return whyNotArmed(ctx.armed, aggregates) === undefined || 'private';
}

/**
 * Returns why an earlier check no longer holds, or undefined if it does. Call it in the first step that changes
 * anything, because the run may have waited for other drains or for the end of a freeze.
 */
export async function whyChangedSince(
  work: RebootWork,
  { check, checkedAt }: { readonly check: ReadyToDrain | MustWait; readonly checkedAt: Date },
  scope: StepScope,
): Promise<string | undefined> {
  if (scope.now().getTime() - checkedAt.getTime() < FRESH_MS) return undefined;
  const current = await examineHypervisor(work, scope, await findNeedAgain(work.ctx, work.name, scope));
  if (current.kind === 'obstructed') return current.obstacle.facts.finding;
  if (current.kind === 'no-reboot-needed') return current.why;
  if (current.kind === 'must-wait' && check.kind === 'ready') return current.why;
  const isSameBoot = check.before === undefined || check.before.bootId === current.before?.bootId;
  return isSameBoot ? undefined : 'the host has rebooted since it was checked';
}

async function examineHypervisor(
  work: RebootWork,
  scope: StepScope,
  reported: RebootNeed,
): Promise<HypervisorCheck> {
  const { ctx, name } = work;
  const settings = ctx.options;
  const isForNewSystem = settings.grant !== undefined;
  const reinstall = isForNewSystem ? await readGrant(work, scope) : undefined;
  if (isForNewSystem && reinstall === undefined) return obstructed(NOT_GRANTED);
  // The plan has given the host no place in the rings of that update.
  if (isForNewSystem && reported.need === 'yes')
    return obstructed(joinClauses('it has to be patched before it is reinstalled', reported.why));
  const withSystem = await addReinstallation(ctx, scope, {
    name,
    need: reported,
    settings: { ...settings, reinstall },
  });
  const need = await checkReadiness(ctx, scope, { name, need: withSystem, settings });
  if (need.need === 'no') return { kind: 'no-reboot-needed', why: need.why };

  const fleet = await withRememberedKinds(scope, await ctx.cloud.trackedFleet([name]));
  await recordKinds(scope, fleet);
  if (need.need === 'yes') await recordDue(work, scope, need);
  const exclusions = await relevantExclusions(ctx, scope);
  const allStopped = whyAllStopped(exclusions);
  if (allStopped !== undefined) return obstructed(allStopped);

  const wait = await scope.table(WAITING_HYPERVISORS).get(name);
  const waiting = wait === undefined ? {} : { [name]: wait };
  const consents = await readConsentsInForce(ctx, scope, fleet.servers, waiting);
  // A parallel drain makes only the moves that its campaign has checked.
  const room = { avoid: settings.avoid, makeRoom: settings.assigned === undefined ? settings.makeRoom : 0 };
  const lastResort = await readAnnouncedRestarts(work, scope, fleet);
  const subject = { name, need, fleet, exclusions, armed: ctx.armed, waiting, consents, lastResort, ...room };
  const drain = checkOwnDrain(await readInputForOne(ctx, subject, scope), name);

  if (drain.kind === 'must-wait') {
    if (isUnderWay(drain.entry))
      return obstructed(joinClauses('it is already waiting for its servers', drain.entry.why), 'waiting');
    const before =
      need.need === 'yes'
        ? {
            bootId: need.bootId,
            next: need.next,
            goesBack: need.goesBack,
            goesForward: need.goesForward,
          }
        : undefined;
    return { kind: 'must-wait', why: drain.entry.why, need: need.why, before };
  }
  if (drain.kind === 'obstructed') {
    const { why, lacksRoom } = drain.entry;
    return {
      ...obstructed(why, lacksRoom ? 'no-room' : undefined),
      unnotified: serversToNotify(drain.entry),
    };
  }
  if (need.need === 'unclear') return obstructed(need.why);
  const whyNotYet = await whyRingsHold(work, scope, { need, fleet, exclusions });
  if (whyNotYet !== undefined) return obstructed(whyNotYet);

  const planned = drain.entry;
  return {
    kind: 'ready',
    before: { ...(await readBaseline(work, scope, { need, planned, exclusions })), reinstall },
    agreed: planned.restarts === undefined ? planned.consents : byNotice(planned.restarts),
    unpauses: planned.unpauses,
    waitingRun: wait?.run,
  };
}

/** Where no campaign has checked the fleet, only this tells the views that the hypervisor is due, and that a stop holds it. */
async function recordDue(work: RebootWork, scope: StepScope, need: RebootNeed): Promise<void> {
  if (await isPlannedByCampaign(work, scope)) return;
  const { ctx, name } = work;
  const hasSchedule = ctx.scheduleOf?.(CAMPAIGN_JOB).cron !== undefined;
  const replacesCampaign = ctx.acting && ctx.options.askedBy !== 'person' && !hasSchedule;
  await recordNeed(ctx, scope, { name, need, at: scope.since.getTime(), replacesCampaign });
}

function obstructed(why: string, code?: ObstacleCode) {
  return { kind: 'obstructed', obstacle: loadReason({ why, code }) } as const;
}

/** Undefined unless a campaign has already announced the last resort on this hypervisor. */
async function readAnnouncedRestarts(
  { ctx, name }: RebootWork,
  scope: StepScope,
  fleet: Fleet,
): Promise<LastResort | undefined> {
  const { owners, wait } = ctx.options;
  const servers = fleet.servers.filter(({ hypervisor }) => hypervisor === name);
  const lastResort = wait ? undefined : await readLastResort(ctx, scope, { owners, servers });
  if (lastResort === undefined) return undefined;
  const paused = servers.filter(({ wasMovedWhilePaused }) => wasMovedWhilePaused).map(({ id }) => id);
  const notices = Object.values(await readUnusedNotices(scope, paused));
  const isAnnounced =
    Object.keys(lastResort.statuses).length > 0 || notices.some(({ entry }) => entry?.kind === 'unpause');
  return isAnnounced ? { ...lastResort, announcedOn: name } : undefined;
}

/** Breakers and futile reboots do not apply when a person has named this one hypervisor. */
async function relevantExclusions(ctx: RebootWork['ctx'], scope: StepScope): Promise<Exclusions> {
  const exclusions = await readExclusions(ctx, scope);
  return ctx.options.askedBy === 'person' ? { ...exclusions, breakers: {}, futileReboots: {} } : exclusions;
}
