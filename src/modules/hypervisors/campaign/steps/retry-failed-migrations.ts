/** Tries the servers whose live migration keeps failing once each night, because the cause may have gone away. */

import { codeOf } from '../../../../common/errors.ts';
import type { StepScope } from '../../../../core/context.ts';
import { whyTooLate } from '../../../../core/steps/maintenance-window.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { decideDrain } from '../../drain/drain-policy.ts';
import { REVIEW_BEFORE_PLAN } from '../../drain/harm/steps/review-servers.ts';
import type { Guest, GuestMove } from '../../drain/steps/guest.ts';
import { chooseAnother, withTargets } from '../../drain/steps/migration-target.ts';
import { moveServer } from '../../drain/steps/move-server.ts';
import { asGuest } from '../../drain/steps/read-guests.ts';
import {
  FAILED_DEPARTURES,
  readFailedDepartures,
  recordFailedDeparture,
} from '../../drain/steps/record-departures.ts';
import { takeBaseline, whyUnhealthy } from '../../health/steps/await-health.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { isUnderWay } from '../../reboot/plan/reboot-plan.ts';
import { readExclusions } from '../../state/steps/read-exclusions.ts';
import { currentClaim } from '../../tables/claims.ts';
import { listPendingReboots } from '../campaign-progress.ts';
import type { CampaignStop } from '../night-tally.ts';
import { type CampaignNight, readStopRequest } from './campaign-night.ts';

type Retry = {
  readonly guest: Guest;
  readonly from: string;
  /** If set, only `guest.target` is tried. */
  readonly onlyThere?: true;
};

interface Retried {
  /** The hypervisors that a server has left. Tonight's plan for them is out of date. */
  readonly unblocked: readonly string[];
  readonly stop?: CampaignStop;
}

export async function retryFailedMigrations(ctx: Campaign, night: CampaignNight): Promise<Retried> {
  const unblocked: string[] = [];
  const blocked = findHypervisorsToRetry(ctx, night);
  const isFromEarlierRelease = !ctx.hasBegun(REVIEW_BEFORE_PLAN);
  if (blocked.size === 0 || isFromEarlierRelease) return { unblocked };
  const settings = { ...ctx.options, avoid: listPendingReboots(night) };
  const found = await tryStep(() =>
    ctx.step('find failed migrations', { effect: 'read', label: 'Find failed migrations' }, (scope) =>
      findRetries(ctx, scope, { blocked, settings }),
    ),
  );
  if (!found.ok || found.value.length === 0) return { unblocked };
  const baseline = await tryStep(() => takeBaseline(ctx, 'baseline for retries'));
  if (!baseline.ok) return { unblocked };

  for (const { guest, from, onlyThere } of found.value) {
    const key = `migrate ${guest.id} off ${from}`;
    const { why: healthProblem } = await whyUnhealthy(ctx, from, baseline.value, `gate before ${guest.id}`);
    if (healthProblem !== null) return { unblocked, stop: { stopped: healthProblem, isUnhealthy: true } };
    if (!(await mayMigrateNow(ctx, { guest, from, key }))) continue;
    const whyLate: GuestMove['whyLate'] = (now, takesMs = 0) => whyTooLate(ctx, now, takesMs);
    const result = await retryMigration(ctx, { guest, from, onlyThere, key, settings, whyLate });
    if (result?.how === 'halted' || result?.how === 'lost')
      return { unblocked, stop: { stopped: result.why } };
    if (result?.how === 'moved') unblocked.push(from);
  }
  return { unblocked };
}

/** The step is disruptive, so that a freeze holds the run before this check and not after it. */
function mayMigrateNow(ctx: Campaign, { guest, from, key }: Pick<GuestMove, 'guest' | 'from' | 'key'>) {
  const options = {
    effect: 'read',
    disruptive: true,
    label: `Check that ${guest.name} may be migrated`,
  } as const;
  return ctx.step(`ready to ${key}`, options, async (scope) => {
    const { claims, now } = await readExclusions(ctx, scope);
    return currentClaim(claims, from, now) === undefined && (await readStopRequest(ctx, scope)) === null;
  });
}

/** Finds the hypervisors that only their servers keep from being drained. */
function findHypervisorsToRetry({ options }: Campaign, { plan }: CampaignNight): Set<string> {
  const runningWaits = plan.waits.filter(isUnderWay);
  const held = plan.held.filter(
    ({ isBlocked, reasons = [] }) =>
      isBlocked || reasons.some(({ code }) => code === 'stop-refused' || code === 'notice-period'),
  );
  // With `approveEach`, only the hypervisors whose wait is under way have been approved.
  const { stubborn: serversThatKeepFailing } = plan;
  const mayRetryOthers = !options.approveEach && serversThatKeepFailing !== undefined;
  const otherBlocked = mayRetryOthers ? [...plan.waits, ...held] : [];
  return new Set([...runningWaits, ...otherBlocked].map(({ name }) => name));
}

async function findRetries(
  ctx: Campaign,
  scope: StepScope,
  { blocked, settings }: { readonly blocked: ReadonlySet<string>; readonly settings: Campaign['options'] },
): Promise<Retry[]> {
  const retries: Retry[] = [];
  const failures = Object.entries(await readFailedDepartures(scope)).filter(([, { from }]) =>
    blocked.has(from),
  );
  // A migration without a target was refused by Nova's scheduler.
  const refusedSources = new Set(
    failures.filter(([, { targets }]) => targets.length === 0).map(([, { from }]) => from),
  );
  for (const [id, failed] of failures) {
    const { from, targets: failedTo, named: namedTargets = [] } = failed;
    const server = await ctx.cloud.server(id);
    if (server?.hypervisor !== from || decideDrain(server, settings).does !== 'live') continue;
    const { mbPerSecond } = settings;
    const guest = { ...(await asGuest(ctx, server, 'live', settings)), mbPerSecond, target: null, failedTo };
    const isOneOfSeveralRefused = refusedSources.has(from) && refusedSources.size > 1;
    if (isOneOfSeveralRefused) {
      // Nova's scheduler would only move servers between these blocked hypervisors, so each night names another target.
      const target = await chooseAnother(
        ctx,
        { guest, from, settings },
        { tried: [...refusedSources], failing: namedTargets },
      );
      if (target === undefined) continue;
      // Once every target has had its turn, the list begins again.
      const updatedTargets = namedTargets.includes(target) ? [target] : [...namedTargets, target];
      scope.table(FAILED_DEPARTURES).set(id, { ...failed, named: updatedTargets });
      retries.push({ guest: { ...guest, target }, from, onlyThere: true });
    } else {
      const [placed = guest] = await withTargets(ctx, [guest], { from, settings });
      retries.push({ guest: placed, from });
    }
  }
  return retries;
}

/** Returns undefined if the server has stayed. */
async function retryMigration(ctx: Campaign, move: GuestMove) {
  const migrated = await tryStep(() => moveServer(ctx, move));
  if (migrated.ok) return migrated.value;
  const [why, code] = [migrated.error.message, codeOf(migrated.error)];
  await recordFailedDeparture(ctx, move, { why, code });
  ctx.note({ subject: `server ${move.guest.name}`, verdict: 'stays', why });
  return undefined;
}
