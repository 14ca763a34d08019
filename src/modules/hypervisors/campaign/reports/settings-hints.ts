/** Hints for a dry run about settings that make the campaign needlessly long. */
import type { RebootPlan } from '../../planner/reboot-plan.ts';

/** A campaign of more runs than a week has working nights deserves a hint. */
const MANY_RUNS = 4;

export function settingsHints(
  { order, later, waits, unwaited: overMaxWaiting = 0 }: RebootPlan,
  { limit, maxWaiting }: { readonly limit: number; readonly maxWaiting: number },
): string[] {
  const readyCount = order.length + later.length;
  const runs = Math.ceil(readyCount / limit);
  const blockedCount = waits.length + overMaxWaiting;
  const hints = [
    runs > MANY_RUNS &&
      `With limit=${limit}, these ${readyCount} hypervisors need at least ${runs} runs. To find faster settings, run \`nightshift fleet export --out fleet.json\` and \`nightshift rehearse --fleet fleet.json --recommend\`.`,
    maxWaiting > 0 &&
      blockedCount > MANY_RUNS * maxWaiting &&
      `With maxWaiting=${maxWaiting}, the ${blockedCount} hypervisors whose servers cannot be moved have to wait their turn, which can take months. Raise maxWaiting, and set owners.ask so that owners can agree to a restart.`,
  ];
  return hints.filter((hint) => hint !== false);
}
