/**
 * Forecasts against outcomes on generated sites, through the real jobs and engine. The forecast is that of the morning
 * after the first night. Its advice is played as a campaign of its own.
 */

import { expect, it } from 'vitest';
import { randomFrom } from '../../../src/common/random.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../src/common/time/window.ts';
import type { AdvisedSettings } from '../../../src/modules/hypervisors/tables/forecasts.ts';
import { between } from '../../support/campaigns/limits.ts';
import { type NightlySettings, openNightlySite } from '../../support/campaigns/nightly-site.ts';

const FLEETS = Number(process.env.FLEETS ?? 50);
const FIRST_SEED = Number(process.env.FIRST_SEED ?? 1);
const HOUR_MS = 3_600_000;

async function openSite(seed: number) {
  const random = randomFrom(seed);
  const hypervisors = between(random, 12, 22);
  const lastHour = between(random, 0, 2);
  const settings: NightlySettings = {
    options: {
      pollMs: 60_000,
      // The estimate counts disks, which this cloud does not copy.
      mbPerSecond: 300,
      maxWaiting: 0,
      limit: random() < 0.3 ? between(random, 3, 8) : 100,
      ...(random() < 0.25 && { parallel: { hypervisors: 2, servers: 2 } }),
      ...(random() < 0.2 && { budgets: [{ per: 'zone', atMost: between(random, 2, 4) }] }),
      rings: random() < 0.15 ? [{ hypervisors: 4 }, 'all'] : [],
    },
    times: {
      open: '22:00',
      startBy: `0${lastHour}:00`,
      backBy: `0${lastHour}:45`,
      days: random() < 0.3 ? ['mon', 'tue', 'wed', 'thu'] : WEEKDAYS,
      except: [],
    },
  };
  const pace = {
    awayMs: between(random, 6, 18) * 60_000,
    mbPerSecond: between(random, 30, 90),
    concurrentMigrations: 2,
  };
  const site = await openNightlySite(
    { seed, hypervisors, servers: hypervisors * between(random, 2, 4), pace },
    settings,
  );
  site.world.state.faults.rules.push(
    { what: 'slow', seconds: 240, when: { probability: 0.05 } },
    { what: 'fail', when: { probability: 0.005 } },
  );
  if (random() < 0.85) site.shutDown(({ flavor }) => flavor === 'g1.gpu');
  const deadline = Date.UTC(2026, 10, 25) + between(random, 30, 96) * HOUR_MS;
  await site.day({ by: new Date(deadline).toISOString().slice(0, 16) });
  return { ...site, settings, deadline };
}

async function playUntil(site: Awaited<ReturnType<typeof openSite>>, until: number): Promise<number> {
  try {
    while (site.finishedAt() === Infinity && site.world.now < until) await site.day();
    return site.finishedAt();
  } finally {
    await site.close();
  }
}

/** The schedule of these sites follows the days of their window. */
function follow(advice: AdvisedSettings, { times, options }: NightlySettings): void {
  for (const [path, value] of Object.entries(advice)) {
    const [section, key = ''] = path.split('.').slice(-2);
    if (section === 'nightly') Object.assign(times, { [key]: value });
    if (section === 'options') options[key] = value;
    if (section === 'parallel') options.parallel = { ...(options.parallel as object), [key]: value };
  }
}

it('in nine out of ten cases, correctly predicts whether a campaign will meet its deadline and which changes would help', {
  timeout: HOUR_MS,
}, async () => {
  const results = {
    met: [] as boolean[],
    verdict: [] as boolean[],
    night: [] as boolean[],
    suggestion: [] as boolean[],
  };
  for (let seed = FIRST_SEED; seed < FIRST_SEED + FLEETS; seed += 1) {
    const site = await openSite(seed);
    const { onTime, finishAt, blocked, headline, lines, advice: keys = {} } = await site.forecast();
    const judge = (kind: keyof typeof results, isRight: boolean, said: string, end: number): void => {
      results[kind].push(isRight);
      if (!isRight)
        console.info(
          `seed ${seed}, wrong ${kind}: ${said}; in fact ${end === Infinity ? 'later' : new Date(end).toUTCString()}`,
        );
    };
    const finish = await playUntil(site, Math.max(site.deadline, blocked === 0 ? Date.parse(finishAt!) : 0));
    results.met.push(finish <= site.deadline);
    judge('verdict', onTime === finish <= site.deadline, headline, finish);
    if (blocked === 0)
      judge('night', Math.abs(Date.parse(finishAt!) - finish) < DAY_MS / 2, headline, finish);
    for (const advice of lines.filter((line) => line.includes(' early'))) {
      const changed = await openSite(seed);
      follow(keys, changed.settings);
      changed.shutDown(({ name }) => lines.some((line) => line.includes('@') && line.includes(` ${name} `)));
      const end = await playUntil(changed, site.deadline);
      judge('suggestion', end <= site.deadline, advice, end);
    }
  }
  const right = (all: boolean[]): number => all.filter(Boolean).length;
  console.info(Object.entries(results).map(([kind, all]) => `${kind}: ${right(all)} of ${all.length}`));
  for (const all of [results.verdict, results.suggestion])
    expect(right(all) / all.length).toBeGreaterThanOrEqual(0.9);
});
