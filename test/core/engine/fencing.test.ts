/** The checks that Redis itself makes, whatever a daemon believes: each script is called as a stale owner would call it. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FenceLost, RedisDistrusted } from '../../../src/core/engine/errors.ts';
import type { CallScript, ScriptName } from '../../../src/core/engine/redis/scripts.ts';
import { openTestBed, type TestBed, type TestEngine } from '../../support/engine.ts';
import { CLI, jobOf, KIM } from './support/jobs.ts';

type Owner = { readonly run: string; readonly fence: string };

const HOUR_MS = 3_600_000;
const STEP = { key: 'step', record: '{}', timeoutMs: 1000 };
/** The scripts that only the owner of a run may call, with arguments that they would accept from it. */
const OWNERS_SCRIPTS: readonly [ScriptName, object][] = [
  ['begin-step', STEP],
  ['pass-point', STEP],
  ['finish-step', STEP],
  ['renew-run', { leaseMs: HOUR_MS }],
  ['update-run-status', { progress: '{}' }],
  ['acquire-lease', { name: 'hv1', why: '', nth: 1 }],
  ['release-lease', { name: 'hv1', nth: 1 }],
  ['acquire-slot', { name: 'drain', places: 1 }],
  ['park-run', { state: 'queued' }],
  ['decline-run', { node: 'one', why: '', declineMs: 0 }],
  ['end-run', { state: 'succeeded' }],
];

let testBed: TestBed;
let engine: TestEngine<object>['engine'];
let call: CallScript;
let runs = 0;

beforeEach(async () => {
  testBed = await openTestBed();
  ({ engine } = await testBed.engine({ try: jobOf(async () => {}) }, { around: (own) => (call = own) }));
});
afterEach(() => testBed.close());

function createRun(): Promise<string> {
  runs += 1;
  return engine.create({ job: 'try', id: `try~${runs}`, ...CLI });
}

function acquire(run: string, node: string, { leaseMs = HOUR_MS, patienceMs = 0 } = {}) {
  return call('acquire-run', { run, node, leaseMs, patienceMs, mostLosses: 9 });
}

async function own(run: string, node = 'one', leaseMs = HOUR_MS): Promise<Owner> {
  const { verdict, rest } = await acquire(run, node, { leaseMs });
  expect(verdict).toBe('OK');
  return { run, fence: String(rest[0]) };
}

async function verdictOf(script: ScriptName, owner: Owner, args: object): Promise<string> {
  return (await call(script, { ...owner, ...args })).verdict;
}

async function expectAllRefused(owner: Owner, scripts = OWNERS_SCRIPTS): Promise<void> {
  for (const [script, args] of scripts)
    await expect(call(script, { ...owner, ...args }), script).rejects.toThrow(FenceLost);
}

describe('a former owner of a run', () => {
  it('can write nothing once another daemon has taken the run over', async () => {
    const former = await own(await createRun(), 'one', 0);
    const current = await own(former.run, 'two');

    await expectAllRefused(former);
    const child = { run: `${former.run}~child`, parent: former.run, job: 'try', fence: former.fence };
    await expect(call('create-run', child)).rejects.toThrow(FenceLost);
    expect(await verdictOf('begin-step', current, STEP)).toBe('OK');
  });

  it('can write nothing once the same daemon has taken the run up again', async () => {
    const former = await own(await createRun());
    await own(former.run);

    await expectAllRefused(former);
  });

  it('can write nothing once the run has been killed', async () => {
    const former = await own(await createRun());
    await engine.control.kill(former.run, KIM);

    await expectAllRefused(former);
    await expect(
      call('end-run', { ...former, state: (await engine.runs.get(former.run))?.state }),
    ).rejects.toThrow(FenceLost);
  });

  it('can write nothing more once it has parked the run', async () => {
    const former = await own(await createRun());
    await call('park-run', { ...former, state: 'waiting', why: 'a test' });

    // Giving the run back may be repeated, because the reply may have been lost.
    await expectAllRefused(
      former,
      OWNERS_SCRIPTS.filter(([script]) => script !== 'park-run' && script !== 'decline-run'),
    );
  });
});

