/**
 * Checks a hypervisor whose run was lost or killed, undoes the changes of that run, and enables it. Each such change is
 * an "orphan", and is known from the hand-back file that the run wrote before making it. A freeze does not stop this.
 */

import { PermanentError } from '../../../../common/errors.ts';
import { rootJobOf } from '../../../../common/run-names.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import type { Context } from '../../../../core/context.ts';
import { ORPHANS } from '../../../../core/engine/runs/orphan.ts';
import { whatIsHeld } from '../../../../core/orphans/describe-orphans.ts';
import { noneWithoutCloud } from '../../../openstack/fleet/no-cloud.ts';
import { describeCordon, ownReason, runOf } from '../../compute-service/disable-reason.ts';
import { assertServersUnharmed } from '../../compute-service/steps/assert-unharmed.ts';
import { enableInNova } from '../../compute-service/steps/cordon.ts';
import { startAllAgain } from '../../drain/steps/start-again.ts';
import { ROLL_JOB } from '../../names/jobs.ts';
import type { Moved } from '../../names/moved-server.ts';
import { ReleasedTo } from '../../names/released-to.ts';
import { Verdict } from '../../names/verdict.ts';
import { configuredRules, type HypervisorRules, parseStoredRules } from '../../options/site-rules.ts';
import { askBoot } from '../../probe/steps/ask-host.ts';
import { type ExpectedHost, verifyHost } from '../../reboot/boot-checks/steps/verify-host.ts';
import { undoSiteCommand } from '../../reboot/steps/hold-off-commands.ts';
import { endSilences } from '../../reboot/steps/silences.ts';
import { RoleHolds } from '../../roles/steps/hold-roles.ts';
import { listOrphanedHolds, type OrphanedHold } from '../../tables/hand-back.ts';

type Ctx = Context<HypervisorRules> & { readonly disableReason: string };

type OrphanedHost = {
  /** As JSON: the orphans, and the configured options of campaigns, which say how a host is checked. */
  readonly orphans: string;
  readonly rules: string;
  /** The disable reason in Nova. It is null if somebody has enabled the hypervisor. */
  readonly reason: string | null;
  /** Null for a controller, of which only roles were prepared. */
  readonly serviceId: string | null;
  readonly agents: readonly string[];
  /** Servers that the lost run may still be migrating. */
  readonly moving: readonly Moved[];
};

export async function returnOrphan(jobCtx: Context<unknown>, name: string): Promise<void> {
  if (jobCtx.acting) await jobCtx.lease(`hypervisor ${name}`, 'it is returning the hypervisor to service');
  const { reason, serviceId, agents, moving, ...found } = await findOrphans(jobCtx, name);
  const orphans = JSON.parse(found.orphans) as OrphanedHold[];
  const writtenBy = orphans.map(({ run }) => run);
  // From here on, this run stands in for the lost ones.
  const ctx: Ctx = {
    ...jobCtx,
    options: parseStoredRules(found.rules),
    disableReason: reason ?? ownReason(jobCtx),
    handback: { ...jobCtx.handback, clear: (subject) => jobCtx.handback.clear(subject, { writtenBy }) },
  };
  const items = orphans.map((orphan) => ({ text: whatIsHeld(orphan) }));
  if (!ctx.acting)
    return ctx.report({
      headline: `${name} would be checked and returned to service.`,
      sections: [{ key: 'orphans', title: 'Changes to undo', items }],
    });

  const sections = [{ key: 'orphans', title: 'Changes that were undone', items }];
  const hasOnlyRolesToRestore = serviceId === null;
  if (hasOnlyRolesToRestore) {
    await restoreRoles(ctx, name, orphans);
    await closeOrphans(ctx, orphans);
    return ctx.report({ headline: `The roles of ${name} have recovered.`, sections });
  }

  const { pollMs } = ctx.options;
  await ctx.step('wait for migrations', { effect: 'read', timeoutMs: 3_600_000 }, (scope) =>
    assertServersUnharmed(ctx, { moved: moving, pollMs }, scope),
  );
  const expected = (await expectedByLostRun(ctx, name, orphans)) ?? { serviceId, agents };
  const checks = await verifyHost(ctx, name, expected, { key: `check ${name}` });
  await restoreRoles(ctx, name, orphans);
  for (const orphan of orphans) await undo(ctx, orphan);
  const enabling = await enableInNova(ctx, name, { moved: [], reason: ctx.disableReason, pollMs });
  await closeOrphans(ctx, orphans);
  if (enabling.to !== ReleasedTo.service)
    throw new PermanentError(
      joinClauses(
        `${name} was not enabled, because somebody changed it in Nova during the checks`,
        `It is ${enabling.why}`,
      ),
    );
  const why = `all ${checks.length} checks passed`;
  ctx.note({ subject: `hypervisor ${name}`, verdict: Verdict.returnedToService, why });
  ctx.report({
    headline: `${name} is back in service. ${asSentence(why)}`,
    sections,
  });
}

