/** As a last resort, servers that cannot leave are restarted. This file tells each owner when, in one mail. */

import { plainName } from '../../../../common/names.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { asksForException, type OwnerReply } from '../../../openstack/owners/replies.ts';
import { withLinks } from '../../../openstack/owners/steps/owner-mail.ts';
import { OPEN_RESTARTS } from '../../../openstack/owners/tables.ts';
import { SAME_RUN_MS } from '../../drain/restart-nights.ts';
import { restartStatus } from '../../drain/restart-notices.ts';
import { postNotice } from '../../drain/steps/post-notice.ts';
import { readRestartFacts } from '../../drain/steps/read-restarts.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { planReboots } from '../../reboot/plan/reboot-order.ts';
import type { Announcement } from '../../reboot/plan/reboot-plan.ts';
import { whyAllStopped } from '../../state/exclusions.ts';
import { receiptKey } from '../../state/notice-delivery.ts';
import { NOTICE_RECEIPTS, OWNER_NOTICES } from '../../tables/owner-notices.ts';
import { type CampaignProgress, pendingNeeds } from '../campaign-progress.ts';
import type { CampaignNight } from './campaign-night.ts';
import { PLANNER, readPlannerInput } from './read-planner-input.ts';

type Restart = Announcement & {
  readonly server: Server;
  readonly owner?: string;
  readonly reply?: OwnerReply;
  /** The same owner has had a notice for this restart before. */
  readonly isRenewed: boolean;
};

/**
 * The plan is made again if it has chosen a server that must not be restarted. After this many plans, the rest is left
 * to the next night.
 */
const MAX_PLANS = 4;
/** A notice names the receipt of its mail, or has this value if no mail was sent. */
const NO_RECEIPT = '';

/**
 * Sleeps for the last minutes of any notice period that is about to end. Call it before planning. A notice that one
 * campaign has sent for whole days ends just after a later campaign has started. Without the sleep, that campaign would
 * find the restart not due yet, and give the announced night to other hypervisors.
 */
export async function awaitImminentRestarts(ctx: Campaign): Promise<void> {
  const { owners } = ctx.options;
  if (!ctx.acting || owners?.otherwise !== 'restart') return;
  const waitMs = await ctx.step(
    'find notices that are about to end',
    { effect: 'read', label: 'Find notices that are about to end' },
    async ({ table, now }) => {
      const receipts = [...(await table(NOTICE_RECEIPTS).all()).values()];
      const remaining = receipts.map(
        (receipt) => Date.parse(receipt.at) + owners.noticeHours * HOUR_MS - now().getTime(),
      );
      return Math.max(0, ...remaining.filter((ms) => ms < SAME_RUN_MS));
    },
  );
  if (waitMs > 0) await ctx.sleep('end of the notice period', waitMs, 'Wait for the notice period to end');
}

/** A failure is noted and stops nothing, because no server is restarted without a notice. */
export async function announceRestarts(ctx: Campaign, night: CampaignNight, key: string): Promise<void> {
  const label = 'Notify owners of planned restarts';
  const announced = await tryStep(() =>
    ctx.step(key, { effect: 'idempotent', disruptive: true, label }, async (scope) => {
      const restarts = await chooseRestarts(ctx, scope, night);
      for (const restartsOfOwner of Map.groupBy(restarts, ({ owner = '' }) => mailKey(owner)).values())
        await sendNotice(ctx, scope, restartsOfOwner);
      await forgetOldNotices(ctx, scope);
      return restarts.map(({ server, from }) => ({ name: server.name, until: iso(from) }));
    }),
  );
  if (!announced.ok)
    return ctx.note({ subject: 'owners', verdict: 'not told', why: announced.error.message });
  night.announcedServers.push(...announced.value.map(({ name }) => name));
  for (const { name, until } of announced.value)
    ctx.note({
      subject: `server ${name}`,
      verdict: 'told',
      why: 'its restart has been announced to its owner',
      until,
    });
}

/**
 * Returns the restarts to announce. Owners and volumes are looked up only for the servers that a plan has chosen. If
 * that shows that a server must not be restarted (it is "barred"), the plan is made again.
 */
