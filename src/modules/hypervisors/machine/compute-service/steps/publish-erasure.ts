/** Writes and ends the record of an erasure in its three places. For use inside a step. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import { ORPHANS } from '../../../../../core/engine/runs/orphan.ts';
import {
  erasureInFile,
  isDisabledBy,
  isMarkedAsErased,
  isSameReason,
  ownReason,
  writeHowToEnable,
} from '../../../tables/disable-reason.ts';
import { ERASURES, type Erasure, withEndedCommand } from '../../../tables/erasures.ts';
import { listOrphanedChanges } from '../../../tables/hand-back.ts';
import { disableAsCleanup } from './disable-as-cleanup.ts';
import { findService } from './find-service.ts';

type Ctx = Context<unknown> & { readonly takenOver?: string | undefined };

/**
 * Call it before each start of the command, whose row an earlier step must have stored. Returns why the command must not
 * start.
 */
export async function publishErasure(ctx: Ctx, scope: StepScope, name: string): Promise<string | undefined> {
  const erasure = await scope.table(ERASURES).get(name);
  if (erasure?.run !== ctx.runId || erasure.isChecked)
    return `${name} has been returned since it was prepared for the command`;
  const { disabled } = await ctx.cloud.service(name);
  if (!isSameReason(disabled, ownReason(ctx))) return `${name} is no longer disabled for this run`;
  await fileErasure(ctx, name, erasure);
  await disableAsCleanup(ctx, scope, name, { from: disabled, to: erasure.reason });
  return undefined;
}

function fileErasure({ handback, takenOver }: Ctx, name: string, erasure: Erasure): Promise<void> {
  const { reason, expected, run } = erasure;
  return writeHowToEnable(handback, name, reason, { takenOver, expected, run, erasure });
}

/** Its host forgets a command after a while, so its end is stored. */
export async function recordCommandEnd(ctx: Ctx, { table }: StepScope, name: string): Promise<void> {
  const erasure = await table(ERASURES).get(name);
  if (erasure?.run !== ctx.runId) return;
  table(ERASURES).set(name, withEndedCommand(erasure));
  await fileErasure(ctx, name, withEndedCommand(erasure));
}

/** For a command that has never started, or that has ended and erases nothing. */
export async function withdrawErasure(ctx: Ctx, scope: StepScope, name: string): Promise<void> {
  const erasure = await scope.table(ERASURES).get(name);
  if (erasure?.run !== ctx.runId) return;
  const [reason, { takenOver }] = [ownReason(ctx), ctx];
  const { disabled } = erasure.kind === 'whileEmpty' ? {} : ((await findService(ctx.cloud, name)) ?? {});
  if (isMarkedAsErased(disabled) && isSameReason(disabled, reason))
    await disableAsCleanup(ctx, scope, name, { from: disabled, to: reason });
  await writeHowToEnable(ctx.handback, name, reason, {
    takenOver,
    expected: erasure.kind === 'reinstallation' ? undefined : erasure.expected,
    erasure: null,
  });
  scope.table(ERASURES).delete(name);
}

/** Runbooks end by enabling the host, and Nova enables a service that is registered anew. Returns whether it was enabled. */
export async function keepErasedOut(
  ctx: Ctx,
  scope: StepScope,
  name: string,
  erasure: Erasure,
): Promise<boolean> {
  const service = await findService(ctx.cloud, name);
  if (service === undefined || !lacksMark(erasure, service.disabled)) return false;
  await fileErasure(ctx, name, erasure);
  await disableAsCleanup(ctx, scope, name, { from: service.disabled, to: erasure.reason });
  return service.disabled === undefined;
}

/** Whether the host is enabled, or has a reason of that run which does not warn. Somebody else's reason stays. */
export function lacksMark({ run }: Erasure, disabled: string | undefined): boolean {
  return disabled === undefined || (isDisabledBy(run, disabled) && !isMarkedAsErased(disabled));
}

/** For the step that lets go of the host. */
export async function forgetErasure({ table }: Pick<StepScope, 'table'>, name: string): Promise<void> {
  table(ERASURES).delete(name);
  const orphans = await table(ORPHANS).all();
  for (const orphan of listOrphanedChanges(orphans.values()))
    if (orphan.hypervisor === name && erasureInFile(orphan) !== undefined)
      table(ORPHANS).set(orphan.id, { ...orphans.get(orphan.id)!, undone: true });
}
