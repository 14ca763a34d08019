/** Gives hypervisors a turn later in the night, once the notice period for their servers or the trial of their kind has ended. */
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import type { PlannedReboot } from '../../../planner/reboot-plan.ts';
import { planPostponed, turnsLeft } from '../../planning/steps/plan-postponed.ts';
import { type CampaignNight, readStopRequest } from '../../steps/campaign-night.ts';

/** The times at which notice periods end tonight, the earliest first. */
export function listNoticeEnds({ plan }: CampaignNight): string[] {
  return [...new Set(plan.held.flatMap(({ laterTonight }) => laterTonight ?? []))].toSorted();
}

/** Waits until the time `at`, and returns the hypervisors that may go then. A request to stop ends the wait. */
export async function awaitEndOfNotice(
  ctx: CampaignContext,
  night: CampaignNight,
  at: string,
): Promise<readonly PlannedReboot[]> {
  const { held } = night.plan;
  if (turnsLeft(ctx, night) <= 0 || held.every(({ laterTonight }) => laterTonight !== at)) return [];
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
  // Their reboots may in turn make room for others.
  const postponed = held.filter(
    ({ laterTonight, reasons }) => laterTonight || reasons?.[0]?.code === 'room-later',
  );
  return planPostponed(ctx, night, { key: `plan again at ${at}`, only: postponed.map(({ name }) => name) });
}
