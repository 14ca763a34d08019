/** Remembers the kernel arguments that a reboot has lost, until they are back or accepted. For use inside a step. */
import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { LOST_ARGUMENTS } from '../../../tables/lost-arguments.ts';
import { listUnaccepted, parseKernelArguments } from '../host-state.ts';
import { readAccepted } from './accepted-differences.ts';
import { PROBE_MS } from './ask-host.ts';

/** Asks the machine only if it has lost an argument earlier. If it does not answer, that argument still counts as lost. */
export async function reviewLostArguments(
  ctx: Clients,
  scope: CheckScope,
  name: string,
  newlyLost: readonly string[] = [],
): Promise<void> {
  const rows = scope.table(LOST_ARGUMENTS);
  const earlier = await rows.get(name);
  const stillLost = earlier === undefined ? [] : await listStillLost(ctx, scope, name, earlier.lost);
  const lost = [...new Set([...stillLost, ...newlyLost])];
  if (lost.length > 0) rows.set(name, { lost, since: earlier?.since ?? scope.now().getTime() });
  else if (earlier !== undefined) rows.delete(name);
}

async function listStillLost(
  ctx: Clients,
  scope: CheckScope,
  name: string,
  lost: readonly string[],
): Promise<string[]> {
  const { signal } = scope;
  const answer = await ctx
    .host(name)
    .run(['cat', '/proc/cmdline'], { timeoutMs: PROBE_MS, signal })
    .catch(() => signal.throwIfAborted());
  const present = parseKernelArguments(answer?.stdout ?? '');
  return listUnaccepted(lost, await readAccepted(scope, name)).filter(
    (argument) => !present.includes(argument),
  );
}
