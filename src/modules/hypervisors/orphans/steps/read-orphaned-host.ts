/** Reads what a lost or killed run has left behind on one hypervisor, and the present state of that hypervisor. */

import { PermanentError } from '../../../../common/errors.ts';
import { rootJobOf } from '../../../../common/run-names.ts';
import type { Context } from '../../../../core/context.ts';
import { ORPHANS } from '../../../../core/engine/runs/orphan.ts';
import { noneWithoutCloud } from '../../../openstack/fleet/no-cloud.ts';
import { describeDisabled, runIdInReason } from '../../compute-service/disable-reason.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import type { MovedServer } from '../../names/moved-server.ts';
import { configuredRules } from '../../options/site-rules.ts';
import { listOrphanedChanges, type OrphanedChange } from '../../tables/hand-back.ts';

export type OrphanedHost = {
  /** As JSON: the orphans, and the configured options of campaigns, which say how a host is checked. */
  readonly orphans: string;
  readonly rules: string;
  /** The disable reason in Nova. It is null if somebody has enabled the hypervisor. */
  readonly reason: string | null;
  /** Null for a controller, of which only roles were prepared. */
  readonly serviceId: string | null;
  readonly agents: readonly string[];
  /** Servers that the lost run may still be migrating. */
  readonly moving: readonly MovedServer[];
};

export function readOrphanedHost(ctx: Context<unknown>, name: string): Promise<OrphanedHost> {
  return ctx.step<OrphanedHost>('find the orphans', { effect: 'read' }, async ({ table }) => {
    const rows = await table(ORPHANS).all();
    const orphans = listOrphanedChanges(rows.values()).filter(({ hypervisor }) => hypervisor === name);
    if (orphans.length === 0)
      throw new PermanentError(
        `no lost or killed run has left changes on ${name}. To list the orphaned hypervisors, run: nightshift orphan list`,
      );
    const rules = JSON.stringify(configuredRules(ctx));
    if (await wasNeverDrained(ctx, name, orphans))
      return {
        orphans: JSON.stringify(orphans),
        rules,
        reason: null,
        serviceId: null,
        agents: [],
        moving: [],
      };
    const { id: serviceId, disabled } = await ctx.cloud.service(name);
    // Whoever has it now may be about to switch it off, so no server is started and no hold is ended.
    if (disabled !== undefined && orphans.every(({ run }) => run !== runIdInReason(disabled)))
      throw new PermanentError(`nothing was changed, because ${name} is now ${describeDisabled(disabled)}`);
    const { servers } = await ctx.cloud.occupancy(name);
    return {
      orphans: JSON.stringify(await Promise.all(orphans.map((orphan) => withActionBeforeStop(ctx, orphan)))),
      rules,
      reason: disabled ?? null,
      serviceId,
      // Which agents were alive before is not known any more, so all of them must be.
      agents: (await ctx.cloud.agents(name)).map(({ binary }) => binary),
      moving: servers
        .filter(({ task }) => task === 'migrating')
        .map((server) => ({ id: server.id, name: server.name, by: 'live', action: null })),
    };
  });
}

/** `roll-services` only prepares roles, and only on machines that Nova does not know or an operator has disabled. */
async function wasNeverDrained(
  { cloud }: Context<unknown>,
  name: string,
  orphans: readonly OrphanedChange[],
): Promise<boolean> {
  if (orphans.some(({ hold }) => hold.kind !== 'role')) return false;
  if (orphans.every(({ run }) => rootJobOf(run) === ROLL_SERVICES_JOB)) return true;
  return (await cloud.hypervisors().catch(noneWithoutCloud)).every((hypervisor) => hypervisor.name !== name);
}

/**
 * A stopped server is started only if nobody else has acted on it since, which needs the id of its last action before
 * the stop. If the file lacks that id, it is taken from Nova, where only the newest action can be our stop.
 */
async function withActionBeforeStop(
  { cloud }: Context<unknown>,
  orphan: OrphanedChange,
): Promise<OrphanedChange> {
  const { hold } = orphan;
  if (hold.kind !== 'stopped server' || hold.action !== undefined) return orphan;
  if ((await cloud.server(hold.id)) === undefined) return orphan;
  const [newest, before] = await cloud.actions(hold.id);
  const action = newest?.ours && newest.action === 'stop' ? before : newest;
  return { ...orphan, hold: { ...hold, action: action?.id ?? null } };
}
