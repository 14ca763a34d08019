/** Runs the steps for hypervisors on every stored sample, and on rows that no sample has. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { handbackDir, readHandback } from '../../../../src/core/installation/handback.ts';
import { HYPERVISOR_STEPS } from '../../../../src/migrations/format-2/hypervisors/steps.ts';
import { readStoredRows, type StoredData } from '../../../../src/migrations/stored-data.ts';
import { findStepToRepeat } from '../../../../src/modules/hypervisors/reboot/second-look.ts';
import { listOrphanedChanges } from '../../../../src/modules/hypervisors/tables/hand-back.ts';
import { findUpdateStop } from '../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { PREFIX } from '../../../stored/installation.ts';
import { dumpFolder, dumpRedis, loadFolder, loadRedis } from '../../../stored/sample.ts';
import { openTestBed } from '../../../support/engine.ts';

const STORED = join(import.meta.dirname, '../../../stored');
const SAMPLES = globSync('*/*/about.json', { cwd: STORED }).map(dirname).toSorted();
const AT = '2027-01-11T22:00:00.000Z';

type Row = Readonly<Record<string, unknown>>;

async function openData(now: string, jobs: object = {}): Promise<StoredData> {
  const testBed = await openTestBed();
  const redis = testBed.redis.connect();
  onTestFinished(async () => {
    redis.disconnect();
    await testBed.close();
  });
  const config = { jobs, timezone: 'UTC' } as StoredData['config'];
  return { redis, prefix: PREFIX, stateDir: testBed.stateDir, config, now: new Date(now) };
}

async function migrate(data: StoredData): Promise<void> {
  for (const step of HYPERVISOR_STEPS) await step.run(data);
}

async function read(data: StoredData, table: string): Promise<Record<string, Row>> {
  return Object.fromEntries(await readStoredRows<Row>(data, table));
}

async function write({ redis }: StoredData, table: string, rows: object): Promise<void> {
  for (const [key, row] of Object.entries(rows))
    await redis.hset(`${PREFIX}:table:${table}`, key, JSON.stringify(row));
}

