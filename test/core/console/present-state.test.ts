/** Pages say how things stand: refused runs, the history of acts, loads after a move, and releases that cannot be used. */
// @module-tag slow

import { afterAll, beforeAll, expect, it } from 'vitest';
import rebootHypervisors from '../../../jobs/reboot-hypervisors.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { formatRuntime, runStateName } from '../../../src/core/actions/describe-runs.ts';
import { runBadge } from '../../../src/core/console/parts/run-labels.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { DISMISSED_FAILURES } from '../../../src/core/engine/open-failures.ts';
import type { RunBrief } from '../../../src/core/engine/runs/runs.ts';
import { mergeBundle, mergePlan } from '../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { readDowntimeMatrix } from '../../../src/modules/ai-factory/clients/read-downtime-matrix.ts';
import { RELEASES, releaseKey } from '../../../src/modules/ai-factory/releases/release-record.ts';
import { planUpdate } from '../../../src/modules/ai-factory/update/update-plan.ts';
import {
  HYPERVISOR_LOADS,
  SERVER_LISTS,
  SERVER_MOVES,
} from '../../../src/modules/hypervisors/tables/servers.ts';
import { changeServer } from '../../../src/modules/hypervisors/tables/steps/change-servers.ts';
import { AT, announced, caseOf, INVENTORY, obtained } from '../../modules/ai-factory/support/releases.ts';
import { LARGE_SITE, storeLargeRound } from '../../modules/hypervisors/support/large-round.ts';
import { CLI, jobOf, KIM } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';

let server: TestServer;
let kim: ConsoleClient;
let refused: string;

const put = (table: string, key: string, value: Json) =>
  server.engine.control.setRow({ table, key, value }, KIM);
const read = async (path: string) => (await kim.open(path)).text;

/** hv2 had three servers. One is stopped, and one has been moved to hv3 since. */
async function storeMove(now: number): Promise<void> {
  const size = { vcpus: 4, ramMb: 8192, diskGb: 0 };
  const capacity = { vcpus: 64, ramMb: 128 * 1024, diskGb: 0 };
  const servers = Object.entries({ web: 'ACTIVE', db: 'ACTIVE', old: 'SHUTOFF' }).map(([id, status]) => ({
    id,
    name: id,
    projectId: 'p',
    status,
    ramMb: 8192,
    vcpus: 4,
  }));
  await put(SERVER_LISTS, 'hv2', servers);
  const { control } = server.engine;
  await put(SERVER_LISTS, 'hv3', []);
  for (const [key, count] of Object.entries({ hv2: 3, hv3: 0 })) {
    const used = { vcpus: 4 * count, ramMb: 8192 * count, diskGb: 0 };
    await control.setRow(
      { table: HYPERVISOR_LOADS, key, value: { at: now - 1000, servers: count, capacity, used } },
      KIM,
    );
  }
  await control.observe((scope) => changeServer(scope, 'web', { from: 'hv2', to: 'hv3' }, () => size));
  const move = {
    name: 'web',
    how: 'live',
    from: 'hv2',
    to: 'hv3',
    startedAt: now,
    endedAt: now,
    run: 'r',
  } as const;
  await control.setRow({ table: SERVER_MOVES, key: 'web', value: [move] }, KIM);
}

beforeAll(async () => {
  const asks = jobOf(async (ctx) => {
    await ctx.approval('step-1', { question: 'Restart the switch?', withinMs: DAY_MS, otherwise: 'no' });
    ctx.report({ headline: 'Nothing was restarted.', code: 'not-approved' });
  });
  const schedule = {
    cron: '0 0 29 2 *',
    zone: 'UTC',
    overlap: 'skip',
    catchUp: 'none',
    options: {},
    acting: false,
  } as const;
  server = await openTestServer({
    jobs: { asks: { ...asks, title: 'Network upkeep' }, 'reboot-hypervisors': rebootHypervisors },
    settings: `${LARGE_SITE}\ntimezone: UTC`,
    engine: {
      schedules: [
        { ...schedule, job: 'asks' },
        { ...schedule, job: 'reboot-hypervisors', cron: '30 22 * * *', acting: true },
      ],
    },
  });
  const { engine } = server;
  refused = await engine.create({ ...CLI, job: 'asks' });
  await engine.work(refused);
  await server.post(`/api/v1/runs/${refused}/approve`, { key: 'step-1', answer: 'no' });
  await engine.work(refused);
  await storeLargeRound(engine, Date.now(), 2);
  await storeMove(Date.now());
  kim = await ConsoleClient.signedIn(server.url, OPERATE);
});
afterAll(() => server.close());

it.each([
  ['not-approved', 'not approved', 'held'],
  ['held-back', 'held back', 'held'],
  ['partly-held-back', 'partly held back', 'held'],
  [undefined, 'succeeded', 'done'],
])('calls a run that ended with the outcome %s "%s"', (outcome, word, tone) => {
  const run = { id: 'a~1', state: 'succeeded', acting: true, outcome } as RunBrief;

  expect([runBadge(run), runStateName(run)]).toEqual([{ word, tone }, word]);
});

it('gives no negative duration to a run that has started while the page was being read', () => {
  expect(formatRuntime({ startedAt: new Date(400).toISOString() }, new Date(0))).toBe('0 s so far');
});

it('shows a refused run with the question that was answered, and with its dismissal', async () => {
  await server.engine.control
    .via('console')
    .setRow({ table: DISMISSED_FAILURES, key: refused, value: refused }, KIM);

  expect(await read(`/runs/${refused}`)).toMatch(
    /Not approved.*kim dismissed the failure.*kim answered no to "Restart the switch\?"/,
  );
});

it('records until when a schedule was paused', async () => {
  const until = new Date(Date.now() + 3 * DAY_MS).toISOString().slice(0, 10);
  await server.post('/api/v1/jobs/asks/pause', { until: `${until}T12:34:00Z` });

  expect(await read('/activity')).toMatch(/kim paused the schedule of asks, ending on .* 12:34/);
});

it('finds activity by the title that it shows', async () => {
  expect(await read('/activity?q=network+upkeep')).toContain('answered no');
  expect(await read('/activity?q=storage+upkeep')).not.toContain('answered no');
});

it('counts a moved server on its new hypervisor, and not on the old one', async () => {
  expect(await read('/hypervisors/hv2')).toMatch(/Memory ?16 ?of 128 GiB/);
  expect(await read('/hypervisors/hv3')).toMatch(/Memory ?8 ?of 128 GiB.*Servers ?1.*web/);
});

it('plans to migrate neither a stopped server nor one that has left', async () => {
  expect(await read('/')).toMatch(/To migrate.*hv2 ?\d\d:\d\d ?1 server/);
});

it('says that a group without hypervisors is empty', async () => {
  expect(await read('/hypervisors?aggregate=gone')).toContain('There are no hypervisors in gone.');
});

it('gives no downtime and no approval for a release whose bundle was refused', async () => {
  const release = mergeBundle(
    caseOf(announced()),
    { ...obtained(), state: 'refused', why: 'its checksum is wrong' },
    AT,
  );
  const plan = planUpdate({
    release,
    cases: [release],
    matrix: await readDowntimeMatrix(),
    inventory: INVENTORY,
    guide: { state: 'none' },
    names: [],
  });
  await put(RELEASES, releaseKey(release), mergePlan(release, plan, AT));

  const text = await read('/releases');

  expect(text).toContain('Its checksum is wrong');
  expect(text).not.toMatch(/Downtime|Approval/);
});
