/** Keeps the obstacles of a waiting hypervisor up to date between two campaigns. */
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Reason } from '../../../names/reason.ts';
import { withWhy } from '../../../obstacles/describe-reason.ts';
import { PLAN_OBSTACLES } from '../../../tables/plan-obstacles.ts';
import { WAITING_HYPERVISORS, type WaitingHypervisor } from '../../../tables/waiting-hypervisors.ts';

interface WaitProgress {
  readonly name: string;
  /** The servers that can still not leave, whether or not their owners have agreed to a restart. */
  readonly remaining: readonly { readonly id: string }[];
  readonly agreed?: NonNullable<WaitingHypervisor['agreed']>;
}

/** Returns whether anything has changed. The caller must then end its step, because a wait that continues writes nothing. */
export async function recordWaitProgress(
  ctx: Context<unknown>,
  scope: StepScope,
  progress: WaitProgress,
): Promise<boolean> {
  const hasDropped = await dropEndedServers(ctx, scope, progress);
  return (await recordConsents(scope, progress)) || hasDropped;
}

async function dropEndedServers(
  { zone = 'UTC' }: Context<unknown>,
  { table }: StepScope,
  { name, remaining }: WaitProgress,
): Promise<boolean> {
  const row = await table(PLAN_OBSTACLES).get(name);
  const listed =
    row?.reasons.flatMap((reason) => (reason.code === 'servers-block' ? reason.facts.servers : [])) ?? [];
  const servers = listed.filter(({ id }) => remaining.some((server) => server.id === id));
  if (row === undefined || servers.length === listed.length) return false;
  const reason: Reason = { code: 'servers-block', facts: { servers } };
  const otherReasons = row.reasons.filter(({ code }) => code !== 'servers-block');
  const reasons = servers.length === 0 ? otherReasons : [reason, ...otherReasons];
  if (reasons.length === 0) table(PLAN_OBSTACLES).delete(name);
  else table(PLAN_OBSTACLES).set(name, { ...row, ...withWhy(reasons, zone) });
  return true;
}

/** Consents are stored with the wait, because they lapse with it. */
async function recordConsents({ table }: StepScope, { name, agreed = {} }: WaitProgress): Promise<boolean> {
  const wait = await table(WAITING_HYPERVISORS).get(name);
  if (wait === undefined || JSON.stringify(wait.agreed ?? {}) === JSON.stringify(agreed)) return false;
  table(WAITING_HYPERVISORS).set(name, { ...wait, agreed });
  return true;
}
