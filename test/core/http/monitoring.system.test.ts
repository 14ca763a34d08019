/** The shipped alert rules and dashboard on a real Prometheus that scrapes two daemons of a troubled installation. */

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { CAMPAIGN_JOB } from '../../../src/modules/hypervisors/names/jobs.ts';
import { FORECASTS } from '../../../src/modules/hypervisors/tables/forecasts.ts';
import { LAST_SEEN } from '../../../src/modules/hypervisors/tables/last-seen.ts';
import { REBOOTS } from '../../../src/modules/hypervisors/tables/reboots.ts';
import { PATCH_TOTALS, TOTALS_ROW } from '../../../src/modules/patching/tables.ts';
import { HAS_PROMETHEUS, startPrometheus } from '../../support/monitoring.ts';
import { CLI, jobOf, KIM } from '../engine/support/jobs.ts';
import { openTestServer, READ, type TestServer } from './support/server.ts';

const FOLDER = join(import.meta.dirname, '../../../config/monitoring');
const RULES = join(FOLDER, 'alerts.yaml');
const at = '2025-01-01T00:00:00.000Z';
const NOW = Date.now();
const MISSED_FIX = 'fixes: { CVE-1: { by: 2025-01-08, fixedIn: { debian 12: { kernel: 6.1.119-1 } } } }';
const seen = {
  at,
  up: true,
  aggregates: [],
  servers: 1,
  answer: { at, need: 'yes', why: '', running: '6.1.0-18', next: '6.1.0-28' },
};
const ROWS = [
  ...['hv01', 'hv02', 'hv03'].map((name) => [LAST_SEEN, name, seen] as const),
  [REBOOTS, 'hv03', { at, verdict: 'failed', kernel: '6.1.0-28', why: 'did not come back', run: 'r' }],
  [
    FORECASTS,
    CAMPAIGN_JOB,
    {
      at: new Date(NOW).toISOString(),
      finishAt: new Date(NOW + 2.5 * DAY_MS).toISOString(),
      dates: { hv01: NOW + 2.5 * DAY_MS, hv02: NOW + 2.5 * DAY_MS, hv03: NOW + 2.5 * DAY_MS },
      sections: [],
    },
  ],
  [
    PATCH_TOTALS,
    TOTALS_ROW,
    { servers: { compliant: 7 }, groups: [{ rule: 'critical', since: at, due: at, count: 4 }] },
  ],
] as const;

