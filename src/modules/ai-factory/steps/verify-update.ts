/** Records a component as updated only after observing that: its checks pass, and it runs something new. */

import { isRetryable, PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { poll } from '../../../core/steps/pause.ts';
import type { PlanStep } from '../update/plan-format.ts';
import type { UpdateSettings } from '../update/update-options.ts';
import {
  confirmCommand,
  isDone,
  itemsOf,
  nodeItem,
  RELEASE_UPDATES,
  type UpdateItem,
  type UpdateProgress,
  withDone,
} from '../update/update-progress.ts';
import { checksOf } from '../update/update-steps.ts';
import { firstFailedCheck, readVersions } from './on-bastion.ts';
import type { Delivered, Update } from './preview-update.ts';
import { hasNewOperatingSystem } from './provision-node.ts';

type Ctx = Context<UpdateSettings>;
type Done = UpdateProgress['done'];

/** The code of the error for a component that had to change and has not. */
export const NO_EFFECT = 'no-effect';

const STEP_MS = 10 * 60_000;

/** Keeps what the component runs before its first update. A later attempt must not replace that. */
export async function keepBaseline(ctx: Ctx, part: PlanStep, { key, bundle }: Delivered): Promise<void> {
  if (part.versions === undefined) return;
  const label = `Read what ${part.component} is running before its update`;
  await ctx.step(`versions of ${part.component}`, { effect: 'read', label }, async ({ table, signal }) => {
    if ((await table(RELEASE_UPDATES).get(key))?.baselines?.[part.component] !== undefined) return;
    const baseline = await readVersions(ctx, part, { bundle, envFile: ctx.options.envFile, signal });
    if (baseline === undefined) return;
    const stored = (await table(RELEASE_UPDATES).get(key))!;
    table(RELEASE_UPDATES).set(key, {
      ...stored,
      baselines: { ...stored.baselines, [part.component]: baseline },
    });
  });
}

/**
 * Waits until all checks pass, and returns everything that is done. Fails if they do not pass, or if a component that
 * was said to change has not changed. Any other component without evidence stays open until an operator confirms it.
 */
export async function verifyPart(ctx: Ctx, part: PlanStep, update: Delivered): Promise<Done> {
  const { component, name } = part;
  const { envFile, settleMinutes, pollSeconds } = ctx.options;
  const withinMs = settleMinutes * 60_000;
  const label = `Check ${component} after its update`;
  const options = { effect: 'read', timeoutMs: 2 * withinMs + STEP_MS, retry: { tries: 1 }, label } as const;
  return ctx.step(`prove ${component}`, options, async (scope) => {
    const bastion = { bundle: update.bundle, envFile, signal: scope.signal };
    const wait = { everyMs: pollSeconds * 1000, withinMs, ...scope };
    const effect = await observeUntil(
      () => observeEffect(ctx, part, update, scope),
      (observed) => !isChangeMissing(part, observed),
      wait,
    );
    const failure = await observeUntil(
      () => firstFailedCheck(ctx, part, bastion),
      (why) => why === undefined,
      wait,
    );
    if (failure !== undefined)
      throw new PermanentError(
        joinClauses(
          `the update commands for ${name} succeeded, but its checks were still failing after ${settleMinutes} min`,
          failure,
        ),
      );
    const { done } = (await scope.table(RELEASE_UPDATES).get(update.key))!;
    return recordDone(update, updatedItems(part, effect, update, done), scope);
  });
}

/** Returns the first observation that is good, or the last one if the time runs out. */
async function observeUntil<T>(
  observe: () => Promise<T>,
  isGood: (observed: T) => boolean,
  wait: Parameters<typeof poll>[1],
): Promise<T> {
  let latest!: T;
  await poll(async () => {
    latest = await observe();
    return isGood(latest) ? true : undefined;
  }, wait);
  return latest;
}

/** The effect is also `changed` if an operator has confirmed the component, or if its checks are all the evidence there is. */
type Effect = 'changed' | 'unchanged' | 'unknown';

async function observeEffect(
  ctx: Ctx,
  part: PlanStep,
  { key, bundle }: Delivered,
  { table, signal }: StepScope,
): Promise<Effect> {
  const stored = (await table(RELEASE_UPDATES).get(key))!;
  if (part.versions === undefined || isDone(stored, part)) return 'changed';
  const before = stored.baselines?.[part.component];
  const current = await readVersions(ctx, part, { bundle, envFile: ctx.options.envFile, signal }).catch(
    (error: unknown) => {
      signal.throwIfAborted();
      if (!isRetryable(error)) throw error;
    },
  );
  if (before === undefined || current === undefined) return 'unknown';
  return before === current ? 'unchanged' : 'changed';
}

/** A component has to change if an announcement or an operator has named it, or if its update causes downtime. */
function isChangeMissing({ isNamed, downtime }: PlanStep, effect: Effect): boolean {
  const mustChange = isNamed === true || downtime !== 'none';
  return mustChange && effect === 'unchanged';
}

/**
 * Returns the part if it counts as updated, and nothing if an operator has to confirm it. A release need not change
 * every component, such as the guest images. An unchanged one counts if the bundle was seen to change another.
 */
export function updatedItems(
  part: PlanStep,
  effect: Effect,
  { plan }: Update,
  done: Done,
): readonly UpdateItem[] {
  if (isChangeMissing(part, effect))
    throw new PermanentError(
      `the update commands for ${part.name} succeeded, but had no visible effect: \`${asTyped(part.versions?.[0] ?? [])}\` prints the same as before. If you have checked that ${part.name} is at ${plan.version}, run \`${confirmCommand(plan.version, [part])}\`, and then resume the run`,
      { code: NO_EFFECT },
    );
  const needsPerson = checksOf(part).some(({ by }) => by === 'person');
  // An item without `by` was verified by Nightshift, not confirmed by an operator.
  const hasSeenOtherChange = done.some(({ by }) => by === undefined);
  const hadNothingNew = effect === 'unchanged' && hasSeenOtherChange;
  return (effect === 'changed' || hadNothingNew) && !needsPerson ? [part] : [];
}

/** Checks the nodes that operators update themselves, and returns everything that is done. */
export function compareWithPlan(ctx: Ctx, update: Update): Promise<Done> {
  const nodes = update.course.byHand.flatMap((step) =>
    (step.nodes?.names ?? []).map((node) => ({ node, item: nodeItem(step, node) })),
  );
  const label = 'Check that every component is updated';
  const options = { effect: 'read', timeoutMs: (1 + nodes.length) * STEP_MS, label } as const;
  return ctx.step('compare with the plan', options, async (scope) => {
    const stored = (await scope.table(RELEASE_UPDATES).get(update.key))!;
    const updated: UpdateItem[] = [];
    for (const { node, item } of nodes) {
      if (isDone(stored, item)) continue;
      if (await hasNewOperatingSystem(ctx, node, update.announcedAt, scope)) updated.push(item);
    }
    const latest = (await scope.table(RELEASE_UPDATES).get(update.key))!;
    scope.table(RELEASE_UPDATES).set(update.key, { ...latest, run: ctx.runId, hasConcluded: true });
    return recordDone(update, updated, scope);
  });
}

/** Returns everything that is done. */
export async function recordDone(
  { key, course: steps }: Update,
  items: readonly UpdateItem[],
  { table, now }: StepScope,
): Promise<Done> {
  const stored = (await table(RELEASE_UPDATES).get(key))!;
  const required = itemsOf([...steps.parts, ...steps.byHand]);
  const progress = withDone({ ...stored, required }, items, { at: now().toISOString() });
  table(RELEASE_UPDATES).set(key, progress);
  return progress.done;
}