async function closeOrphans(ctx: Ctx, orphans: readonly OrphanedHold[]): Promise<void> {
  await ctx.step('close the orphans', { effect: 'idempotent' }, async ({ table }) => {
    for (const { id } of orphans) {
      const row = await table(ORPHANS).get(id);
      if (row !== undefined) table(ORPHANS).set(id, { ...row, undone: true });
    }
  });
}

function findOrphans(ctx: Context<unknown>, name: string): Promise<OrphanedHost> {
  return ctx.step<OrphanedHost>('find the orphans', { effect: 'read' }, async ({ table }) => {
    const rows = await table(ORPHANS).all();
    const orphans = listOrphanedHolds(rows.values()).filter(({ hypervisor }) => hypervisor === name);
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
    if (disabled !== undefined && orphans.every(({ run }) => run !== runOf(disabled)))
      throw new PermanentError(`nothing was changed, because ${name} is now ${describeCordon(disabled)}`);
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
  orphans: readonly OrphanedHold[],
): Promise<boolean> {
  if (orphans.some(({ hold }) => hold.kind !== 'role')) return false;
  if (orphans.every(({ run }) => rootJobOf(run) === ROLL_JOB)) return true;
  return (await cloud.hypervisors().catch(noneWithoutCloud)).every((hypervisor) => hypervisor.name !== name);
}

/** Undefined if the run was lost before it could change the host. A reboot that never happened is not waited for. */
async function expectedByLostRun(
  ctx: Ctx,
  name: string,
  orphans: readonly OrphanedHold[],
): Promise<ExpectedHost | undefined> {
  const [recorded] = orphans.flatMap(({ hold }) => (hold.kind === 'disabled' ? [hold.expected] : []));
  const expected = recorded as ExpectedHost | undefined;
  if (expected?.bootId === undefined) return expected;
  const { bootId, next: _, ...withoutReboot } = expected;
  const isSameBoot = await ctx.step(`boot of ${name}`, { effect: 'read' }, async ({ signal }) => {
    const boot = await askBoot(ctx, name, signal);
    return !('away' in boot) && boot.bootId === bootId;
  });
  return isSameBoot ? withoutReboot : expected;
}

/**
 * A stopped server is started only if nobody else has acted on it since, which needs the id of its last action before
 * the stop. If the file lacks that id, it is taken from Nova, where only the newest action can be our stop.
 */
async function withActionBeforeStop(
  { cloud }: Context<unknown>,
  orphan: OrphanedHold,
): Promise<OrphanedHold> {
  const { hold } = orphan;
  if (hold.kind !== 'stopped server' || hold.action !== undefined) return orphan;
  if ((await cloud.server(hold.id)) === undefined) return orphan;
  const [newest, before] = await cloud.actions(hold.id);
  const action = newest?.ours && newest.action === 'stop' ? before : newest;
  return { ...orphan, hold: { ...hold, action: action?.id ?? null } };
}

async function restoreRoles(ctx: Ctx, name: string, orphans: readonly OrphanedHold[]): Promise<void> {
  const prepared = orphans.flatMap(({ hold }) =>
    hold.kind === 'role' ? [[hold.role, hold.state] as const] : [],
  );
  const roles = RoleHolds.adopt(ctx, name, new Map(prepared));
  const error = (await roles.awaitRecovery()) ?? (await roles.release())[0];
  if (error !== undefined) throw error;
}

async function undo(ctx: Ctx, { hypervisor, hold, run }: OrphanedHold): Promise<void> {
  switch (hold.kind) {
    // Roles are restored first, and the hypervisor is enabled last.
    case 'role':
    case 'disabled':
      return;
    case 'silences':
      return endSilences(ctx, hypervisor, run);
    case 'site command':
      return undoSiteCommand(ctx, hypervisor, hold.command);
    case 'stopped server': {
      const error = await startAllAgain(ctx, hypervisor, [{ action: null, ...hold, by: 'stop' }], run);
      if (error !== undefined) throw error;
    }
  }
}
