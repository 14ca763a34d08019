/** Reads what a lost or killed run has left behind on one hypervisor, and the present state of that hypervisor. */

import { PermanentError } from '../../../../../common/errors.ts';
import { rootJobOf } from '../../../../../common/run-names.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { ORPHANS } from '../../../../../core/engine/runs/orphan.ts';
import { DRAINING_JOBS } from '../../../../openstack/fleet/may-drain.ts';
import { noneWithoutCloud } from '../../../../openstack/fleet/no-cloud.ts';
import { findService } from '../../../machine/compute-service/steps/find-service.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import type { MovedServer } from '../../../names/moved-server.ts';
import { Verdict } from '../../../names/verdict.ts';
import { configuredRules, type HypervisorRules, parseStoredRules } from '../../../options/site-rules.ts';
import { describeDisabled, isDisabledBy, isLeftByDrain } from '../../../tables/disable-reason.ts';
import { type Erasure } from '../../../tables/erasures.ts';
import { listOrphanedChanges, type OrphanedChange } from '../../../tables/hand-back.ts';
import { holdSource, isStillHeld } from '../../../tables/read-holds.ts';
import { isErasureCancelled, REBOOTS } from '../../../tables/reboots.ts';
import { currentRepairCheck, REPAIR_CHECKS } from '../../../tables/repair-checks.ts';
import { isLeftOffBy, SERVER_MOVES } from '../../../tables/servers.ts';
import { readErasure } from '../../../tables/steps/read-erasure.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';
import type { FailedWork } from '../../repair/failed-work.ts';

export interface OrphanedHost {
  /** The changes that the lost run has not undone. */
  readonly orphans: readonly OrphanedChange[];
  /** The configured options of campaigns, which say how a host is checked. */
  readonly rules: HypervisorRules;
  readonly state: { readonly kind: 'only-roles-prepared' | 'removed-from-nova' } | DrainedState;
}

export interface DrainedState {
  readonly kind: 'drained';
  /** Absent if somebody has enabled the hypervisor. */
  readonly disableReason: string | undefined;
  readonly serviceId: string;
  readonly agents: readonly string[];
  /** Servers that the lost run may still be migrating. */
  readonly moving: readonly MovedServer[];
  readonly failure: RecordedFailure | undefined;
  readonly erasure: Erasure | undefined;
}

/** A failed reboot or drain that its own run can no longer end. */
type RecordedFailure = {
  readonly run: string;
  readonly work: FailedWork | undefined;
  /** The servers that it has left off, unless they are among the orphans. */
  readonly stopped: readonly MovedServer[];
};

/** An `OrphanedHost` as journals store it. `orphans` and `rules` are JSON. */
type StoredHost = {
  readonly orphans: string;
  readonly rules: string;
  readonly reason: string | null;
  readonly serviceId: string | null;
  readonly agents: readonly string[];
  readonly moving: readonly MovedServer[];
  readonly isRemoved?: boolean;
  readonly failure?: RecordedFailure | undefined;
  readonly erasure?: Erasure | undefined;
};

export async function readOrphanedHost(ctx: Context<unknown>, name: string): Promise<OrphanedHost> {
  const { orphans, rules, reason, serviceId, agents, moving, isRemoved, failure, erasure } = await readInStep(
    ctx,
    name,
  );
  return {
    orphans: JSON.parse(orphans) as OrphanedChange[],
    rules: parseStoredRules(rules),
    state:
      serviceId === null
        ? { kind: isRemoved ? 'removed-from-nova' : 'only-roles-prepared' }
        : {
            kind: 'drained',
            disableReason: reason ?? undefined,
            serviceId,
            agents,
            moving,
            failure,
            erasure,
          },
  };
}

function readInStep(ctx: Context<unknown>, name: string): Promise<StoredHost> {
  return ctx.step<StoredHost>('find the orphans', { effect: 'read' }, async (scope) => {
    const { table } = scope;
    const rows = await table(ORPHANS).all();
    const orphans = listOrphanedChanges(rows.values()).filter(({ hypervisor }) => hypervisor === name);
    const erasure = await readLeftErasure(scope, name, orphans);
    const failure = await readFailure(ctx, table, name, { orphans, erasure });
    if (orphans.length === 0 && failure === undefined && erasure === undefined)
      throw new PermanentError(
        `no lost or killed run has left changes on ${name}. To list the orphaned hypervisors, run: nightshift orphan list`,
      );
    const rules = JSON.stringify(configuredRules(ctx));
    const isUndrained =
      failure === undefined && erasure === undefined && (await wasNeverDrained(ctx, name, orphans));
    const service = isUndrained ? undefined : await findService(ctx.cloud, name);
    if (service === undefined)
      return {
        orphans: JSON.stringify(orphans),
        rules,
        reason: null,
        serviceId: null,
        agents: [],
        moving: [],
        isRemoved: !isUndrained,
      };
    const { id: serviceId, disabled } = service;
    // Whoever has it now may be about to switch it off, so no server is started and no precaution is undone.
    const isOurs =
      [...orphans, ...(erasure ? [erasure] : [])].some(({ run }) => isDisabledBy(run, disabled)) ||
      (failure !== undefined &&
        (failure.work?.expected.system ? isDisabledBy : isLeftByDrain)(failure.run, disabled));
    if (disabled !== undefined && !isOurs)
      throw new PermanentError(`nothing was changed, because ${name} is now ${describeDisabled(disabled)}`);
    const { servers } = await ctx.cloud.occupancy(name);
    return {
      orphans: JSON.stringify(await Promise.all(orphans.map((orphan) => withActionBeforeStop(ctx, orphan)))),
      rules,
      reason: disabled ?? null,
      serviceId,
      failure,
      erasure,
      // Which agents were alive before is not known any more, so all of them must be.
      agents: (await ctx.cloud.agents(name)).map(({ binary }) => binary),
      moving: servers
        .filter(({ task }) => task === 'migrating')
        .map((server) => ({ id: server.id, name: server.name, by: 'live', action: null })),
    };
  });
}

