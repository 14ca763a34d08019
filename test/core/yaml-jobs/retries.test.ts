/** A host that a retry has repaired is left alone by later retries and by resumes. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import { isInTree } from '../../../src/common/run-names.ts';
import { RETRY_RUN } from '../../../src/core/actions/retry-run.ts';
import { startRun } from '../../../src/core/actions/start-run.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { canResume, isOver } from '../../../src/core/engine/runs/runs.ts';
import { targetsToRetry } from '../../../src/core/yaml-jobs/targets/target-results.ts';
import { linkRetries } from '../../../src/migrations/format-2/runs/retries.ts';
import { buildHostRows } from '../../../src/migrations/format-4/host-rows.ts';
import { eventually } from '../../support/engine.ts';
import { openWorld, type World } from './support/world.ts';

const KIM = { by: 'kim', why: 'repaired' };
/** Stands for a step that starts a child run, whose word is `child-HOST`. */
const CALL = 'call';
const NAME = '{{ target.name }}';

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

let places = 0;

/** A job on hv1 to hv3 with a `once` step for each word. A step fails if its word is broken, and else traces it. */
async function openJob(words: readonly string[], targets: object = {}) {
  const dir = mkdtempSync(join(world.dir, 'job-'));
  const script = '! grep -qx "$1" "$0/broken" && echo "$1" >>"$0/trace" && echo "$1"';
  const call = { job: { name: 'child', options: { word: `child-${NAME}` } } };
  const child = stringify({
    summary: 'Help',
    options: { word: { type: 'string', required: true } },
    steps: [{ ssh: ['sh', '-c', script, dir, '{{ options.word }}'], on: 'hv1' }],
  });
  const steps = words.map((word, i) =>
    word === CALL
      ? call
      : {
          name: `s${i}`,
          ssh: ['sh', '-c', script, dir, ...word.split('|')],
          ...(!word.includes(NAME) && { on: 'hv1' }),
        },
  );
  const text = stringify({
    summary: 'Try',
    options: { version: { type: 'integer', default: 1 } },
    targets: { from: 'hypervisors', where: { name: ['hv1', 'hv2', 'hv3'] }, ...targets },
    steps,
  });
  const place = `retries${++places}`;
  const { engine } = await world.process({ job: text, child }, { place });
  const config = { dryRun: false, secrets: {}, jobs: { job: { armed: true } } };
  const context = { engine, config, requester: 'local', by: 'kim', via: 'api' } as never;
  const work = async (id: string, ...broken: string[]) => {
    writeFileSync(join(dir, 'broken'), broken.join('\n'));
    writeFileSync(join(dir, 'trace'), '');
    const run = await eventually(`the end of ${id}`, async () => {
      for (const due of await engine.control.due()) if (isInTree(due, id)) await engine.work(due);
      const now = (await engine.runs.get(id))!;
      return (isOver(now.state) || now.state === 'needs-decision') && now;
    });
    return { ...run, traced: readFileSync(join(dir, 'trace'), 'utf8').split('\n').filter(Boolean) };
  };
  return {
    engine,
    prefix: `{${place}}`,
    work,
    get: async (id: string) => (await engine.runs.get(id))!,
    start: async (options: Record<string, Json> = {}) =>
      (await startRun(context, { job: 'job', options, go: true, trigger: { kind: 'cli' } })).id,
    retry: (id: string, { go = true, held = false } = {}) =>
      RETRY_RUN.run({ id, go, held, why: '' }, context),
  };
}

it('offers only the hosts that are still failed, over a chain of retries and from each run in it', async () => {
  const { start, work, retry, get } = await openJob([`a-${NAME}`, `b-${NAME}`], { maxFailed: '100%' });
  const first = await work(await start(), 'b-hv1', 'b-hv2', 'b-hv3');
  const second = await work((await retry(first.id)).id, 'b-hv2', 'b-hv3');
  const third = await work((await retry(second.id)).id, 'b-hv3');

  const fourth = await work((await retry(first.id)).id);

  expect(fourth).toMatchObject({ retryOf: first.id, traced: ['a-hv3', 'b-hv3'] });
  expect(await get(first.id)).toMatchObject({
    retries: [second, third, fourth].map(({ id, state }) => ({ id, state })),
    retriedHosts: [second, third, fourth].map(({ id }, i) => ({
      name: `hv${i + 1}`,
      run: id,
      state: 'repaired',
    })),
  });
  for (const { id } of [first, second, third]) await expect(retry(id)).rejects.toThrow('no host left');
});

it('neither retries nor resumes a host on which a retry or a resume is working, but ignores a dry run', async () => {
  const { start, work, retry, get, engine } = await openJob([NAME]);
  const { id } = await work(await start(), 'hv2');
  await retry(id, { go: false });
  const running = await retry(id);

  await expect(retry(id)).rejects.toThrow(`${running.id} is still working on hv2`);
  await expect(engine.control.resume(id, KIM)).rejects.toThrow('is still working on hv2');
  await work(running.id, 'hv2');
  expect(targetsToRetry(await get(id))).toEqual(['hv2']);

  await engine.control.resume(id, KIM);
  await expect(retry(running.id)).rejects.toThrow(`${id} is still working on hv2`);
  await work(id);
  await expect(engine.control.resume(running.id, KIM)).rejects.toThrow(`${id} has finished hv2`);
});