async function chooseRestarts(ctx: Campaign, scope: StepScope, night: CampaignProgress): Promise<Restart[]> {
  const subject = { site: ctx, needs: pendingNeeds(night), deadline: night.plan.deadline };
  for (let round = 1; ; round += 1) {
    const plannerInput = await readPlannerInput(ctx, scope, subject);
    if (whyAllStopped(plannerInput.exclusions) !== undefined) return [];
    const { announcements = [] } = await scope.compute(PLANNER, planReboots, plannerInput);
    const servers = new Map(plannerInput.fleet.servers.map((server) => [server.id, server]));
    const facts = await readRestartFacts(
      ctx,
      scope,
      announcements.map(({ id }) => servers.get(id)!),
    );
    const restarts = announcements.map((entry): Restart => {
      const { owner, reply, notice } = facts.get(entry.id)!;
      const isRenewed = owner !== undefined && notice?.email === owner;
      return { ...entry, server: servers.get(entry.id)!, owner, reply, isRenewed };
    });
    const barred = restarts.filter(
      ({ id }) => restartStatus(facts.get(id)!, 0, scope.now().getTime()).kind === 'barred',
    );
    // A notice without an owner makes later plans look the server up, and so learn that it must not be restarted.
    for (const restart of barred) recordNotice(ctx, scope, { ...restart, owner: undefined }, NO_RECEIPT);
    if (barred.length === 0) return restarts;
    const barredHypervisors = new Set(barred.map(({ hypervisor }) => hypervisor));
    if (round === MAX_PLANS) return restarts.filter(({ hypervisor }) => !barredHypervisors.has(hypervisor));
  }
}

/** `restarts` all have the same owner. */
async function sendNotice(ctx: Campaign, scope: StepScope, restarts: readonly Restart[]): Promise<void> {
  const { owner: to = '', id: firstId } = restarts[0]!;
  const servers = restarts
    .toSorted((a, b) => a.from - b.from)
    .map(({ id, server, cause, from, until, lastChoice, reply, isRenewed }) => ({
      id,
      name: plainName(server.name),
      cause,
      from: iso(from),
      until: iso(until),
      lastChoice: lastChoice > from ? iso(lastChoice) : null,
      isRenewed,
      declined: declinedException(reply, scope.now()),
    }));
  const serversForReplyLink = servers.map(({ id, name, from, lastChoice }) => ({
    id,
    name,
    restartAt: from,
    deadline: lastChoice ?? from,
  }));
  const question = { topic: 'reboot', servers: serversForReplyLink, job: CAMPAIGN_JOB } as const;
  const mail = await withLinks(ctx, scope, { to, question }, (links) =>
    ctx.letter('restart-notice', { servers }, links),
  );
  const key = postNotice(scope, firstId, { to: [to], ...mail });
  for (const restart of restarts) {
    recordNotice(ctx, scope, restart, key);
    scope.table(OPEN_RESTARTS).set(restart.id, { hypervisor: restart.hypervisor, at: iso(restart.from) });
  }
}

function declinedException(reply: OwnerReply | undefined, now: Date) {
  if (reply?.time === undefined || reply.decision?.verdict !== 'declined') return null;
  return asksForException(reply, now.getTime()) ? { until: reply.time, why: reply.decision.why } : null;
}

function recordNotice(
  { runId }: Campaign,
  { table, now }: StepScope,
  { id, owner, hypervisor, from, until }: Restart,
  receipt: string,
): void {
  const restart = { hypervisor, from: iso(from), until: iso(until), receipt };
  table(OWNER_NOTICES).set(id, {
    email: owner ?? null,
    by: null,
    at: now().toISOString(),
    run: runId,
    restart,
  });
}

/** Deletes the notices about servers that no longer exist, and the receipts to which no notice refers. */
async function forgetOldNotices({ cloud }: Campaign, { table }: StepScope): Promise<void> {
  const existing = new Set((await cloud.trackedServers()).map(({ id }) => id));
  const receipts = new Set<string>();
  for (const [id, notice] of await table(OWNER_NOTICES).all()) {
    if (existing.has(id)) receipts.add(receiptKey(notice) ?? NO_RECEIPT);
    else table(OWNER_NOTICES).delete(id);
  }
  for (const key of (await table(NOTICE_RECEIPTS).all()).keys())
    if (!receipts.has(key)) table(NOTICE_RECEIPTS).delete(key);
}

function iso(ms: number): string {
  return new Date(ms).toISOString();
}