describe('a daemon does not get a run', () => {
  it('while the lease of its owner lasts', async () => {
    const { run } = await own(await createRun());

    expect((await acquire(run, 'two')).verdict).toBe('BUSY');
  });

  it('while its owner may only have been cut off from Redis', async () => {
    const { run } = await own(await createRun(), 'one', 0);

    expect((await acquire(run, 'two', { patienceMs: HOUR_MS })).verdict).toBe('BUSY');
  });

  it.each<[ScriptName, object]>([
    ['park-run', { state: 'waiting', why: 'a test', wakeInMs: HOUR_MS }],
    ['park-run', { state: 'needs-decision', why: 'a test' }],
    ['end-run', { state: 'failed' }],
  ])('after %s with %j', async (script, args) => {
    const owner = await own(await createRun());
    await call(script, { ...owner, ...args });

    expect((await acquire(owner.run, 'two')).verdict).toBe('NOT_DUE');
  });
});

it.each([
  ['a freeze', () => engine.control.setMode('freeze', KIM), 'FROZEN'],
  ['a halt', () => engine.control.setMode('halt', KIM), 'FROZEN'],
  ['a cancel', (run: string) => engine.control.cancel(run, KIM), 'CANCELLED'],
])(
  'after %s that the owner has not noticed, begins only steps that disrupt nothing',
  async (_, stop, refusal) => {
    const owner = await own(await createRun());

    await stop(owner.run);

    expect(await verdictOf('begin-step', owner, { ...STEP, disruptive: true })).toBe(refusal);
    expect(await verdictOf('begin-step', owner, STEP)).toBe('OK');
  },
);

it('applies a decision only to the journal that the person has seen, and only while the run has no owner', async () => {
  const first = await own(await createRun());
  const decision = { run: first.run, act: 'resume', at: new Date().toISOString(), nonce: 'n', ...KIM };
  expect((await call('amend-journal', { ...decision, expect: first.fence })).verdict).toBe('MOVED');

  const second = await own(first.run);
  await call('end-run', { ...second, state: 'failed' });

  expect((await call('amend-journal', { ...decision, expect: first.fence })).verdict).toBe('MOVED');
  expect((await call('amend-journal', { ...decision, expect: second.fence })).verdict).toBe('OK');
});

it('gives a lease to one run at a time, and lets only that run release it', async () => {
  const [holder, other, third] = [
    await own(await createRun()),
    await own(await createRun()),
    await own(await createRun()),
  ];
  const lease = { name: 'hv1', why: '', nth: 1 };
  await call('acquire-lease', { ...holder, ...lease });

  await call('release-lease', { ...third, ...lease });
  expect(await verdictOf('acquire-lease', other, lease)).toBe('WAIT');
  await call('release-lease', { ...holder, ...lease });
  expect(await verdictOf('acquire-lease', other, lease)).toBe('OK');
});

it('applies the lowest number of places that a run in a slot has asked for', async () => {
  const [alone, other] = [await own(await createRun()), await own(await createRun())];
  await call('acquire-slot', { ...alone, name: 'drain', places: 1 });

  expect(await verdictOf('acquire-slot', other, { name: 'drain', places: 3 })).toBe('WAIT');
});

it.each([
  ['replaced', { epoch: 'another' }],
  ['rolled back', { seq: '0' }],
])('writes nothing to a Redis that was %s', async (_, meta) => {
  const owner = await own(await createRun());
  const redis = testBed.redis.connect();
  await redis.hset('{nightshift}:meta', meta);
  redis.disconnect();

  const others = [
    'acquire-run',
    'amend-journal',
    'create-run',
    'fire-schedule',
    'take-mail',
    'settle-mail',
    'set-row',
  ] as const;
  for (const script of [...OWNERS_SCRIPTS.map(([name]) => name), ...others])
    await expect(call(script, owner), script).rejects.toThrow(RedisDistrusted);
});