async function dump({ redis, stateDir }: StoredData): Promise<string[]> {
  const keys = (await dumpRedis(redis, PREFIX)).replaceAll(/,"ttlMs":\d+/g, '').split('\n');
  const lasting = keys.filter((line) => /^\{"key":"[^"]*:(table:|audit")/.test(line));
  return [...lasting, dumpFolder(stateDir, (path) => path.startsWith('handback/'))];
}

/** What people rely on: the stops, the reboots, the evidence, and the instructions for undoing changes. */
async function readRecords(data: StoredData) {
  const reboots = Object.entries(await read(data, 'reboots'));
  return {
    breakers: await read(data, 'breakers'),
    reboots: reboots.map(([name, record]) => [name, { ...record, errors: undefined }]),
    evidence: await read(data, 'fix-evidence'),
    applied: await read(data, 'recent-updates'),
    deadlines: Object.entries(await read(data, 'deadlines')).map(([run, { at }]) => [run, at]),
    instructions: (await readHandback(handbackDir(data.stateDir))).map(({ lines }) => lines),
  };
}

const REQUIRED_FIELDS = {
  deadlines: ['due'],
  forecasts: ['dates', 'sections'],
  'plan-obstacles': ['at', 'reasons'],
};

it.for(SAMPLES)(
  'completes the rows of %s, keeps its records, and changes nothing when repeated',
  async (name) => {
    const readPart = (file: string): string => readFileSync(join(STORED, name, file), 'utf8');
    const data = await openData((JSON.parse(readPart('about.json')) as { writtenAt: string }).writtenAt);
    await loadRedis(data.redis, readPart('redis.jsonl'), data.now);
    loadFolder(data.stateDir, readPart('state.jsonl'));
    const before = await readRecords(data);

    await migrate(data);

    expect(await readRecords(data)).toEqual(before);
    for (const [table, fields] of Object.entries(REQUIRED_FIELDS))
      for (const row of Object.values(await read(data, table)))
        expect(Object.keys(row)).toEqual(expect.arrayContaining(fields));
    const files = await readHandback(handbackDir(data.stateDir));
    const ofHypervisors = files.filter(({ id }) => id.startsWith('hypervisor-'));
    expect(listOrphanedChanges(ofHypervisors)).toHaveLength(ofHypervisors.length);

    const migrated = await dump(data);
    await migrate(data);
    expect(await dump(data)).toEqual(migrated);
  },
);

it("starts the open records from today's due dates, and marks the time before as reconstructed", async () => {
  const opened = await openData(AT);
  const fixes = { 'CVE-1': { by: '2027-02-01T12:00' } };
  const data = { ...opened, config: { ...opened.config, patchWithin: '2d', fixes } };
  const update = { package: 'kernel', version: '6.1.177-1', firstSeen: '2027-01-01T00:00:00.000Z' };
  const verdicts = { 'CVE-1': { state: 'needs-reboot', firstCheckedAt: AT } };
  const row = { at: AT, answer: { at: AT, verdicts, updates: { open: [update] } } };
  await write(data, 'fix-evidence', { hv1: row, hv2: row, gone: row });
  await write(data, 'hypervisors', { hv1: { servers: 0 }, hv2: { servers: 0, disabled: 'a new disk' } });

  await migrate(data);
  const edited = { ...data.config, patchWithin: '9d' };
  await migrate({ ...data, config: edited, now: new Date(0) });

  const { hv1, hv2, gone } = await read(data, 'fix-evidence');
  expect(hv1?.records).toEqual([
    { ...update, due: '2027-01-03T00:00:00.000Z' },
    { fix: 'CVE-1', firstSeen: AT, due: '2027-02-01T12:00:00.000Z' },
  ]);
  expect([hv2?.records, gone?.records]).toMatchObject([[{ isOutOfService: true }, {}], undefined]);
  expect(await read(data, 'reconstructed')).toEqual({ updates: { until: Date.parse(AT) } });
});

it('has samples of all ten releases', () => {
  expect(new Set(SAMPLES.map(dirname)).size).toBeGreaterThanOrEqual(10);
});

it('stops the kernel of a failure that 0.7.0 has recorded, until a person resets that', async () => {
  const data = await openData(AT, {
    'reboot-hypervisors': { options: { rings: [{ hypervisors: 2 }, 'all'] } },
  });
  await write(data, 'reboots', { hv1: { at: AT, verdict: 'failed', kernel: '6.1', errors: 0 } });
  const readBreaker = async () =>
    BREAKERS.fromStored((await readStoredRows<never>(data, 'breakers')).get('kernel 6.1')!);

  await migrate(data);
  await migrate(data);

  expect(findUpdateStop({ 'kernel 6.1': await readBreaker() }, { kernel: '6.1' })).toBe('kernel 6.1');
  expect(await data.redis.xlen(`${PREFIX}:audit`)).toBe(1);

  await write(data, 'breakers', { 'kernel 6.1': { state: 'closed', since: AT, why: 'a disk has died' } });
  await migrate(data);
  expect((await readBreaker()).state).toBe('closed');
});

it.for([
  ['servers are waiting for its checks', {}, {}, 'prove hv1'],
  ['a server is waiting for its start', { failedStep: 'start a on hv1' }, {}, 'start a on hv1'],
  ['no server is off', {}, { runningAt: AT }, undefined],
  ['it has been resumed before', { resumes: '1' }, {}, undefined],
  ['it has failed before its reboot', { failedStep: 'state of hv1' }, {}, undefined],
] as const)('looks again after an outage only if 0.6.0 would have: %s', async ([, run, move, step]) => {
  const data = await openData(AT);
  const failure = {
    at: AT,
    verdict: 'failed',
    kernel: '6.1',
    run: 'r',
    reason: { code: 'cloud-unavailable' },
  };
  await write(data, 'reboots', { hv1: failure });
  await write(data, 'server-moves', { a: [{ how: 'stop', run: 'r', startedAt: AT, endedAt: AT, ...move }] });
  await data.redis.hset(`${PREFIX}:run:r`, { failedStep: 'prove hv1', ...run });

  await migrate(data);

  expect(findStepToRepeat((await read(data, 'reboots')).hv1!)).toBe(step);
});

it('lets an old deadline cover all hypervisors, and drops that of a fix', async () => {
  const data = await openData(AT);
  await write(data, 'hypervisors', { hv2: {}, hv1: {} });
  await write(data, 'deadlines', { a: { by: '4d' }, b: { by: 'CVE-1' }, c: { by: '4d', due: [] } });
  await data.redis.hset(`${PREFIX}:run:b`, 'options', '{"fix":"CVE-1"}');

  await migrate(data);

  expect(await read(data, 'deadlines')).toEqual({
    a: { by: '4d', due: ['hv1', 'hv2'] },
    c: { by: '4d', due: [] },
  });
});

it('keeps the reboots and restarts that did not help, under their codes', async () => {
  const data = await openData(AT);
  await write(data, 'rebooted-in-vain', { hv1: { why: '/run/reboot-required' } });
  await write(data, 'restarts-in-vain', {
    db1: 'i1 mariadb was updated',
    db2: '2cc8-5b63 /run/reboot-required',
    db3: 'i1 mariadb was updated',
    'db3 restart': 'i2 updated:mariadb',
  });

  await migrate(data);

  expect((await read(data, 'rebooted-in-vain')).hv1?.signs).toEqual(['reboot-required:']);
  expect(await read(data, 'restarts-in-vain')).toEqual({
    'db1 restart': 'i1 updated:mariadb',
    'db2 reboot': '2cc8-5b63 reboot-required:',
    'db3 restart': 'i2 updated:mariadb',
  });
});

it.for([
  ['has none', {}, '{"hv1 claimed":"2027-01-11"}'],
  ['has a later one', { 'morning mail': '{"hv1 claimed":"2027-01-18"}' }, '{"hv1 claimed":"2027-01-18"}'],
] as const)('leaves a record of the morning mail at a site that %s', async ([, reminders, expected]) => {
  const data = await openData(AT);
  await write(data, 'obstacle-ages', { hv1: { since: { claimed: AT }, reportedOn: '2027-01-11' } });
  await write(data, 'update-reminders', reminders);

  await migrate(data);

  expect(await read(data, 'update-reminders')).toEqual({ 'morning mail': expected });
  expect(await read(data, 'obstacle-ages')).toEqual({ hv1: { since: { claimed: AT } } });
});
