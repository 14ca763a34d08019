/** The migration turns a run that was waiting for owners into a row, with its dates, questions and notices. */
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { openTestBed } from '../support/engine.ts';
import { PREFIX } from './installation.ts';
import { type Amend, LAST_OF_FORMAT_1, load } from './next-release.ts';

const RUN = 'reboot-hypervisors~20261123T220500Z~hv12';
const DATES = { since: '2026-11-23T22:05:00.000Z', until: '2026-12-07T22:05:00.000Z' };

async function migrateSample(release: string, amend?: Amend) {
  const testBed = await openTestBed();
  const redis = testBed.redis.connect();
  onTestFinished(async () => {
    redis.disconnect();
    await testBed.close();
  });
  await load(testBed, release, 'cloud', amend);
  const rows = async (table: string) =>
    (await redis.hvals(`${PREFIX}:table:${table}`)).map((text) => JSON.parse(text));
  return { rows, run: await redis.hgetall(`${PREFIX}:run:${RUN}`) };
}

it.each(['0.1.0', '0.5.0', LAST_OF_FORMAT_1])(
  'ends the waiting run of %s, and keeps its wait',
  async (release) => {
    const { rows, run } = await migrateSample(release);

    expect([run.state, run.outdated]).toEqual(['succeeded', undefined]);
    expect(await rows('waits')).toMatchObject([
      { run: RUN, ...DATES, rebootedBy: 'campaign', options: { owners: { ask: true } } },
    ]);
    const question = { run: RUN, deadline: DATES.until };
    expect(await rows('owner-questions')).toMatchObject([question, question]);
    expect((await rows('owner-notices')).filter((notice) => notice.run === RUN)).toHaveLength(2);
  },
);

it('restores the questions of a run whose owners had all agreed, and that was waiting for its window', async () => {
  const consent = { id: 'gpu', name: 'gpu-29', by: 'link', askedIn: { status: 'ACTIVE', locked: false } };
  const { rows } = await migrateSample(LAST_OF_FORMAT_1, async (redis: Redis) => {
    const [journal, key] = [`${PREFIX}:run:${RUN}:journal`, 'answers of the owners on hv12'];
    const step = JSON.parse((await redis.hget(journal, key))!);
    await redis.hset(journal, key, JSON.stringify({ ...step, state: 'done', value: { agreed: [consent] } }));
    await redis.del(`${PREFIX}:table:waits`, `${PREFIX}:table:owner-questions`);
  });

  expect(await rows('waits')).toMatchObject([{ run: RUN, since: DATES.since }]);
  expect(await rows('owner-questions')).toMatchObject([{ run: RUN, askedIn: consent.askedIn }]);
});
