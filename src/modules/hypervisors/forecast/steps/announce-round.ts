/**
 * A round is the series of nightly runs that reboots all hypervisors that need it. Customers get one mail before it and
 * one at its end. The announced round is stored, so that the runs in between send nothing.
 */

import { formatDay, formatInstant } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { isAddress } from '../../../openstack/fleet/owners.ts';
import { type Customers, describeWindow, plainMail } from '../../../openstack/owners/customer-mails.ts';
import type { PlainMail } from '../../../openstack/owners/service-notice.ts';
import {
  findCustomers,
  type Notice,
  promiseClosingMail,
  sendAnnouncement,
  sendClosingMail,
  withdrawClosingMail,
} from '../../../openstack/owners/steps/notify-customers.ts';
import type { CampaignResult } from '../../campaign/night-tally.ts';
import type { CampaignPlan } from '../../campaign/steps/plan-campaign.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { Verdict } from '../../names/verdict.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import {
  ANNOUNCED_ROUNDS,
  findRoundStart,
  type Round,
  readOpenRound,
} from '../../tables/announced-rounds.ts';
import { makeForecast } from './make-forecast.ts';

const MAIL_STEP = { effect: 'idempotent', added: true } as const;

export function previewRound(ctx: Campaign): void {
  if (chooseCustomers(ctx) === undefined) return;
  const why = `a new round is announced first, and its reboots begin ${ctx.options.noticeHours} h later`;
  ctx.note({ subject: 'customers', verdict: 'waits', why });
}

/** Returns whether this run may begin. A round that outlasts its dates is announced again, without another wait. */
export async function announceRound(ctx: Campaign, plan: CampaignPlan): Promise<boolean> {
  const customers = chooseCustomers(ctx);
  const hasWork = plan.order.length + plan.waits.length > 0 && plan.stopped === null;
  if (customers === undefined || !hasWork) return true;
  const options = { ...MAIL_STEP, disruptive: true };
  const workStartsAt = await ctx.step('announce the round to customers', options, async (scope) => {
    const now = scope.now().getTime();
    const openRound = await readOpenRound(scope);
    const isStillAnnounced = openRound !== undefined && now < openRound.until + DAY_MS;
    if (isStillAnnounced) return openRound.from;
    const roundStart = findRoundStart(openRound, now, ctx.options.noticeHours);
    const forecast = await makeForecast(ctx, scope, {
      site: ctx,
      needs: plan.needs,
      obstructed: plan.obstructed,
      roundStart,
    });
    const finishAt = forecast.latestFinishAt ?? forecast.finishAt;
    // A hypervisor that only waits for its owners affects nobody else.
    if (finishAt === null && plan.order.length === 0) return now;
    const round: Round = {
      from: roundStart,
      until: finishAt === null ? Math.max(now, roundStart) : Date.parse(finishAt),
      addresses: (await findCustomers(ctx, scope, customers)).addresses,
      hosts: ctx.options.hosts,
    };
    const isExtended = roundStart === openRound?.from;
    await sendAnnouncement(ctx, scope, toNotice(round, customers), writeAnnouncement(ctx, round, isExtended));
    scope.table(ANNOUNCED_ROUNDS).set(CAMPAIGN_JOB, round);
    return round.from;
  });
  if (ctx.now().getTime() >= workStartsAt) {
    await prepareForAbruptEnd(ctx, customers);
    return true;
  }
  const start = formatInstant(new Date(workStartsAt), ctx.zone ?? 'UTC');
  ctx.report({
    headline: `Nothing was rebooted, because customers were told that the work starts on ${start}. The first run after that time will begin.`,
  });
  return false;
}

/**
 * Prepares a closing mail that is sent if this run is killed or breaks down. A campaign with a schedule needs none,
 * because its next run continues the round.
 */
function prepareForAbruptEnd(ctx: Campaign, customers: Customers): Promise<void> {
  return ctx.step('prepare the closing mail to customers', MAIL_STEP, async (scope) => {
    const round = await readOpenRound(scope);
    if (round === undefined || hasSchedule(ctx) || !coversRound(ctx, round)) return;
    await promiseClosingMail(ctx, scope, toNotice(round, customers), ENDED_EARLY);
    scope.table(ANNOUNCED_ROUNDS).set(CAMPAIGN_JOB, { ...round, endsWithRun: ctx.runId });
  });
}

