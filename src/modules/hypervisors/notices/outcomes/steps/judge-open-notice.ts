/**
 * Decides whether an announced restart that has not happened is called off, postponed or moved to another night. For
 * use inside a step.
 */

import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { readReplies } from '../../../../openstack/owners/steps/read-replies.ts';
import type { OutcomeEntry } from '../../../names/list-entry.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import type { ServerNotice } from '../../../tables/owner-notices.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import { afterOutcome } from '../../notice-records.ts';
import { findCorrection } from '../../restart-dates/late-notices.ts';
import { mayRestartNow, restartStatus } from '../../restart-dates/restart-notices.ts';
import { restartTermsOf } from '../../restart-dates/restart-time.ts';
import { SAME_NIGHT_MS } from '../../restart-dates/revised-dates.ts';
import { readRestartFacts } from '../../restart-dates/steps/read-restarts.ts';
import { trackNotice } from '../../steps/read-notices.ts';
import { chooseDelayReason } from '../delay-reason.ts';
import { isCertainRestart, judgeUnusedNotice } from '../judge-outcome.ts';
import type { Occasion, ServerRecords } from './read-server-records.ts';

interface OpenNotice {
  readonly records: ServerRecords;
  readonly server: Server;
  readonly occasion: Occasion;
  /** All that are open, including this one. */
  readonly notices: readonly ServerNotice[];
}

export async function judgeOpenNotice(
  ctx: Context<unknown>,
  scope: StepScope,
  { records, server, occasion, notices }: OpenNotice,
): Promise<OutcomeEntry | undefined> {
  const { table } = scope;
  const [notice, work, now] = [records.notice!, records.work, scope.now().getTime()];
  const { hypervisor } = work;
  const facts = {
    reboot: await table(REBOOTS).get(hypervisor),
    seen: await table(LAST_SEEN).get(hypervisor),
    claim: currentClaim(Object.fromEntries(await table(CLAIMS).all()), hypervisor, now),
    isRunOver: notice.run === ctx.runId || (work.kind === 'wait' && (await scope.hasEnded(notice.run))),
    wait: await table(WAITING_HYPERVISORS).get(hypervisor),
    isUnneeded:
      (occasion.isUnneeded && occasion.hypervisor === hypervisor) || server.hypervisor !== hypervisor,
  };
  const kind = judgeUnusedNotice(notice, work, facts, now);
  if (kind === 'unpause-over')
    return { kind, isMoved: (server.status === 'PAUSED' && server.hypervisor !== hypervisor) || undefined };
  if (kind === 'network-gap-over') return { kind, isMoved: server.hypervisor !== hypervisor || undefined };
  const { campaign } = occasion;
  if (kind !== undefined) {
    const isOff = server.status === 'SHUTOFF' || undefined;
    if (kind === 'called-off') return { kind, isOff };
    const obstacles = facts.claim ? ['claimed'] : ((await campaign?.findObstacles(hypervisor)) ?? []);
    return { kind, isOff, reason: chooseDelayReason(obstacles) };
  }

  if (notice.restart === undefined) return undefined;
  const terms = restartTermsOf(readConfiguredSite(ctx), now);
  const tracked = await trackNotice(scope, afterOutcome(notice, records.lastMailed) ?? notice);
  const correction = findCorrection(tracked, { terms, repliesOf: await readReplies(scope), notices });
  if (correction !== undefined) return correction;
  return campaign?.hypervisors.includes(hypervisor)
    ? judgeMissedRestart(ctx, scope, { notice, server, campaign })
    : undefined;
}

/** Returns the new date of a restart that the campaign has left undone in its night, or now expects in a later one. */
async function judgeMissedRestart(
  ctx: Context<unknown>,
  scope: StepScope,
  {
    notice,
    server,
    campaign,
  }: {
    readonly notice: ServerNotice;
    readonly server: Server;
    readonly campaign: NonNullable<Occasion['campaign']>;
  },
): Promise<OutcomeEntry | undefined> {
  const { restart, entry } = notice;
  const now = scope.now().getTime();
  const wasCertain = isCertainRestart(entry) && server.status !== 'SHUTOFF';
  if (restart === undefined || !wasCertain) return undefined;
  // The owner may have chosen a later night herself.
  const known = (await readRestartFacts(ctx, scope, [server])).get(server.id)!;
  const status = restartStatus(known, campaign.noticeHours, now);
  if (status.kind !== 'announced') return undefined;
  const isNew = notice.run === ctx.runId;
  const isMissed = !isNew && mayRestartNow(status, now);
  const isStillTonight = status.from < now + SAME_NIGHT_MS;
  // Room comes and goes from day to day, and a new date would bind the campaign.
  const dependsOnRoom = entry?.kind === 'restart' && entry.cause === 'no-room';
  if (!isMissed && (isStillTonight || (dependsOnRoom && !isNew))) return undefined;
  const next = await campaign.findNextNight(restart.hypervisor, isMissed ? restart.until : undefined);
  // An obstacle may still be removed before the announced night.
  if (!isMissed && (next === undefined || next < status.from + SAME_NIGHT_MS)) return undefined;
  const reason = chooseDelayReason(await campaign.findObstacles(restart.hypervisor));
  return next === undefined || next >= restart.until
    ? { kind: 'postponed', reason }
    : { kind: 'delayed', from: next, until: restart.until, reason };
}
