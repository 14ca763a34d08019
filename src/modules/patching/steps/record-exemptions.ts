/** Gives the exemptions of the policy their rows, and deletes the rows that retention has ended. */
import { isSameValue } from '../../../common/option-layers.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { changesByPolicy, exemptionOf } from '../policy/exempting.ts';
import type { Exemption } from '../policy/exemptions.ts';
import { PolicySchema } from '../policy/policy.ts';
import { EXEMPTIONS } from '../tables.ts';
import type { PatchSettings } from './patch-options.ts';

type Ctx = Context<PatchSettings>;

/** Returns all stored exemptions, with the changes that the calling step will write. */
export async function recordExemptions(ctx: Ctx, { table, now }: StepScope): Promise<Exemption[]> {
  const { exemptions, timezone: zone = ctx.zone ?? 'UTC' } = ctx.options.policy;
  const rows = await table(EXEMPTIONS).all();
  const changes = isTrial(ctx) ? [] : [...changesByPolicy(rows, exemptions, { now: now(), zone })];
  for (const [key, row] of changes) table(EXEMPTIONS).set(key, row);
  return Array.from(new Map([...rows, ...changes]).values(), exemptionOf);
}

/** A dry run by hand that tries other exemptions than the configured ones must not put them in force. */
function isTrial({ acting, trigger, options, optionsOf }: Ctx): boolean {
  if (acting || trigger.kind === 'cron') return false;
  const configured = PolicySchema.parse(optionsOf?.('patch-compliance').policy ?? {});
  return !isSameValue(configured.exemptions, options.policy.exemptions);
}

/** Like closed findings, an exemption is kept for as long as a part of its last month is. */
export function isPastRetention({ until }: Exemption, keepDays: number, now: Date): boolean {
  return until < new Date(now.getTime() - keepDays * DAY_MS).toISOString().slice(0, 7);
}

export async function deleteOldExemptions(
  { options }: Ctx,
  { table, now }: StepScope,
  polledAt: Date,
): Promise<void> {
  const asOf = polledAt < now() ? polledAt : now();
  for (const [key, row] of await table(EXEMPTIONS).all())
    if (isPastRetention(exemptionOf(row), options.keepDays, asOf)) table(EXEMPTIONS).delete(key);
}
