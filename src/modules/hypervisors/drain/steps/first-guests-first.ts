/** The first guest of a rebooted hypervisor tests it for all others, so it should be one with a heartbeat. */

import type { Context, StepScope } from '../../../../core/context.ts';
import { readMachines } from '../../harm/crashed-machines/steps/watch-machine.ts';
import { isUntried } from '../../harm/lost-servers/steps/first-guest.ts';
import { listPresentSigns } from '../../harm/signs/judge-signs.ts';
import type { Guest } from './guest.ts';

/** Bounds the requests in a cloud whose guests have none. */
const MAX_ASKED_PER_TARGET = 5;

/** Moves such a guest to the front for each target that awaits its first one. For use inside a step. */
export async function putFirstGuestsFirst(
  ctx: Context<unknown>,
  scope: StepScope,
  guests: readonly Guest[],
): Promise<Guest[]> {
  const ordered = [...guests];
  const running = guests.filter(({ by, wasPaused }) => by === 'live' && !wasPaused);
  for (const [target, arrivals] of Map.groupBy(running, (guest) => guest.target)) {
    if (arrivals.length < 2 || !(await mayAwaitFirstGuest(scope, target))) continue;
    const first = await findBeating(ctx, scope, arrivals.slice(0, MAX_ASKED_PER_TARGET));
    if (first !== undefined && first !== arrivals[0])
      ordered.unshift(...ordered.splice(ordered.indexOf(first), 1));
  }
  return ordered;
}

/** Without a target, Nova's scheduler may choose any hypervisor. */
async function mayAwaitFirstGuest(scope: StepScope, target: string | null): Promise<boolean> {
  if (target !== null) return isUntried(scope, target);
  return Object.values(await readMachines(scope)).some(({ isTried }) => !isTried);
}

async function findBeating(
  { cloud }: Context<unknown>,
  { now }: StepScope,
  guests: readonly Guest[],
): Promise<Guest | undefined> {
  for (const guest of guests) {
    const reading = await cloud.diagnostics(guest.id).catch(() => undefined);
    if (reading === undefined) return undefined;
    if (listPresentSigns(reading, now().getTime()).includes('heartbeat')) return guest;
  }
  return undefined;
}