/** Undefined while its run or its maintenance looks after the host. */
async function readLeftErasure(
  scope: StepScope,
  name: string,
  orphans: readonly OrphanedChange[],
): Promise<Erasure | undefined> {
  const erasure = await readErasure(scope, name);
  if (erasure === undefined || orphans.some(({ run }) => run === erasure.run)) return erasure;
  const isHeld =
    (await scope.isKnownRun(erasure.run)) && (await isStillHeld(holdSource(scope), name, erasure.run));
  return isHeld ? undefined : erasure;
}

/**
 * The daemon names the failed run in its trigger, once a person has enabled a hypervisor whose run cannot be resumed, or
 * has repaired the servers that a drain has harmed. A person may start the return after a cancelled reinstallation.
 */
async function readFailure(
  ctx: Context<unknown>,
  table: StepScope['table'],
  name: string,
  {
    orphans,
    erasure,
  }: { readonly orphans: readonly OrphanedChange[]; readonly erasure: Erasure | undefined },
): Promise<RecordedFailure | undefined> {
  const record = await table(REBOOTS).get(name);
  const failed = record?.verdict === Verdict.failed ? record : undefined;
  const run = failed?.run ?? (ctx.trigger.kind === 'run' ? ctx.trigger.by : undefined);
  if (run === undefined) return undefined;
  // Any job can start this one, so without a record only a drain that has harmed a server here counts.
  const losses = [...(await table(LOST_SERVERS).all()).values()];
  if (failed === undefined && !losses.some((loss) => loss.run === run && loss.hypervisor === name))
    return undefined;
  const isErased = isErasureCancelled(failed) || erasure?.run === run;
  if (!isErased && ctx.trigger.by !== run && orphans.every((orphan) => orphan.run !== run)) return undefined;
  const stopped: MovedServer[] = [];
  for (const [id, moves] of await table(SERVER_MOVES).all()) {
    const stop = moves.at(-1);
    const isOrphan = orphans.some(({ hold }) => hold.kind === 'stopped server' && hold.id === id);
    if (stop?.from === name && isLeftOffBy(run, moves) && !isOrphan)
      stopped.push({ id, name: stop.name, by: 'stop', action: await findActionBeforeStop(ctx, id) });
  }
  const check = failed && currentRepairCheck(failed, await table(REPAIR_CHECKS).get(name));
  return { run, stopped, work: check?.work as FailedWork | undefined };
}

/** `roll-services` only prepares roles, and only on machines that Nova does not know or an operator has disabled. */
async function wasNeverDrained(
  { cloud }: Context<unknown>,
  name: string,
  orphans: readonly OrphanedChange[],
): Promise<boolean> {
  if (orphans.some(({ hold: change }) => change.kind !== 'role')) return false;
  if (orphans.every(({ run }) => rootJobOf(run) === ROLL_SERVICES_JOB)) return true;
  if (orphans.some(({ run }) => DRAINING_JOBS.includes(rootJobOf(run)))) return false;
  return (await cloud.hypervisors().catch(noneWithoutCloud)).every((hypervisor) => hypervisor.name !== name);
}

/**
 * A stopped server is started only if nobody else has acted on it since, which needs the id of its last action before
 * the stop. If the file lacks that id, it is taken from Nova, where only the newest action can be our stop.
 */
async function withActionBeforeStop(ctx: Context<unknown>, orphan: OrphanedChange): Promise<OrphanedChange> {
  const { hold: change } = orphan;
  if (change.kind !== 'stopped server' || change.action !== undefined) return orphan;
  return { ...orphan, hold: { ...change, action: await findActionBeforeStop(ctx, change.id) } };
}

async function findActionBeforeStop({ cloud }: Context<unknown>, id: string): Promise<string | null> {
  if ((await cloud.server(id)) === undefined) return null;
  const [newest, before] = await cloud.actions(id);
  return (newest?.ours && newest.action === 'stop' ? before : newest)?.id ?? null;
}
