/**
 * Whether one hypervisor may be drained now. It applies the planner's rules about the hypervisor, its servers and their
 * room. The order, rings, budgets, the choice of waits and the dates of restarts are left to the campaign.
 */

import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { formatHowToReset } from '../drain/targets/avoided-targets.ts';
import { mayRestartNow } from '../notices/restart-dates/restart-notices.ts';
import { classifyHypervisors } from './classify-hypervisors.ts';
import { prepareInput } from './prepare-input.ts';
import type {
  DrainCheckInput,
  LeftOutHypervisor,
  PlannedReboot,
  PlannedWait,
  RebootPlan,
} from './reboot-plan.ts';
import { applyRoom, withRestarts } from './room/apply-room.ts';
import { RoomOrder } from './room/room-order.ts';

export type DrainCheck =
  | { readonly kind: 'ready'; readonly entry: PlannedReboot }
  /** Servers that cannot be moved must end first, or their owners must agree to a restart. */
  | { readonly kind: 'must-wait'; readonly entry: PlannedWait }
  | { readonly kind: 'obstructed'; readonly entry: LeftOutHypervisor };

/** The `needs` of the input have only this hypervisor. */
export function checkOwnDrain(rawInput: DrainCheckInput, name: string): DrainCheck {
  const { input, serversByHost } = prepareInput(rawInput);
  const classified = classifyHypervisors(input, serversByHost);
  const roomOrder = new RoomOrder(input, classified.ready);
  const { drainable, waits, leftOut } = applyRoom(input, roomOrder, classified);
  if (waits[0] !== undefined) return { kind: 'must-wait', entry: waits[0] };
  if (drainable[0] === undefined)
    return {
      kind: 'obstructed',
      entry: withHowToReset(leftOut[0] ?? { name, why: 'Nova no longer lists this hypervisor' }),
    };

  const reboot = withRestarts(roomOrder, drainable[0]);
  const why = whyRestartsAreUnannounced(input, reboot);
  if (why === undefined) return { kind: 'ready', entry: reboot };
  return { kind: 'obstructed', entry: { name, why, lacksRoom: reboot.restartsForRoom || undefined } };
}

/** The run of one hypervisor reports only a sentence, without the next step that a campaign's report adds. */
function withHowToReset(entry: LeftOutHypervisor): LeftOutHypervisor {
  const reason = entry.reasons?.[0];
  return reason?.code === 'no-safe-target'
    ? { ...entry, why: joinClauses(entry.why, formatHowToReset(reason.facts)) }
    : entry;
}

function whyRestartsAreUnannounced(
  { lastResort, exclusions }: DrainCheckInput,
  { restarts = [] }: PlannedReboot,
): string | undefined {
  const names = restarts
    .filter(({ id }) => !mayRestartNow(lastResort?.statuses[id], exclusions.now))
    .map(({ name }) => name);
  if (names.length === 0) return undefined;
  return `${formatList(names, 3)} cannot be moved, and no restart has been announced for this time`;
}

/** The result as a plan with one entry, from which the mails to owners are written. */
export function asPlan(check: DrainCheck): RebootPlan {
  return {
    order: check.kind === 'ready' ? [check.entry] : [],
    waits: check.kind === 'must-wait' ? [check.entry] : [],
    held: check.kind === 'obstructed' ? [check.entry] : [],
    later: [],
  };
}
