/** Health checks of Backend.AI. Every component that answers before an upgrade has to answer after it. */

import { PermanentError } from '../../../common/errors.ts';
import type { StepScope } from '../../../core/context.ts';
import { poll } from '../../../core/steps/pause.ts';
import { type InstalledComponent, isSamePart } from '../backend-ai.ts';
import { describeHealthFaults, type HealthFault, healthFaultOf, healthRequest } from '../health.ts';
import { type Ctx, onEach, runShort } from './ask-backend-ai.ts';

/**
 * The components that are not found at their default address, where they need not listen; `known` limits these to the
 * ones that were not found earlier. Permanent error if any other is unhealthy.
 */
export async function findUnreachable(
  ctx: Ctx,
  scope: StepScope,
  parts: readonly InstalledComponent[],
  known?: readonly HealthFault[],
): Promise<readonly HealthFault[]> {
  const faults = await ask(ctx, scope, parts);
  const isExpected = ({ part, unreachable }: HealthFault) =>
    unreachable &&
    ctx.options.health[part.component] === undefined &&
    (known?.some((one) => isSamePart(one.part, part)) ?? true);
  const unhealthy = faults.filter((fault) => !isExpected(fault));
  if (unhealthy.length === 0) return faults;
  throw new PermanentError(
    `${describeHealthFaults((parts) => `Backend.AI was not stopped, because the health check failed for ${parts}`, unhealthy)}. Repair the components, or correct their URLs in the \`health\` option`,
  );
}

/** Waits for the parts to answer. Returns those that still do not. */
export async function awaitAnswers(
  ctx: Ctx,
  scope: StepScope,
  parts: readonly InstalledComponent[],
): Promise<readonly HealthFault[]> {
  const { pollSeconds, answerWithinSeconds } = ctx.options;
  let faults: readonly HealthFault[] = [];
  const look = async () => {
    faults = await ask(ctx, scope, parts);
    return faults.length === 0 || undefined;
  };
  const { signal, timers } = scope;
  await poll(look, { everyMs: pollSeconds * 1000, withinMs: answerWithinSeconds * 1000, signal, timers });
  return faults;
}

async function ask(
  ctx: Ctx,
  scope: StepScope,
  parts: readonly InstalledComponent[],
): Promise<readonly HealthFault[]> {
  const { health } = ctx.options;
  const faults = await onEach(parts, async (part) =>
    healthFaultOf(
      part,
      health,
      await runShort(ctx, { host: part.host, argv: healthRequest(part, health), scope }),
    ),
  );
  return faults.filter((fault) => fault !== undefined);
}
