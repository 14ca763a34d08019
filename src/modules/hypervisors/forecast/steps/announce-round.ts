/**
 * A round is the series of nightly runs that reboots all hypervisors that need it. Customers hear of it before it
 * begins and at its end, in the first paragraph of that night's mail. It is stored, so that the runs in between say nothing.
 */

import { formatDay, formatInstant } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { isAddress } from '../../../openstack/fleet/owners.ts';
import {
  type Customers,
  closingMail,
  describeWindow,
  plainMail,
} from '../../../openstack/owners/customer-mails.ts';
import type { PlainMail } from '../../../openstack/owners/service-notice.ts';
import {
  findCustomers,
  type Notice,
  promiseClosingMail,
  withdrawClosingMail,
} from '../../../openstack/owners/steps/notify-customers.ts';
import type { CampaignResult } from '../../campaign/night-tally.ts';
import { findNightOutcomes } from '../../campaign/steps/mail-owners.ts';
import type { CampaignPlan } from '../../campaign/steps/plan-campaign.ts';
import type { RoundNews } from '../../drain/owners/list-mail.ts';
import { writeToOwners } from '../../drain/owners/steps/write-to-owners.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { Verdict } from '../../names/verdict.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import type { OpenRound } from '../../reboot/steps/notify-of-plan.ts';
import {
  ANNOUNCED_ROUNDS,
  type AnnouncedRound,
  findRoundStart,
  RECURRING_ROUNDS_KEY,
  readOpenRound,
} from '../../tables/announced-rounds.ts';
import { makeForecast } from './make-forecast.ts';

const MAIL_STEP = { effect: 'idempotent', added: true } as const;

export function previewRound(ctx: Campaign): void {
  if (chooseCustomers(ctx) === undefined) return;
  const why = `a new round is announced first, and its reboots begin ${ctx.options.noticeHours} h later`;
  ctx.note({ subject: 'customers', verdict: 'waits', why });
}

/** Returns undefined if this run has nothing to announce. */
export function roundOpener(ctx: Campaign, plan: CampaignPlan): OpenRound | undefined {
  const customers = chooseCustomers(ctx);
  const hasWork = (hasReboots(plan) || plan.waits.length > 0) && plan.stopped === null;
  return customers && hasWork ? (scope) => openRound(ctx, scope, plan, customers) : undefined;
}

/** Restarts count from the night of their notices, so that the two notice periods run side by side. */
function hasReboots({ order, announcements = [] }: CampaignPlan): boolean {
  return order.length + announcements.length > 0;
}

/** A round that outlasts its dates is announced again, without another wait. */
async function openRound(
  ctx: Campaign,
  scope: StepScope,
  plan: CampaignPlan,
  customers: Customers,
): ReturnType<OpenRound> {
  const now = scope.now().getTime();
  const currentRound = await readOpenRound(scope);
  if (currentRound !== undefined && now < currentRound.until + DAY_MS)
    return { from: currentRound.from, news: [] };
  const from = findRoundStart(currentRound, now, ctx.options.noticeHours);
  const { needs, obstructed } = plan;
  const forecast = await makeForecast(ctx, scope, { site: ctx, needs, obstructed, roundStart: from });
  const finishAt = forecast.latestFinishAt ?? forecast.finishAt;
  // A hypervisor that only waits for its owners affects nobody else.
  if (finishAt === null && !hasReboots(plan)) return { from: now, news: [] };

  const isExtended = from === currentRound?.from;
  const { addresses: allCustomers } = await findCustomers(ctx, scope, customers);
  const recipients = areRoundsRecurring(ctx) ? customers.to : allCustomers;
  // The same mail may announce a restart, which the round must not end before.
  const restarts = (plan.announcements ?? []).map((restart) => restart.from);
  const round: AnnouncedRound = {
    from,
    until: Math.max(finishAt === null ? Math.max(now, from) : Date.parse(finishAt), ...restarts),
    addresses: [...new Set([...recipients, ...(currentRound?.addresses.filter(isAddress) ?? [])])],
    hosts: ctx.options.hosts,
  };
  const rounds = scope.table(ANNOUNCED_ROUNDS);
  rounds.set(CAMPAIGN_JOB, round);
  const announce = (addresses: readonly string[], lastSentence: string): RoundNews => ({
    ...describeRound(ctx, round, { isExtended, lastSentence }),
    addresses,
    message: customers.message,
  });
  const news = [announce(round.addresses, 'We will write again when the work has ended.')];
  if (!areRoundsRecurring(ctx)) return { from, news };

  const alreadyInformed = new Set((await rounds.get(RECURRING_ROUNDS_KEY))?.addresses);
  const others = allCustomers.filter((address) => !round.addresses.includes(address));
  rounds.set(RECURRING_ROUNDS_KEY, { ...round, addresses: others });
  const newcomers = others.filter((address) => !alreadyInformed.has(address));
  return { from, news: [...news, announce(newcomers, ONLY_ONCE)] };
}

