/** Requests with the same idempotency key create one run, and are refused if their content differs. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { KEPT_MS } from '../../../../src/core/engine/runs/idempotency-key.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { CLI, jobOf } from '../support/jobs.ts';

let testBed: TestBed;

beforeEach(async () => {
  testBed = await openTestBed();
});

afterEach(() => testBed.close());

const quiet = jobOf(async () => {});
const asked = { by: 'kim', key: 'tonight', asks: { job: 'quiet', options: { a: 1, b: 2 } } } as const;

describe('a request with an idempotency key', () => {
  it('creates one run per idempotency key, no matter how often the request is sent or which engine receives it', async () => {
    const [first, second] = await Promise.all([testBed.engine({ quiet }), testBed.engine({ quiet })]);
    const ask = () => ({ job: 'quiet', ...CLI, request: asked });

    const ids = await Promise.all(
      Array.from({ length: 20 }, (_, i) => (i % 2 === 0 ? first : second).engine.create(ask())),
    );

    expect(new Set(ids).size).toBe(1);
    expect(await first.engine.runs.list({})).toHaveLength(1);
    expect(await second.engine.runOf(asked)).toBe(ids[0]);
  });

  it('treats two requests as the same if only the order of their fields differs', async () => {
    const { engine } = await testBed.engine({ quiet });
    const id = await engine.create({ job: 'quiet', ...CLI, request: asked });

    const turned = { ...asked, asks: { options: { b: 2, a: 1 }, job: 'quiet' } };

    expect(await engine.runOf(turned)).toBe(id);
    expect(await engine.create({ job: 'quiet', ...CLI, request: turned })).toBe(id);
  });

  it('rejects a different request with the same idempotency key, and names the existing run', async () => {
    const { engine } = await testBed.engine({ quiet });
    const id = await engine.create({ job: 'quiet', ...CLI, request: asked });

    const other = { ...asked, asks: { job: 'quiet', options: { a: 1, b: 3 } } };

    await expect(engine.runOf(other)).rejects.toMatchObject({ name: 'KeyReused', run: id });
    await expect(engine.create({ job: 'quiet', ...CLI, request: other })).rejects.toMatchObject({
      name: 'KeyReused',
      run: id,
    });
    expect(await engine.runs.list({})).toHaveLength(1);
  });

  it.each([
    ['another key', { ...asked, key: 'tomorrow' }],
    ['the same key from another user', { ...asked, by: 'lee' }],
  ])('starts a new run for a request with %s', async (_, other) => {
    const { engine } = await testBed.engine({ quiet });
    const id = await engine.create({ job: 'quiet', ...CLI, request: asked });

    expect(await engine.runOf(other)).toBeUndefined();
    expect(await engine.create({ job: 'quiet', ...CLI, request: other })).not.toBe(id);
  });

  it('does not store the idempotency key if the run could not be created', async () => {
    const { engine } = await testBed.engine({ quiet });

    await expect(
      engine.create({ job: 'quiet', ...CLI, options: { name: 1 }, request: asked }),
    ).rejects.toThrow();

    expect(await engine.runOf(asked)).toBeUndefined();
  });

  it('an idempotency key expires after a day, and is never stored in readable form', async () => {
    const { engine } = await testBed.engine({ quiet });
    const redis = testBed.redis.connect();
    await engine.create({ job: 'quiet', ...CLI, request: asked });

    const [key = '', ...more] = await redis.keys('*:request:*');
    const leftMs = await redis.pttl(key);
    redis.disconnect();

    expect(more).toEqual([]);
    expect(key).not.toContain('tonight');
    expect(leftMs).toBeGreaterThan(KEPT_MS / 2);
    expect(leftMs).toBeLessThanOrEqual(KEPT_MS);
  });
});
