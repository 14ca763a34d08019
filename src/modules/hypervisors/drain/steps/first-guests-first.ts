/** The first guest of a rebooted hypervisor tests it for all others, so it should be one with a heartbeat. */

import type { Context, StepScope } from '../../../../core/context.ts';
import { isGuestRunning } from '../../../openstack/fleet/running-guest.ts';
import { readMachines } from '../../harm/crashed-machines/steps/watch-machine.ts';
import { awaitsFirstGuest } from '../../harm/lost-servers/steps/first-guest.ts';
import { listPresentSigns } from '../../harm/signs/judge-signs.ts';
import { readSigns } from '../../harm/signs/steps/read-signs.ts';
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
  const live = guests.filter(({ by }) => by === 'live');
  for (const [target, arrivals] of Map.groupBy(live, (guest) => guest.target)) {
    if (arrivals.length < 2 || !(await mayAwaitFirstGuest(scope, target))) continue;
    const first = await findMostTelling(ctx, scope, arrivals);
    if (first !== undefined && first !== arrivals[0])
      ordered.unshift(...ordered.splice(ordered.indexOf(first), 1));
  }
  return ordered;
}

/** Without a target, Nova's scheduler may choose any hypervisor. */
async function mayAwaitFirstGuest(scope: StepScope, target: string | null): Promise<boolean> {
  if (target !== null) return awaitsFirstGuest(scope, target);
  return Object.values(await readMachines(scope)).some(({ hasKeptFirstGuest }) => !hasKeptFirstGuest);
}

/** Without a heartbeat, a running guest still tests the network. Nova stores a fault if it is asked about a paused one. */
async function findMostTelling(
  ctx: Context<unknown>,
  { now, signal }: StepScope,
  guests: readonly Guest[],
): Promise<Guest | undefined> {
  const running: Guest[] = [];
  for (const guest of guests) {
    const server = await ctx.cloud.server(guest.id);
    if (!isGuestRunning(server)) continue;
    const reading = await readSigns(ctx, server, ['heartbeat'], signal);
    if (listPresentSigns(reading, now().getTime()).includes('heartbeat')) return guest;
    running.push(guest);
    const isUnreadable = reading.isRunning === undefined;
    if (isUnreadable || running.length === MAX_ASKED_PER_TARGET) break;
  }
  return running[0];
}
