/** Finds what keeps a hypervisor from being erased. Plans and the command itself both ask here. For use inside a step. */

import type { Clients } from '../../../../../core/context.ts';
import { readData } from '../../../drain/steps/read-data.ts';
import type { DomainCommands } from '../../../machine/probes/defined-domains.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import type { EraseHindrance } from '../../../names/system.ts';
import type { Reinstall } from '../../../options/reinstall-option.ts';

type Ctx = Clients & { readonly options: DomainCommands };

interface Erasure {
  readonly name: string;
  /** The boot in which the hypervisor has said that it is the right machine. */
  readonly bootId: string;
  readonly reinstall: Reinstall;
}

/** Ask right before the command: an earlier answer proves nothing. */
export async function findHindrances(
  ctx: Ctx,
  scope: CheckScope,
  erasure: Erasure,
): Promise<EraseHindrance[]> {
  const { name, reinstall } = erasure;
  return [
    ...(await findNeededMachine(ctx, scope, erasure)),
    ...(await readData(ctx, scope, name, { keeps: reinstall.keeps })),
  ];
}

/** Before the drain. Whether the servers can leave is the planner's question, but it does not see the deleted ones. */
export async function foreseeHindrances(
  ctx: Ctx,
  scope: CheckScope,
  erasure: Erasure,
): Promise<EraseHindrance[]> {
  const { name, reinstall } = erasure;
  const { servers } = await ctx.cloud.occupancy(name);
  const leaving = servers.filter(({ status }) => status !== 'SOFT_DELETED').map(({ id }) => id);
  const data = await readData(ctx, scope, name, { keeps: reinstall.keeps, leaving });
  return [
    ...(await findNeededMachine(ctx, scope, erasure)),
    ...data.map((found) =>
      found.kind === 'servers' ? ({ ...found, kind: 'soft-deleted' } as const) : found,
    ),
  ];
}

/** A machine may have several names, but has only one boot ID, which its containers share. */
async function findNeededMachine(
  ctx: Ctx,
  { signal }: CheckScope,
  { bootId, reinstall: { on } }: Erasure,
): Promise<EraseHindrance[]> {
  if (bootId === ctx.ownBootId) return [{ kind: 'runs-nightshift' }];
  const runner = await askBoot(ctx, on, signal);
  if ('away' in runner) return [{ kind: 'no-runner', on, why: runner.away }];
  return runner.bootId === bootId ? [{ kind: 'runs-command', on }] : [];
}
