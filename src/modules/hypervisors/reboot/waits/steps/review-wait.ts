/** Brings a wait up to date: records what has become of its servers, and sends the questions and reminders that are due. */

import { toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Note } from '../../../../../core/engine/job.ts';
import { OWNER_QUESTIONS } from '../../../../openstack/owners/tables.ts';
import { type Reason, type StoredReason, storeReason } from '../../../names/reason.ts';
import { withWhy } from '../../../obstacles/describe-reason.ts';
import { OWNER_REFUSALS } from '../../../tables/owner-notices.ts';
import { PLAN_OBSTACLES } from '../../../tables/plan-obstacles.ts';
import { WAITING_HYPERVISORS, type WaitingHypervisor } from '../../../tables/waiting-hypervisors.ts';
import { toWait, type Wait } from '../wait-terms.ts';
import { inspectWait } from './inspect-wait.ts';
import { type AwaitedServer, listConsents } from './read-consent-statuses.ts';
import { reportWait } from './report-consents.ts';
import { requestConsent } from './request-consent.ts';

export type ReviewedWait = {
  readonly row: WaitingHypervisor;
  readonly end?: StoredReason | undefined;
  readonly isReady?: boolean | undefined;
  readonly isMailDue?: boolean | undefined;
  /** The boot that still needs a reboot, and its next kernel. */
  readonly boot?: { readonly bootId: string; readonly next: string } | undefined;
};

/** Returns null if the hypervisor is not waiting. It never ends the wait. */
export async function reviewWait(
  ctx: Context<unknown>,
  name: string,
  { asksHost }: { readonly asksHost: boolean },
): Promise<ReviewedWait | null> {
  const options = { effect: 'idempotent', label: `Check the servers that ${name} is waiting for` } as const;
  // Notes are made outside the step, so that a replay restores them.
  const check = async (key: string, withHost: boolean) => {
    const { result, notes } = await ctx.step(key, options, async (scope) => {
      const made: Note[] = [];
      const noting = { ...ctx, note: (note: Note) => void made.push(note) };
      return { result: await record(noting, scope, name, withHost), notes: made };
    });
    for (const note of notes) ctx.note(note);
    return result;
  };
  const reviewed = await check(`check the wait of ${name}`, asksHost);
  if (!reviewed?.isMailDue) return reviewed;
  await requestConsent(ctx, toWait(ctx, name, reviewed.row));
  return check(`check the wait of ${name} after its mails`, false);
}

async function record(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
  asksHost: boolean,
): Promise<ReviewedWait | null> {
  const row = await scope.table(WAITING_HYPERVISORS).get(name);
  if (row === undefined) return null;
  const wait = toWait(ctx, name, row);
  const { end, need, servers, isReady, isMailDue, seen } = await inspectWait(wait, scope, { asksHost });
  if (servers !== undefined) {
    const agreed = listConsents(servers, wait.asking?.noticeHours ?? 0);
    const readySince = isReady ? (row.readySince ?? scope.now().getTime()) : undefined;
    // A run may take the hypervisor for its reboot meanwhile.
    await scope
      .table(WAITING_HYPERVISORS)
      .update(name, (current) =>
        current?.run === row.run ? { ...current, agreed, readySince, seen } : current,
      );
    await dropEndedServers(wait, scope, servers);
    if (end === undefined && servers.length > 0) await reportWait(ctx, scope, wait, servers);
    rememberRefusals(ctx, scope, servers);
  }
  const boot = need?.need === 'yes' ? { bootId: need.bootId, next: need.next } : undefined;
  return { row, end: end && storeReason(end), isReady, isMailDue, boot };
}

/** Keeps the obstacles of the hypervisor up to date between two campaigns. */
async function dropEndedServers(
  { name, site: { zone = 'UTC' } }: Wait,
  { table }: StepScope,
  remaining: readonly AwaitedServer[],
): Promise<void> {
  const row = await table(PLAN_OBSTACLES).get(name);
  const listed =
    row?.reasons.flatMap((reason) => (reason.code === 'servers-block' ? reason.facts.servers : [])) ?? [];
  const servers = listed.filter(({ id }) => remaining.some(({ server }) => server.id === id));
  if (row === undefined || servers.length === listed.length) return;
  const reason: Reason = { code: 'servers-block', facts: { servers } };
  const otherReasons = row.reasons.filter(({ code }) => code !== 'servers-block');
  const reasons = servers.length === 0 ? otherReasons : [reason, ...otherReasons];
  if (reasons.length === 0) table(PLAN_OBSTACLES).delete(name);
  else table(PLAN_OBSTACLES).set(name, { ...row, ...withWhy(reasons, zone) });
}

/** A refusal outlasts its wait, so that no later one asks again. */
function rememberRefusals(
  ctx: Context<unknown>,
  { table, now }: StepScope,
  servers: readonly AwaitedServer[],
): void {
  for (const { server, consent, answer } of servers) {
    if (consent.kind !== 'refused' || consent.isStored) continue;
    const [{ why }, until] = [consent, answer?.kind === 'no' ? answer.until : undefined];
    table(OWNER_REFUSALS).set(server.id, { why, at: now().getTime(), until });
    table(OWNER_QUESTIONS).delete(server.id);
    ctx.note({ subject: `server ${server.name}`, verdict: 'refused', why, until: toIso(until) });
  }
}