it('starts one retry if two people ask at once', async () => {
  const { start, work, retry, get } = await openJob([NAME]);
  const { id } = await work(await start(), 'hv1');

  const results = await Promise.allSettled([retry(id), retry(id)]);

  expect(results.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
  expect((await get(id)).retries).toHaveLength(1);
});

it('refuses a retry if the run was resumed after its hosts had been read', async () => {
  const { start, work, engine } = await openJob([NAME]);
  const { id } = await work(await start(), 'hv1');
  const retry = { of: id, seen: await engine.runs.hosts.retryCount('job') };

  await engine.control.resume(id, KIM);

  const late = engine.create({ job: 'job', options: {}, trigger: { kind: 'cli' }, acting: true, retry });
  await expect(late).rejects.toThrow('has just been retried or resumed');
});

it('resumes a run without its repaired host, also a second time', async () => {
  const { start, work, retry, engine } = await openJob([`a-${NAME}`, `b-${NAME}`]);
  const { id } = await work(await start(), 'b-hv2');
  await work((await retry(id)).id);

  await engine.control.resume(id, KIM);
  expect(await work(id, 'b-hv3')).toMatchObject({ state: 'failed', traced: ['a-hv3'] });
  await engine.control.resume(id, KIM);

  expect(await work(id)).toMatchObject({
    state: 'succeeded',
    traced: ['b-hv3'],
    headline: '2 hypervisors succeeded and 1 was skipped.',
  });
});

it('resumes a run in phases with the outputs that the repaired host had given', async () => {
  const words = [`a-${NAME}`, 'between|{{ steps.s0.stdout }}', `b-${NAME}`, 'later', `c-${NAME}`];
  const { start, work, engine } = await openJob(words);
  const { id } = await work(await start(), 'b-hv2');
  await work(await start({ onlyHosts: ['hv2'] }));

  await engine.control.resume(id, KIM);
  expect(await work(id, 'c-hv3')).toMatchObject({ state: 'failed', traced: ['b-hv3', 'later', 'c-hv1'] });
  await engine.control.resume(id, KIM);

  expect(await work(id)).toMatchObject({ state: 'succeeded', traced: ['c-hv3'] });
});

it('does not resume the child run for a repaired host', async () => {
  const { start, work, retry, engine } = await openJob([NAME, CALL]);
  const { id, children } = await work(await start(), 'child-hv1');
  await work((await retry(id)).id);

  await expect(engine.control.resume(children[0]!.id, KIM)).rejects.toThrow('has finished hv1');
});

it('resumes a killed run without the interrupted host that a retry has repaired', async () => {
  const { start, work, retry, get, engine } = await openJob([NAME, CALL]);
  const id = await start();
  expect(await engine.work(id)).toBe('waiting');
  await engine.control.kill(id, KIM);
  // A kill does not stop the child run.
  expect(await work((await get(id)).children[0]!.id)).toMatchObject({ traced: ['child-hv1'] });
  await work((await retry(id)).id);

  await engine.control.resume(id, KIM);

  expect(await work(id)).toMatchObject({
    state: 'succeeded',
    traced: ['hv2', 'child-hv2', 'hv3', 'child-hv3'],
  });
});

it('does not resume a run whose hosts have all been repaired', async () => {
  const { start, work, retry, get, engine } = await openJob([NAME, 'closing']);
  const { id } = await work(await start(), 'hv2');
  await work((await retry(id, { held: true })).id);

  expect(canResume(await get(id))).toBe(false);
  await expect(engine.control.resume(id, KIM)).rejects.toThrow('no host is left');
});

it.each([
  [{ onlyHosts: ['hv3'] }, []],
  [{ onlyHosts: ['hv3'], version: 2 }, ['hv3']],
])('after a run with the options %j, the hosts %j are left to retry', async (options, left) => {
  const { start, work, get } = await openJob([NAME]);
  const { id } = await work(await start(), 'hv3');

  await work(await start(options));

  expect(targetsToRetry(await get(id))).toEqual(left);
});

it('finds the retries of earlier releases in the audit trail', async () => {
  const { start, work, retry, get, prefix } = await openJob([NAME], { maxFailed: '100%' });
  const first = await work(await start(), 'hv1', 'hv2');
  await retry(first.id, { go: false });
  const second = await work((await retry(first.id)).id, 'hv2');
  const third = await work((await retry(second.id)).id);
  const read = () => Promise.all([first, second, third].map(({ id }) => get(id)));
  const expected = await read();
  const redis = world.testBed.redis.connect();
  onTestFinished(() => redis.disconnect());
  for (const { id } of expected) await redis.hdel(`${prefix}:run:${id}`, 'retries', 'retryOf');
  for (const [retried, { id }] of [
    [first, second],
    [second, third],
  ] as const) {
    const entry = { run: id, act: 'create', by: 'kim', why: `retry of ${retried.id}: repaired` };
    await redis.xadd(`${prefix}:audit`, '*', ...Object.entries(entry).flat());
  }
  expect((await get(first.id)).retries).toBeUndefined();

  for (const step of [linkRetries, linkRetries, buildHostRows]) await step({ redis, prefix });

  expect(await read()).toEqual(expected);
});
