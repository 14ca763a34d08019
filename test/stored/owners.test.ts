/** The samples of all releases show the same findings, exemptions and notices after the migration. */
// @module-tag slow
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Json } from '../../src/core/engine/job.ts';
import { asConverted, type DeclaredTable } from '../../src/core/engine/table-name.ts';
import { OWNER_STEPS } from '../../src/migrations/format-2/owners/steps.ts';
import { readStoredRows, type StoredData } from '../../src/migrations/stored-data.ts';
import { readNoticeRecords } from '../../src/modules/hypervisors/notices/notice-records.ts';
import { restartStatus } from '../../src/modules/hypervisors/notices/restart-dates/restart-notices.ts';
import { NOTICE_RECEIPTS } from '../../src/modules/hypervisors/tables/owner-notices.ts';
import { type FindingsContext, readOpenFindings } from '../../src/modules/patching/actions/open-findings.ts';
import { PATCH_NOTICES } from '../../src/modules/patching/tables.ts';
import { CHOSEN_FOLDER, RELAY } from '../migrations/format-2/owners/mail-settings.ts';
import { openTestBed, type TestBed } from '../support/engine.ts';
import { dumpRedis, loadRedis, readLines } from './sample.ts';

const PREFIX = '{nightshift}';
const SAMPLES = globSync('*/*/redis.jsonl', { cwd: import.meta.dirname })
  .map(dirname)
  .toSorted();

let testBed: TestBed;
let redis: Redis;
beforeAll(async () => {
  testBed = await openTestBed();
  redis = testBed.redis.connect();
});
afterAll(async () => {
  redis.disconnect();
  await testBed.close();
});

/** Loads the tables and the outbox, and leaves out the runs. */
async function load(sample: string, mail: StoredData['config']['mail']): Promise<StoredData> {
  const read = (file: string) => readFileSync(join(import.meta.dirname, sample, file), 'utf8');
  const now = new Date((JSON.parse(read('about.json')) as { writtenAt: string }).writtenAt);
  const keys = readLines<{ key: string }>(read('redis.jsonl')).filter(({ key }) =>
    /:(table|outbox)\b/.test(key),
  );
  await redis.flushdb();
  await loadRedis(redis, keys.map((key) => JSON.stringify(key)).join('\n'), now);
  return {
    redis,
    prefix: PREFIX,
    stateDir: testBed.stateDir,
    config: { jobs: {}, timezone: 'UTC', mail },
    now,
  };
}

async function migrate(data: StoredData): Promise<void> {
  for (const step of OWNER_STEPS) await step.run(data);
}

const dumpTables = () => dumpRedis(redis, `${PREFIX}:table`);

function readerOf(data: StoredData) {
  return async <Row extends Json>(table: DeclaredTable<Row>): Promise<Map<string, Row>> => {
    const { name, fromStored } = asConverted<Row>(table);
    return new Map(
      Array.from(await readStoredRows<Json>(data, name), ([key, row]) => [key, fromStored(row)]),
    );
  };
}

/** What the views of today's release show. */
async function look(data: StoredData) {
  const rows = readerOf(data);
  const context = { control: { rows }, config: data.config, now: data.now } as unknown as FindingsContext;
  const { servers, granted } = await readOpenFindings(context);
  const { notices } = await readNoticeRecords(rows);
  const receipts = await rows(NOTICE_RECEIPTS);
  return {
    findings: Object.fromEntries(servers.map(({ id, findings, owner }) => [id, { findings, owner }])),
    granted,
    told: Object.fromEntries(Array.from(await rows(PATCH_NOTICES), ([key, { told }]) => [key, told])),
    notices: Object.fromEntries(
      Array.from(notices, ([id, notice]) => {
        const facts = {
          owner: notice.email ?? undefined,
          notice,
          receipt: receipts.get(notice.restart?.receipt ?? ''),
        };
        const { email, at, delivery } = notice;
        return [id, { email, at, delivery, restart: restartStatus(facts, 48, data.now.getTime()).kind }];
      }),
    ),
  };
}