describe.skipIf(!HAS_PROMETHEUS)('monitoring', () => {
  let server: TestServer;
  let prometheus: Awaited<ReturnType<typeof startPrometheus>>;
  const api = async <T>(path: string) =>
    ((await (await fetch(`${prometheus.url}/api/v1/${path}`)).json()) as { data: T }).data;

  beforeAll(async () => {
    server = await openTestServer({
      settings: `dryRun: false\n${MISSED_FIX}`,
      jobs: { backup: jobOf(() => Promise.reject(new Error('broken'))) },
    });
    const { engine } = server;
    for (const [table, key, value] of ROWS)
      await engine.control.setRow({ table: table as string, key, value }, KIM);
    await engine.work(await engine.create({ ...CLI, job: 'backup', options: {} }));
    await engine.control.setMode('freeze', KIM);
    const daemons = ['a', 'b'].map((instance) => ({
      targets: [new URL(server.url).host],
      labels: { instance },
    }));
    prometheus = await startPrometheus(
      JSON.stringify({
        global: { scrape_interval: '2s', evaluation_interval: '1s' },
        rule_files: [RULES],
        scrape_configs: [
          { job_name: 'nightshift', authorization: { credentials: READ }, static_configs: daemons },
        ],
      }),
    );
  });
  afterAll(() => Promise.all([prometheus.stop(), server.close()]));

  it('Prometheus raises one alert for each problem', async () => {
    const summaries = async () =>
      (await api<{ alerts: { annotations: { summary: string } }[] }>('alerts')).alerts
        .map(({ annotations }) => annotations.summary)
        .toSorted();

    await expect
      .poll(summaries, { interval: 250 })
      .toEqual([
        'Hypervisors out of service after a failed reboot: 1',
        'Maintenance has been frozen for a day',
        'No job has checked the hypervisors for eight days',
        'Overdue patch findings under the rule critical: 4',
        'The job backup is failing',
        'The reboot campaign is expected to miss its deadline',
      ]);
  });

  it('every dashboard panel has data, and nothing is counted twice', async ({ onTestFinished }) => {
    // A frozen campaign has no date.
    await server.engine.control.setMode('', KIM);
    onTestFinished(() => server.engine.control.setMode('freeze', KIM));
    const { panels } = JSON.parse(readFileSync(join(FOLDER, 'dashboard.json'), 'utf8')) as {
      panels: { title: string; targets: [{ expr: string }] }[];
    };
    const values = async (expr: string) => {
      const query = encodeURIComponent(expr.replace('$job', 'nightshift'));
      const { result } = await api<{ result: { value: [number, string] }[] }>(`query?query=${query}`);
      return result.map(({ value }) => Number(value[1])).toSorted((a, b) => a - b);
    };
    const shown = async () =>
      Object.fromEntries(
        await Promise.all(panels.map(async ({ title, targets }) => [title, await values(targets[0].expr)])),
      );
    await expect.poll(() => values('nightshift_redis_up')).toEqual([1, 1]);

    await expect.poll(shown).toEqual({
      Daemons: [0],
      'Failing jobs': [1],
      'Decisions needed': [0],
      'Campaign: days left': [2.5],
      'Blocked hypervisors': [1],
      'Fleet last checked': [Date.parse(at)],
      'Hypervisors by state': [1, 2],
      'Hypervisors by kernel': [1, 2],
      'Overdue findings by rule': [4],
      'Findings by age': [4],
      'Servers by compliance': [7],
      'Open runs by state': [0, 0, 0, 0],
    });
  });

  it('Prometheus alerts on persistent problems: a stopped daemon, Redis errors, pending decisions and stuck mails', () => {
    const causes = [
      ['NightshiftDown', 'up', 0],
      ['NightshiftCannotWork', 'nightshift_healthy', 0],
      ['NightshiftRedisDown', 'nightshift_redis_up', 0],
      ['NightshiftRedisLostData', 'nightshift_redis_doubted', 1],
      ['NightshiftDecisionNeeded', 'nightshift_runs{state="needs-decision"}', 1],
      ['NightshiftMailsStuck', 'nightshift_mails_waiting', 3],
    ] as const;
    const tests = causes.map(([alert, series, value]) => ({
      interval: '1m',
      input_series: [{ series, values: `${value}+0x200` }],
      promql_expr_test: [
        {
          expr: `count(ALERTS{alertname="${alert}",alertstate="firing"})`,
          eval_time: '190m',
          exp_samples: [{ labels: '{}', value: 1 }],
        },
      ],
    }));

    expect(testRules(tests)).toContain('SUCCESS');
  });

  it('Prometheus alerts if one Nightshift installation is down while another is up, and ignores unrelated scrape targets', () => {
    const series = {
      'up{job="prod",instance="a"}': '1 0x20',
      'nightshift_redis_up{job="prod",instance="a"}': '1 stale',
      'up{job="test",instance="b"}': '1 0x20',
      'up{job="test",instance="c"}': '1x20',
      'nightshift_redis_up{job="test",instance="c"}': '1x20',
      'up{job="node",instance="d"}': '0x20',
    };
    const test = {
      interval: '1m',
      input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
      promql_expr_test: [
        {
          expr: 'count by (job) (ALERTS{alertname="NightshiftDown",alertstate="firing"})',
          eval_time: '15m',
          exp_samples: [{ labels: '{job="prod"}', value: 1 }],
        },
      ],
    };

    expect(testRules([test])).toContain('SUCCESS');
  });

  function testRules(tests: readonly object[]): string {
    const file = join(server.testBed.stateDir, 'rule-tests.json');
    writeFileSync(file, JSON.stringify({ rule_files: [RULES], tests }));
    return execFileSync('promtool', ['test', 'rules', file], { encoding: 'utf8' });
  }
});