/**
 * Under a standing rule, rounds never cease. Owners who get notices about their own servers then hear of rounds in
 * general only once.
 */
function areRoundsRecurring({ patchWithin, options }: Campaign): boolean {
  return patchWithin !== undefined && options.owners !== undefined && options.by === undefined;
}

const ONLY_ONCE =
  'We do this regularly. From now on, we will write only when there is news about one of your servers.';

/** Returns whether this run may begin. It announces the round if the mails about the plan have not done so. */
export async function beginRound(ctx: Campaign, plan: CampaignPlan): Promise<boolean> {
  const [customers, open] = [chooseCustomers(ctx), roundOpener(ctx, plan)];
  if (customers === undefined || open === undefined) return true;
  const options = { ...MAIL_STEP, disruptive: true };
  const workStartsAt = await ctx.step('announce the round to customers', options, async (scope) => {
    const { from, news } = await open(scope);
    await writeToOwners(ctx, scope, [], news);
    return from;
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

/** Closes the round in the mails about the outcome of the night, or leaves it open for the next run. */
export async function closeRound(ctx: Campaign, plan: CampaignPlan, night: CampaignResult): Promise<void> {
  const customers = chooseCustomers(ctx);
  if (customers === undefined) return;
  const closeOrLeaveOpen = async (scope: StepScope): Promise<void> => {
    const round = await readOpenRound(scope);
    if (round === undefined || !coversRound(ctx, round)) return;
    const roundState = await judgeRound(ctx, scope, plan, night);
    const notice = toNotice(round, customers);
    withdrawClosingMail(scope, notice);
    if (roundState === 'continues')
      return scope.table(ANNOUNCED_ROUNDS).set(CAMPAIGN_JOB, { ...round, endsWithRun: undefined });
    const start = formatInstant(round.from, ctx.zone ?? 'UTC');
    const mail = roundState === 'complete' ? closingMail('complete', notice.name, start) : ENDED_EARLY;
    const outcomes = await findNightOutcomes(ctx, scope, plan, { isLastNight: true });
    await writeToOwners(ctx, scope, outcomes, [{ ...notice, ...mail }]);
    scope.table(ANNOUNCED_ROUNDS).delete(CAMPAIGN_JOB);
  };
  // If this fails, the prepared mail is sent, or the next scheduled run tries again.
  await tryStep(() => ctx.step('tell customers if the round has ended', MAIL_STEP, closeOrLeaveOpen));
}

/** A run on other hosts than those of the round says nothing about its end. */
function coversRound({ options: { hosts } }: Campaign, round: AnnouncedRound): boolean {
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

function toNotice({ from, addresses }: AnnouncedRound, { message }: Customers): Notice {
  // An address may have been erased since.
  return {
    key: 'round',
    name: 'Cloud maintenance',
    start: new Date(from),
    addresses: addresses.filter(isAddress),
    message,
  };
}

function describeRound(
  { zone = 'UTC', window, options }: Campaign,
  round: AnnouncedRound,
  { isExtended, lastSentence }: { readonly isExtended: boolean; readonly lastSentence: string },
): PlainMail {
  const [firstDay, lastDay] = [round.from, round.until].map((at) => formatDay(new Date(at), zone));
  const subject = isExtended
    ? `Cloud maintenance continues until about ${lastDay}`
    : `Cloud maintenance from ${firstDay}`;
  return plainMail(subject, [
    `From ${firstDay}, we are restarting the hosts of our cloud to install updates. We expect to finish on ${lastDay}.`,
    window && !options.outsideWindow ? describeWindow(window) : undefined,
    [
      'Most servers are live-migrated to other hosts first, which can slow them down and pause them for a few seconds.',
      options.owners && 'If we have to restart a server, we tell its owner beforehand.',
      lastSentence,
    ]
      .filter(Boolean)
      .join(' '),
  ]);
}
