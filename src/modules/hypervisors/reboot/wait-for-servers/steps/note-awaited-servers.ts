/** Notes what a hypervisor is waiting for, server by server, for `nightshift why`. */

import { messageOf } from '../../../../../common/errors.ts';
import { toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { expectedLifetimeOf } from '../../../../openstack/fleet/server-lifetimes.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import type { TrackedNotice } from '../../../notices/notice-delivery.ts';
import { SERVER_LIFETIMES } from '../../../tables/servers.ts';
import { describeWait, type WaitNoteRow } from '../wait-report.ts';

/** A server that is waited for. */
export interface WaitNoteEntry extends Pick<WaitNoteRow, 'agreed' | 'whyNoticeIsDelayed'> {
  readonly server: Server;
  readonly why: string;
  readonly notice?: TrackedNotice | undefined;
  /** The owner's answer; absent if owners are not asked. */
  readonly answer?: string;
  readonly needsAnswer?: boolean;
}

export interface WaitPeriod {
  readonly since: Date;
  readonly until: Date;
}

/** Call it from a check that continues the wait, inside `ignoringFailure` so that a failure does not end that wait. */
export async function noteAwaitedServers(
  ctx: Context<unknown>,
  scope: StepScope,
  {
    name,
    servers,
    since,
    until,
  }: WaitPeriod & { readonly name: string; readonly servers: readonly WaitNoteEntry[] },
): Promise<void> {
  const lifetimes = Object.fromEntries(await scope.table(SERVER_LIFETIMES).all());
  const { disabled } = await ctx.cloud.service(name);
  const projects = await ctx.cloud.projectNames(servers.map(({ server }) => server.projectId));
  const unnotified = servers.filter(({ notice }) => notice === undefined).map(({ server }) => server);
  const owners = unnotified.length === 0 ? {} : await responsibleOwners(ctx, scope, unnotified);
  const rows = servers.map(
    ({ server, why, notice, answer, needsAnswer = false, agreed, whyNoticeIsDelayed }) => ({
      server,
      why,
      project: projects[server.projectId],
      owner: notice === undefined ? owners[server.id]?.email : (notice.email ?? undefined),
      notifiedAt: notice?.delivery.kind === 'delivered' ? toIso(notice.delivery.at) : undefined,
      lifetime: expectedLifetimeOf(lifetimes, server),
      answer,
      needsAnswer,
      agreed,
      whyNoticeIsDelayed,
    }),
  );
  const period = { since: since.getTime(), until: until.getTime() };
  const description = describeWait({ run: ctx.runId, servers: rows, disabled, ...period });
  ctx.note({ subject: `hypervisor ${name}`, verdict: 'waits', ...description });
}

/** Logs a failure of `writeNote` instead of throwing, so that it does not end the wait. */
export async function ignoringFailure(scope: StepScope, writeNote: () => Promise<void>): Promise<void> {
  try {
    await writeNote();
  } catch (error) {
    scope.signal.throwIfAborted();
    scope.log.warn('could not record what the hypervisor is waiting for', { why: messageOf(error) });
  }
}