/** Sends the closing mail, or hands the round on to the next run. */
export async function closeRound(ctx: Campaign, plan: CampaignPlan, night: CampaignResult): Promise<void> {
  const customers = chooseCustomers(ctx);
  if (customers === undefined) return;
  const closeOrHandOn = async (scope: StepScope): Promise<void> => {
    const round = await readOpenRound(scope);
    if (round === undefined || !coversRound(ctx, round)) return;
    const roundState = await judgeRound(ctx, scope, plan, night);
    if (roundState === 'continues') {
      withdrawClosingMail(scope, toNotice(round, customers));
      scope.table(ANNOUNCED_ROUNDS).set(CAMPAIGN_JOB, { ...round, endsWithRun: undefined });
    } else {
      const mail = roundState === 'complete' ? 'complete' : ENDED_EARLY;
      await sendClosingMail(ctx, scope, toNotice(round, customers), mail);
      scope.table(ANNOUNCED_ROUNDS).delete(CAMPAIGN_JOB);
    }
  };
  // If this fails, the prepared mail is sent, or the next scheduled run tries again.
  await tryStep(() => ctx.step('tell customers if the round has ended', MAIL_STEP, closeOrHandOn));
}

/** A run on other hosts than those of the round says nothing about its end. */
function coversRound({ options: { hosts } }: Campaign, round: Round): boolean {
  return hosts.length === 0 || String(hosts) === String(round.hosts);
}

function hasSchedule(ctx: Campaign): boolean {
  return ctx.scheduleOf?.(CAMPAIGN_JOB).startsWithin !== undefined;
}

const ENDED_EARLY = plainMail('Cloud maintenance has ended for now', [
  'We have ended the restarts of our hosts for now, although some hosts are left. We will write again before we continue.',
]);

async function judgeRound(
  ctx: Campaign,
  scope: StepScope,
  plan: CampaignPlan,
  night: CampaignResult,
): Promise<'continues' | 'complete' | 'ends early'> {
  const isBreakerOpen = plan.stopped !== null || night.openBreaker !== undefined;
  if (isBreakerOpen || (night.cancelled && !hasSchedule(ctx))) return 'ends early';
  const { outcomes, obstructed, waitRuns } = night;
  const rebooted = new Set(
    outcomes.flatMap(({ name, verdict }) => (verdict === Verdict.rebooted ? name : [])),
  );
  const needs = Object.fromEntries(Object.entries(plan.needs).filter(([name]) => !rebooted.has(name)));
  const { remaining, finishAt } = await makeForecast(ctx, scope, { site: ctx, needs, obstructed, waitRuns });
  if (remaining === 0) return 'complete';
  return finishAt === null ? 'ends early' : 'continues';
}

/**
 * Returns the customers to notify. There are none if a platform update has started this campaign: it is part of that
 * maintenance, and no later run would do its work after a notice period.
 */
function chooseCustomers({ options, trigger }: Campaign): Customers | undefined {
  return trigger.kind === 'run' ? undefined : options.customers;
}

function toNotice({ from, addresses }: Round, { message }: Customers): Notice {
  // An address may have been erased since.
  return {
    key: 'round',
    name: 'Cloud maintenance',
    start: new Date(from),
    addresses: addresses.filter(isAddress),
    message,
  };
}

function writeAnnouncement(
  { zone = 'UTC', window, options }: Campaign,
  round: Round,
  isExtended: boolean,
): PlainMail {
  const [firstDay, lastDay] = [round.from, round.until].map((at) => formatDay(new Date(at), zone));
  const subject = isExtended
    ? `Cloud maintenance continues until about ${lastDay}`
    : `Cloud maintenance from ${firstDay}`;
  return plainMail(subject, [
    `From ${firstDay}, we are restarting the hosts of our cloud to install updates. We expect to finish on ${lastDay}.`,
    window && !options.outsideWindow ? describeWindow(window) : undefined,
    'Your servers may be live-migrated to other hosts first, which can slow them down and pause them for a few seconds. If we have to restart a server, its owner gets a separate notice. We will write again when the work has ended.',
  ]);
}
