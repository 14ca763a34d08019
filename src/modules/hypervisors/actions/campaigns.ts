/** Operator actions on reboot campaigns: stop after the current hypervisor, and show the forecast. */

import { z } from 'zod';
import { formatInstant } from '../../../common/format.ts';
import { defineAction, ReasonBody, type RedisActionContext } from '../../../core/actions/action.ts';
import { questionsOf } from '../../../core/actions/describe-runs.ts';
import { runAction } from '../../../core/actions/run-control.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunRecord } from '../../../core/engine/runs/records.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { ComingNightSchema, listComingNights } from '../outlook/fleet/coming-nights.ts';
import { comingNightsSection } from '../outlook/fleet/describe-coming-nights.ts';
import { ForecastSchema } from '../tables/forecasts.ts';
import { formatStopRequest, STOP_REQUESTS, type StopRequest } from '../tables/stop-requests.ts';
import { readView } from './read-view.ts';

export const STOP_CAMPAIGN = {
  ...runAction({
    name: 'stop',
    verb: 'asked to stop',
    use: 'cancel',
    summary: 'Stop a reboot campaign after the current hypervisor',
    description:
      'Lets a run of reboot-hypervisors finish the hypervisors that are in progress. The run then sends its report without starting another hypervisor. The next scheduled run is not affected. To abort the current drain as well, use cancel.',
    body: ReasonBody,
    change: requestStop,
  }),
  id: 'stopCampaign',
};

export const SHOW_FORECAST = defineAction({
  id: 'forecast',
  route: ['GET', '/forecast', 'Show the latest forecast for the reboot campaign'],
  result: z.object({ forecast: ForecastSchema.nullable(), nights: z.array(ComingNightSchema) }),
  async run(_, context) {
    const view = await readView(context.engine, context);
    return { forecast: view.forecast ?? null, nights: listComingNights(view) };
  },
  description:
    'Shows the latest forecast of when all hypervisors will be rebooted, and the reboots, erasures, restarts, moves and outages of each night. Nightshift updates the forecast after each campaign and each dry run with the configured options.',
  print({ forecast, nights }, { zone, now }) {
    const plan = comingNightsSection(nights, now.getTime());
    if (forecast === null) {
      const headline = `There is no forecast yet. To compute a forecast without changing anything, run: nightshift run ${CAMPAIGN_JOB}`;
      return [nights.length === 0 ? headline : { headline, sections: [plan] }];
    }
    return [
      { headline: forecast.headline, sections: [plan, ...forecast.sections] },
      '',
      `As of ${formatInstant(new Date(forecast.at), zone)}.`,
    ];
  },
});

async function requestStop(
  run: RunRecord,
  { why }: { readonly why: string },
  { control, by, now }: RedisActionContext,
): Promise<string> {
  const { id, job, state } = run;
  if (job !== CAMPAIGN_JOB)
    throw new RefusedError(
      `${id} is not a run of ${CAMPAIGN_JOB}; to cancel it, run: nightshift cancel ${id}`,
    );
  if (isOver(state)) throw new RefusedError(`${id} has already ended (${state})`);
  const earlier = (await control.rows(STOP_REQUESTS)).get(id);
  if (earlier !== undefined) return `${id} is already being ${formatStopRequest(earlier)}.`;
  const value: StopRequest = { by, why, at: now.toISOString() };
  await control.setRow(
    { table: STOP_REQUESTS, key: id, value },
    { by, why, did: 'asked the campaign to stop after its current hypervisors' },
  );
  // The campaign would otherwise wait for an approval that no longer matters.
  for (const key of questionsOf(run))
    await control.approve(id, { key, answer: 'no', by, why: `the campaign was stopped (${why})` });
  return `${id} will finish the hypervisors that are in progress and then stop.`;
}
