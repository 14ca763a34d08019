/** The option `by` of a campaign: reads that deadline, and stores or withdraws it. */

import { formatInstant, formatList } from '../../../../../common/format.ts';
import { type EpochMs, toIso } from '../../../../../common/time/instant.ts';
import type { Context } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { isDeadlineConfigured } from '../../../options/settings-fingerprints.ts';
import { DEADLINES, isOpenDeadline } from '../../../tables/deadlines.ts';
import { splitHeldHypervisors } from '../../planning/plan-obstacles.ts';
import type { CampaignPlan } from '../../planning/steps/plan-campaign.ts';
import { readDeadline } from './read-deadline.ts';

interface NewDeadline {
  readonly by: string;
  readonly at: EpochMs;
  /** The answers of the hypervisors that it covers. */
  readonly needs: CampaignPlan['needs'];
  /** Every run sees a configured deadline again, and only the first one sets it. */
  readonly isConfigured?: boolean;
}

/** An unusable deadline fails the run if an operator has just given it. One from the configuration is only noted. */
export async function campaignDeadline(ctx: CampaignContext): Promise<EpochMs | undefined> {
  const { by } = ctx.options;
  if (by === undefined) return undefined;
  const read = await tryStep(() => readDeadline(ctx, by));
  if (read.ok) return read.value;
  const label = 'Find the origin of the deadline';
  const mayIgnore = await ctx.step('find the origin of the deadline', { effect: 'read', label }, async () =>
    isDeadlineConfigured(ctx),
  );
  if (!mayIgnore) throw read.error;
  ctx.note({ subject: `deadline ${by}`, verdict: 'ignored', why: read.error.message });
  return undefined;
}

/** A configured duration, such as `8d`, counts from the first run that finds work. */
export async function setCampaignDeadline(
  ctx: CampaignContext,
  plan: CampaignPlan,
  at: EpochMs,
): Promise<void> {
  const { by = '' } = ctx.options;
  const isConfigured = isDeadlineConfigured(ctx);
  if (!isConfigured || hasHypervisorsToReboot(plan))
    await setDeadline(ctx, { by, at, needs: plan.needs, isConfigured });
}

/** If the same time is a deadline already, these hypervisors are added to it. */
export async function setDeadline(
  ctx: Context<unknown>,
  { by, at, needs, isConfigured }: NewDeadline,
): Promise<void> {
  const options = { effect: 'idempotent', label: 'Record the deadline' } as const;
  const isSet = await ctx.step('record the deadline', options, async (scope) => {
    const now = scope.now().getTime();
    const known = await scope.table(DEADLINES).all();
    const open = [...known.values()].filter((row) => isOpenDeadline(row, now));
    if (isConfigured && (known.has(toIso(at)) || open.some((row) => row.by === by))) return false;
    const { since = now, hosts = [], due = [] } = open.find((row) => row.at === at) ?? {};
    const added = Object.keys(needs).filter((name) => !hosts.includes(name));
    scope.table(DEADLINES).set(toIso(at), {
      by,
      at,
      since,
      hosts: [...hosts, ...added],
      due: [...due, ...added.filter((name) => needs[name]?.need !== 'no')],
    });
    return true;
  });
  if (isSet)
    ctx.note({ subject: `deadline ${by}`, verdict: 'watched', why: formatInstant(at, ctx.zone ?? 'UTC') });
}

/** Withdraws every deadline of the option `by`. A dry run only names them. */
export async function withdrawDeadlines(ctx: Context<unknown>): Promise<void> {
  const options = { effect: 'read', label: 'Withdraw the deadlines' } as const;
  const times = await ctx.step('withdraw the deadlines', options, async ({ table, now }) => {
    const open = [...(await table(DEADLINES).all())].filter(([, row]) =>
      isOpenDeadline(row, now().getTime()),
    );
    if (ctx.acting) for (const [key, row] of open) table(DEADLINES).set(key, { ...row, hosts: [], due: [] });
    return open.map(([, { at }]) => at);
  });
  if (times.length === 0) return ctx.report({ headline: 'No deadline of the option by is open.' });
  const dates = formatList(times.map((at) => formatInstant(at, ctx.zone ?? 'UTC')));
  const deadlines = times.length === 1 ? 'deadline' : 'deadlines';
  ctx.report({
    headline: `This run ${ctx.acting ? 'has withdrawn' : 'would withdraw'} the ${deadlines} of ${dates}.`,
  });
}

function hasHypervisorsToReboot(plan: CampaignPlan): boolean {
  const { order: tonight, waits: waitingForServers } = plan;
  const { held: withObstacles } = splitHeldHypervisors(plan);
  return tonight.length + waitingForServers.length + withObstacles.length > 0;
}
