/** Benchmark: what a forecast costs while a deadline is at risk, with a search for advice and with that advice at hand. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../src/common/time/window.ts';
import {
  parallelRulesOf,
  startLimitsOf,
} from '../../../src/modules/hypervisors/campaign/planning/campaign-rules.ts';
import { campaignSettings } from '../../../src/modules/hypervisors/options/campaign-options.ts';
import { forecastCampaign } from '../../../src/modules/hypervisors/outlook/forecast/campaign-forecast.ts';
import type { ForecastInput } from '../../../src/modules/hypervisors/outlook/forecast/projector.ts';
import { dailyStarts } from '../../../src/modules/hypervisors/outlook/forecast/scenario.ts';
import { withKinds } from '../../../src/modules/openstack/fleet/host-kinds.ts';
import { needsReboot } from '../../support/builders.ts';
import { STARTER_OPTIONS } from '../../support/starter-options.ts';
import { referenceFleet } from './costs-fleet.ts';
import type { Figure } from './figures.ts';
import { questionFor } from './planning-time.ts';
import { sized } from './size.ts';

const HYPERVISORS = sized({ full: 700, tiny: 8 });
const MONDAY_NOON = Date.UTC(2027, 0, 11, 12);
const DUE_AT = MONDAY_NOON + 14 * DAY_MS;
const WINDOW = {
  name: 'nightly',
  zone: 'UTC',
  times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
};

export async function measureForecasts(seed: number): Promise<Figure[]> {
  const input = await inputAtRisk(seed);
  const first = timeForecast(input);
  const second = timeForecast({ ...input, earlierAdvice: first.suggestion?.choice });
  return [
    {
      what: `a second forecast for ${HYPERVISORS} hypervisors, against one that searches for advice`,
      figure: `${(second.seconds / first.seconds).toFixed(2)} ×`,
      bar: 'the same advice',
      met: isDeepStrictEqual(first.suggestion, second.suggestion),
      how: `n=1, CPU time: ${second.seconds.toFixed(1)} s against ${first.seconds.toFixed(1)} s; ${first.suggestion?.changes.join(', ') ?? 'no advice'}`,
    },
  ];
}

function timeForecast(input: ForecastInput) {
  // The planning thread also gets a copy, so nothing that was memoized for the last forecast helps it.
  const copy = structuredClone(input);
  const before = process.cpuUsage();
  const { suggestion } = forecastCampaign(copy);
  const { user, system } = process.cpuUsage(before);
  return { suggestion, seconds: (user + system) / 1e6 };
}

/** The reference site with the options of `init` and the tutorial's schedule. Every host is due in two weeks. */
async function inputAtRisk(seed: number): Promise<ForecastInput> {
  const owners = { ask: true, otherwise: 'restart' };
  const options = z.object(campaignSettings).parse({ ...STARTER_OPTIONS, owners });
  const question = await questionFor(referenceFleet({ seed, size: HYPERVISORS }));
  const forEachHost = <Value>(value: Value) =>
    Object.fromEntries(question.fleet.hypervisors.map(({ name }) => [name, value]));
  const firstStart = MONDAY_NOON + 10.5 * HOUR_MS;
  const starts = dailyStarts({ atTimeOf: firstStart, after: MONDAY_NOON, zone: 'UTC' }).filter(
    (_, day) => day % 7 < 4,
  );
  const { clusterOf: _, ...rules } = parallelRulesOf({ options });
  return {
    plannerInput: {
      ...question,
      fleet: withKinds(question.fleet),
      needs: forEachHost(needsReboot()),
      rules: options,
      policy: options,
      urgencies: forEachHost({ dueAt: DUE_AT }),
      lastResort: { noticeHours: 48, notifiesAt: firstStart, nights: [], statuses: {} },
      exclusions: { ...question.exclusions, now: MONDAY_NOON },
      startLimits: startLimitsOf({ options, window: WINDOW }),
    },
    scenario: { ...options, window: WINDOW, starts, cron: '30 22 * * mon-thu' },
    rules,
    dueDates: forEachHost(DUE_AT),
    fixedDrainSeconds: (2 * options.pollMs) / 1000,
    overheadSeconds: options.soakMinutes * 60,
  };
}
