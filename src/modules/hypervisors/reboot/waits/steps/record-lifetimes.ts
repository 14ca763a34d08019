/** Records the lifetimes of servers that cannot be moved, to estimate when a hypervisor will be free. */
import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { Context } from '../../../../../core/context.ts';
import { type Lives, noteLives } from '../../../../openstack/fleet/server-lifetimes.ts';
import { SERVER_LIFETIMES } from '../../../tables/servers.ts';

const KEPT_MS = 400 * DAY_MS;

/** Call it once per run. It writes only changes, and deletes old records. */
export async function recordLifetimes(ctx: Context<unknown>): Promise<void> {
  const label = 'Record the lifetimes of servers';
  await ctx.step('remember lives', { effect: 'idempotent', label }, async ({ table, now }) => {
    const rows = table(SERVER_LIFETIMES);
    const before: Lives = Object.fromEntries(await rows.all());
    const { servers } = await ctx.cloud.trackedFleet();
    // While a cell is down, its servers are invisible but have not ended.
    if (servers.some(({ status }) => status === 'UNKNOWN')) return;
    const pinned = servers.filter((server) => server.pinned !== undefined);
    const after = noteLives(before, pinned, now());
    for (const [id, life] of Object.entries(after)) {
      const isExpired = now().getTime() - life.seenAt > KEPT_MS;
      const hasChanged = before[id]?.seenAt !== life.seenAt || before[id]?.ended !== life.ended;
      if (isExpired) rows.delete(id);
      else if (hasChanged) rows.set(id, life);
    }
  });
}
