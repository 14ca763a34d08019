/** Gives hypervisors a turn later in the night, once the notice period for their servers or the trial of their kind has ended. */
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import type { PlannedReboot } from '../../../planner/reboot-plan.ts';
import { listRemaining, planPostponed, turnsLeft } from '../../planning/steps/plan-postponed.ts';
import { type CampaignNight, readStopRequest } from '../../steps/campaign-night.ts';

/** The first time after `previous` at which a notice period or a trial ends tonight. */
export function findNextNoticeEnd({ plan }: CampaignNight, previous = ''): string | undefined {
  const ends = plan.held.flatMap(({ laterTonight }) => laterTonight ?? []);
  return ends.toSorted().find((at) => at > previous);
}

/** Waits until the time `at`, and returns the hypervisors that may go then. A request to stop ends the wait. */
export async function awaitEndOfNotice(
  ctx: CampaignContext,
  night: CampaignNight,
  at: string,
): Promise<readonly PlannedReboot[]> {
  if (turnsLeft(ctx, night) <= 0) return [];
  const label = 'Wait for a notice period or a trial to end';
  const wait = {
    why: "the end of a notice period or of a kernel's trial",
    withinMs: Number.POSITIVE_INFINITY,
    everyMs: MINUTE_MS,
    label,
  };
  await ctx.waitUntil(`notice period until ${at}`, wait, async (scope) => {
    const isOver = scope.now() >= new Date(at) || (await readStopRequest(ctx, scope)) !== null;
    return isOver ? true : undefined;
  });
  return planPostponed(ctx, night, { key: `plan again at ${at}`, only: listRemaining(ctx, night) });
}
