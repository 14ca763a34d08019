/** Ends a rolling update by comparing what was requested with what the machines show. */

import { PermanentError } from '../../../common/errors.ts';
import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import type { Context } from '../../../core/context.ts';
import { selectedSnapshot, whyNotOn } from '../../hypervisors/probe/package-snapshot.ts';
import type { HeldMachine } from '../rolling-order.ts';
import { describeRolled } from '../rolling-report.ts';
import { inspectSnapshots } from './inspect-packages.ts';
import { assertNoneOverdue } from './late-machines.ts';
import type { OfferSettings } from './offer-packages.ts';
import { readClaims } from './plan-services.ts';
import type { Rolled } from './roll-services.ts';

type Ctx = Context<OfferSettings>;

/** Reports the result. Permanent error if a machine lacks its packages or the requested snapshot. */
export async function concludeRolling(ctx: Ctx, rolled: Rolled): Promise<void> {
  const { done, plan, stopped } = rolled;
  const { late = [] } = plan;
  const unswitched = await findUnswitched(ctx, rolled);
  const lacking = [...new Set([...late, ...unswitched].map(({ name }) => name))];
  ctx.report(describeRolled({ done, plan, lacking, stopped }));
  assertNoneOverdue(late);
  if (unswitched.length > 0)
    throw new PermanentError(
      `${reasonsByName((names) => `the requested snapshot ${ctx.options.snapshot} is not in use on ${names}`, unswitched)}. Check \`snapshotProbe\` and the report of this run, then start a new run`,
    );
}

/** Leaves out the machines that an operator has claimed, and those whose turn the end of the window has postponed. */
async function findUnswitched(ctx: Ctx, { plan, stopped }: Rolled): Promise<readonly HeldMachine[]> {
  const snapshot = selectedSnapshot(ctx.options);
  if (snapshot === undefined) return [];
  const later = stopped === undefined ? [] : [...plan.order, ...plan.waits, ...(plan.late ?? [])];
  return ctx.step('compare snapshots', { effect: 'read' }, async (scope) => {
    const claimed = await readClaims(ctx, scope);
    return Object.entries(await inspectSnapshots(ctx, scope)).flatMap(([name, locked]) => {
      const why = whyNotOn(locked, snapshot);
      const isExcused = claimed(name) !== undefined || later.some((one) => one.name === name);
      return why === undefined || isExcused ? [] : [{ name, why }];
    });
  });
}