it('has samples of ten releases', () => {
  expect(new Set(SAMPLES.map(dirname)).size).toBeGreaterThanOrEqual(10);
});

it.each(SAMPLES)('shows the same of %s as before, and a second pass changes nothing', async (sample) => {
  const data = await load(sample, RELAY);
  const before = await look(data);

  await migrate(data);
  const once = await dumpTables();
  await migrate(data);

  expect(await look(data)).toEqual(before);
  expect(await dumpTables()).toBe(once);
});

it('names the servers with findings that 0.1.0 has stored only with their owners', async () => {
  const data = await load('0.1.0/cloud', RELAY);

  await migrate(data);

  const servers = await readStoredRows<{ name: string }>(data, 'patch-servers');
  expect(servers.size).toBe(await redis.hlen(`${PREFIX}:table:patch-cases`));
  expect([...servers.values()].map(({ name }) => name)).toContain('db-9');
});

describe.each(SAMPLES.filter((sample) => /cloud|rule/.test(sample)))('the notices of %s', (sample) => {
  /** As if the mails that the relay took had gone to a folder. */
  async function loadWithFolder(mail: StoredData['config']['mail']): Promise<StoredData> {
    const data = await load(sample, mail);
    const states = `${PREFIX}:outbox:state`;
    for (const id of await redis.hkeys(`${PREFIX}:outbox`)) await redis.hset(states, id, 'folder');
    return data;
  }

  it.each([
    ['still has no relay', undefined],
    ['has a relay now', RELAY],
  ])('are due again if they only reached the default folder of a site that %s', async (_, mail) => {
    const data = await loadWithFolder(mail);
    const before = await look(data);

    await migrate(data);
    const once = await dumpTables();
    await migrate(data);

    const { notices, told, findings, granted } = await look(data);
    expect(Object.values(before.notices).map(({ delivery }) => delivery.kind)).toContain('delivered');
    expect(Object.keys(notices)).toEqual(Object.keys(before.notices));
    for (const notice of Object.values(notices))
      expect(notice).toMatchObject({
        delivery: { kind: 'undelivered', lacksRelay: true },
        restart: 'unannounced',
      });
    expect(Object.values(told).flatMap(Object.keys)).toEqual([]);
    expect([findings, granted]).toEqual([before.findings, before.granted]);
    expect(await dumpTables()).toBe(once);
  });

  it('stay valid in a folder that the site has chosen', async () => {
    const data = await loadWithFolder(CHOSEN_FOLDER);
    const before = await look(data);

    await migrate(data);

    expect(await look(data)).toEqual(before);
  });
});

it('takes back the escalations, requests and announcements of a site without a relay', async () => {
  const data = await load('0.10.0/cloud', undefined);
  await redis.del(`${PREFIX}:outbox`);
  const set = (table: string, key: string, row: Json) =>
    redis.hset(`${PREFIX}:table:${table}`, key, JSON.stringify(row));
  const [receipt] = (await readStoredRows(data, 'restart-receipts')).keys();
  const [server] = Object.keys((await look(data)).told['alice@alpha.example']!);
  await set('patch-escalated', 'latest', [{ id: server! }, { id: 'without owner' }]);
  await set('owner-news', 'request 1', { receipt: receipt! });
  await set('announced-rounds', 'reboot-hypervisors', { addresses: ['all@example.org'] });
  await set('release-updates', 'AI Factory 3.0.0', { run: 'update', told: [{ who: 'tenants' }] });

  await migrate(data);

  const rowsOf = async (table: string) => [...(await readStoredRows(data, table)).values()];
  expect(await rowsOf('patch-escalated')).toEqual([[{ id: 'without owner' }]]);
  expect(await rowsOf('owner-news')).toEqual([]);
  expect(await rowsOf('announced-rounds')).toEqual([]);
  expect(await rowsOf('release-updates')).toEqual([{ run: 'update', told: [] }]);
});
