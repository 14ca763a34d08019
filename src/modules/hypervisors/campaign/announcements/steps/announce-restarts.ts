/** As a last resort, servers that cannot leave are restarted. This file finds the notices that are due. */

import { HOUR_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { asksForException, type OwnerReply } from '../../../../openstack/owners/replies.ts';
import { type EntryToMail, listServer, toReader } from '../../../notices/mails/steps/entry-to-mail.ts';
import { isToBeWrittenAgain } from '../../../notices/notice-delivery.ts';
import { restartStatus } from '../../../notices/restart-dates/restart-notices.ts';
import { readRestartFacts } from '../../../notices/restart-dates/steps/read-restarts.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { ownerRulesOf } from '../../../options/owner-options.ts';
import { SAME_RUN_MS } from '../../../options/timetable.ts';
import { whyAllStopped } from '../../../planner/exclusions.ts';
import { averagePace } from '../../../planner/prediction.ts';
import type { Announcement } from '../../../planner/reboot-plan.ts';
import { NOTICE_RECEIPTS, OWNER_NOTICES } from '../../../tables/owner-notices.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { planWithDates } from '../../planning/steps/plan-with-dates.ts';
import { type PlannerInputSubject, readPlannerInput } from '../../planning/steps/read-planner-input.ts';

/** The hypervisors that still need a reboot. */
type Pending = Pick<PlannerInputSubject, 'needs' | 'deadline'> & { readonly isBeforeWork?: boolean };

type MadePlan = { readonly madeAt: string; readonly announcements?: readonly Announcement[] | undefined };

type Restart = Announcement & {
  readonly server: Server;
  readonly owner?: string;
  readonly reply?: OwnerReply;
  /** The same owner has had a notice for this restart before. */
  readonly isRenewed: boolean;
  readonly isContact: boolean | undefined;
};

/**
 * The plan is made again if it has chosen a server that must not be restarted. After this many plans, the rest is left
 * to the next night.
 */
const MAX_PLANS = 4;
/** A plan that is older, as after a freeze, is made again before owners get its dates. */
const FRESH_MS = 2 * MINUTE_MS;
/** A server is down for the boot of its hypervisor, and for its own shutdown and start. */
const STOP_AND_START_SECONDS = 120;
const MIB_PER_GIB = 1024;
const ROUNDED_TO_MINUTES = 5;
/** Whether a restart is prohibited does not depend on the notice period. */
const ANY_NOTICE_HOURS = 0;

/**
 * Sleeps for the last minutes of any notice period that is about to end. Call it before planning. A notice that one
 * campaign has sent for whole days ends just after a later campaign has started. Without the sleep, that campaign would
 * find the restart not due yet, and give the announced night to other hypervisors.
 */
export async function awaitImminentRestarts(ctx: CampaignContext): Promise<void> {
  const owners = ownerRulesOf(ctx.options);
  if (!ctx.acting || owners?.otherwise !== 'restart') return;
  const waitMs = await ctx.step(
    'find notices that are about to end',
    { effect: 'read', label: 'Find notices that are about to end' },
    async ({ table, now }) => {
      const keys = new Set(
        [...(await table(OWNER_NOTICES).all()).values()].map(({ restart }) => restart?.receipt),
      );
      const receipts = [...(await table(NOTICE_RECEIPTS).all())].flatMap(([key, receipt]) =>
        keys.has(key) ? [receipt] : [],
      );
      const remaining = receipts.map(
        (receipt) => receipt.at + owners.noticeHours * HOUR_MS - now().getTime(),
      );
      return Math.max(0, ...remaining.filter((ms) => ms < SAME_RUN_MS));
    },
  );
  if (waitMs > 0) await ctx.sleep('end of the notice period', waitMs, 'Wait for the notice period to end');
}

/** `plan` is used if the run has only just made it. For use inside a step. */
export async function findRestarts(
  ctx: CampaignContext,
  scope: StepScope,
  pending: Pending,
  plan?: MadePlan,
): Promise<EntryToMail[]> {
  const isFresh = plan !== undefined && scope.now().getTime() - Date.parse(plan.madeAt) < FRESH_MS;
  const restarts = await chooseRestarts(ctx, scope, pending, isFresh ? plan : undefined);
  const { bootSeconds } = averagePace(Object.fromEntries(await scope.table(REBOOTS).all()), 0);
  // A cold migration copies the server's disks. If Nova refuses it, the server waits for the boot like any other.
  const minutesFor = ({ size }: Server, olderCpu: boolean | undefined): number => {
    const copySeconds = olderCpu ? (size.diskGb * MIB_PER_GIB) / ctx.options.mbPerSecond : 0;
    const seconds = Math.max(bootSeconds, copySeconds) + STOP_AND_START_SECONDS;
    return ROUNDED_TO_MINUTES * Math.ceil(seconds / 60 / ROUNDED_TO_MINUTES);
  };
  return restarts.map(
    ({
      server,
      hypervisor,
      owner = '',
      cause,
      from,
      until,
      lastChoice,
      isContact,
      reply,
      isRenewed,
      isLate,
      olderCpu,
    }) => ({
      entry: {
        kind: 'restart',
        server: listServer(server),
        cause,
        from,
        until,
        lastChoice: lastChoice > from ? lastChoice : undefined,
        minutes: minutesFor(server, olderCpu),
        olderCpu,
        isLate,
        isRenewed,
        declined: declinedException(reply, scope.now()),
      },
      owner: toReader(owner, isContact),
      work: { kind: 'reboot', hypervisor },
    }),
  );
}

/**
 * Returns the restarts to announce. Owners and volumes are looked up only for the servers that a plan has chosen. If
 * that shows that a server must not be restarted, the plan is made again.
 */
async function chooseRestarts(
  ctx: CampaignContext,
  scope: StepScope,
  pending: Pending,
  first?: MadePlan,
): Promise<Restart[]> {
  const subject = { site: ctx, ...pending };
  for (let plans = 1; ; plans += 1) {
    const plannerInput = await readPlannerInput(ctx, scope, subject);
    if (whyAllStopped(plannerInput.exclusions) !== undefined) return [];
    const servers = new Map(plannerInput.fleet.servers.map((server) => [server.id, server]));
    const isValid =
      plans === 1 &&
      first?.announcements?.every(({ id, hypervisor }) => servers.get(id)?.hypervisor === hypervisor);
    const { announcements = [] } = isValid
      ? first!
      : await planWithDates(ctx, scope, { ...subject, plannerInput });
    const facts = await readRestartFacts(
      ctx,
      scope,
      announcements.map(({ id }) => servers.get(id)!),
    );
    const restarts = announcements.map((entry): Restart => {
      const { owner, isContact, reply, notice, receipt } = facts.get(entry.id)!;
      const isRenewed = owner !== undefined && notice?.email === owner && !isToBeWrittenAgain(receipt);
      return { ...entry, server: servers.get(entry.id)!, owner, isContact, reply, isRenewed };
    });
    const prohibited = restarts.filter(
      ({ id }) =>
        restartStatus(facts.get(id)!, ANY_NOTICE_HOURS, scope.now().getTime()).kind === 'prohibited',
    );
    for (const restart of prohibited) recordProhibition(ctx, scope, restart);
    if (prohibited.length === 0) return restarts;
    const affectedHypervisors = new Set(prohibited.map(({ hypervisor }) => hypervisor));
    if (plans === MAX_PLANS) return restarts.filter(({ hypervisor }) => !affectedHypervisors.has(hypervisor));
  }
}

function declinedException(reply: OwnerReply | undefined, now: Date) {
  if (reply?.time === undefined || reply.decision?.verdict !== 'declined') return undefined;
  return asksForException(reply, now.getTime()) ? { until: reply.time, why: reply.decision.why } : undefined;
}

/** A notice without an owner makes later plans look the server up, and so learn that it must not be restarted. */
function recordProhibition(
  { runId: run }: CampaignContext,
  { table, now }: StepScope,
  { id, hypervisor, from, until }: Restart,
): void {
  const restart = { hypervisor, from, until, receipt: '' };
  table(OWNER_NOTICES).set(id, { email: null, by: null, at: now().getTime(), run, restart });
}
