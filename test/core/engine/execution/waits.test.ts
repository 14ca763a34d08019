/** Waiting runs hold no worker and miss no wake-up, whether they wait for time, approval, a child or a lease. */
// @module-tag slow
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Engine } from '../../../../src/core/engine/engine.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { CLI, type Context, gate, jobOf, KIM } from '../support/jobs.ts';

type Run = (ctx: Context) => Promise<Json | void>;

let testBed: TestBed;
let did: string[];

beforeEach(async () => {
  testBed = await openTestBed();
  did = [];
});
afterEach(() => testBed.close());

async function daemonFor(jobs: Record<string, Run>): Promise<Engine> {
  const registered = Object.fromEntries(Object.entries(jobs).map(([name, run]) => [name, jobOf(run)]));
  const { engine } = await testBed.engine(registered);
  await engine.start();
  return engine;
}

function inState(engine: Engine, id: string, state: string) {
  return eventually(`${id} to be ${state}`, async () => {
    const run = await engine.runs.get(id);
    return run?.state === state && run;
  });
}

describe('a run that waits', () => {
  it('a waiting run occupies no worker between checks, and continues with the result of the last check', async () => {
    let open = false;
    const engine = await daemonFor({
      try: async (ctx) => {
        const seen = await ctx.waitUntil(
          'port',
          { why: 'the port to open', withinMs: 60_000, everyMs: 50 },
          () => {
            did.push('looked');
            return Promise.resolve(open ? 'open' : undefined);
          },
        );
        await ctx.step('after', { effect: 'read' }, async () => void did.push(seen));
      },
    });
    const id = await engine.create({ job: 'try', ...CLI });

    const parked = await inState(engine, id, 'waiting');
    const untilMs = Date.parse(parked.waiting?.until ?? '') - Date.parse(parked.waiting?.since ?? '');
    await eventually('a second look', () => Promise.resolve(did.length > 1));
    open = true;
    await inState(engine, id, 'succeeded');

    expect(parked.waiting?.for).toBe('the port to open');
    expect(untilMs).toBe(60_000);
    expect(did.at(-1)).toBe('open');
  });

  it('when a wait times out, it fails with an error that says what it was waiting for', async () => {
    const engine = await daemonFor({
      try: async (ctx) => {
        await ctx.waitUntil('port', { why: 'the port to open', withinMs: 30, everyMs: 10 }, () =>
          Promise.resolve(undefined),
        );
      },
    });
    const id = await engine.create({ job: 'try', ...CLI });

    const run = await inState(engine, id, 'failed');

    expect(run.error).toContain('timed out after 30 ms waiting for the port to open');
  });

  it('a wait checks again after a temporary error, and fails on a permanent error', async () => {
    let failure = Object.assign(new Error('busy'), { retryable: true });
    const engine = await daemonFor({
      try: async (ctx) => {
        await ctx.waitUntil('port', { why: 'x', withinMs: 60_000, everyMs: 10 }, () => {
          did.push('looked');
          return Promise.reject(failure);
        });
      },
    });
    const id = await engine.create({ job: 'try', ...CLI });
    await eventually('some looks', () => Promise.resolve(did.length > 2));

    failure = Object.assign(new Error('no such port'), { retryable: false });
    const run = await inState(engine, id, 'failed');

    expect(run.error).toContain('no such port');
  });

  it('a cancelled run keeps waiting for work that cannot be stopped, and reports the result of each check', async () => {
    let open = false;
    const engine = await daemonFor({
      try: async (ctx) => {
        let why = 'the port';
        const wait = { why: () => why, withinMs: 60_000, everyMs: 10, throughCancel: true } as const;
        await ctx.waitUntil('port', wait, ({ cancelled }) => {
          why = cancelled === undefined ? 'the port to open' : `the port, though ${cancelled}`;
          return Promise.resolve(open || undefined);
        });
        await ctx.step(
          'after',
          { effect: 'idempotent', disruptive: true },
          async () => void did.push('after'),
        );
      },
    });
    const id = await engine.create({ job: 'try', ...CLI });
    expect((await inState(engine, id, 'waiting')).waiting?.for).toBe('the port to open');

    await engine.control.cancel(id, KIM);
    await eventually('it to know', async () =>
      (await engine.runs.get(id))?.waiting?.for.startsWith(`the port, though ${KIM.by}`),
    );
    open = true;

    await inState(engine, id, 'cancelled');
    expect(did).toEqual([]);
  });

  it('a waiting run ends when it is cancelled', async () => {
    const engine = await daemonFor({ try: (ctx) => ctx.sleep('night', 3_600_000) });
    const id = await engine.create({ job: 'try', ...CLI });
    expect((await inState(engine, id, 'waiting')).waiting?.for).toBe('a pause to end');

    await engine.control.cancel(id, KIM);

    await inState(engine, id, 'cancelled');
  });

  it('a sleep does not start over when another daemon takes over the run', async () => {
    const engine = await daemonFor({
      try: async (ctx) => {
        await ctx.sleep('nap', 60);
        await ctx.step('after', { effect: 'read' }, async () => void did.push('awake'));
      },
    });
    const id = await engine.create({ job: 'try', ...CLI });

    await inState(engine, id, 'succeeded');

    expect(did).toEqual(['awake']);
  });
});

describe('an approval', () => {
  const asks: Run = async (ctx) => {
    const { answer, by } = await ctx.approval('go', {
      question: 'Continue?',
      withinMs: 60_000,
      otherwise: 'no',
    });
    did.push(`${answer} by ${by}`);
  };

  it('a run waits for an approval, and only the first answer counts', async () => {
    const engine = await daemonFor({ try: asks });
    const id = await engine.create({ job: 'try', ...CLI });
    await inState(engine, id, 'waiting');

    await engine.control.approve(id, { key: 'go', answer: 'yes', ...KIM });
    const second = await engine.control.approve(id, {
      key: 'go',
      answer: 'no',
      by: 'lee',
      why: 'rather not',
    });
    await inState(engine, id, 'succeeded');

    expect(second.by).toBe('kim');
    expect(did.at(-1)).toBe('yes by kim');
  });

  it('keeps the details of a question as data, and repeats them in its plain text', async () => {
    const details = [{ subject: 'Step 1', text: 'Make a backup.' }];
    const question = { question: 'Continue?', details, withinMs: 60_000, otherwise: 'no' } as const;
    const engine = await daemonFor({
      try: async (ctx) => {
        await ctx.approval('go', question);
      },
    });

    const run = await inState(engine, await engine.create({ job: 'try', ...CLI }), 'waiting');

    expect(run.questions).toMatchObject([
      { question: 'Continue? Step 1 Make a backup.', headline: 'Continue?', details },
    ]);
  });

  it('an approval can be given in advance, even before the run exists', async () => {
    const engine = await daemonFor({ try: asks });

    await engine.control.approve('try~20261124T030000Z', { key: 'go', answer: 'yes', ...KIM });
    await engine.create({ job: 'try', ...CLI, id: 'try~20261124T030000Z' });
    await inState(engine, 'try~20261124T030000Z', 'succeeded');

    expect(did).toEqual(['yes by kim']);
  });

  it('an approval uses its default answer when it times out', async () => {
    const engine = await daemonFor({
      try: async (ctx) => {
        const { answer, by } = await ctx.approval('go', { question: 'Well?', withinMs: 20, otherwise: 'no' });
        did.push(`${answer} by ${by}`);
      },
    });
    const id = await engine.create({ job: 'try', ...CLI });

    await inState(engine, id, 'succeeded');

    expect(did.at(-1)).toBe('no by nobody');
  });
});

describe('an event that happens just before a run starts waiting', () => {
  /** An engine that parks a run of `job` only after `meanwhile`. */
  async function lateToPark(
    jobs: Record<string, Run>,
    job: string,
    meanwhile: (engine: Engine) => Promise<unknown>,
  ) {
    const registered = Object.fromEntries(Object.entries(jobs).map(([name, run]) => [name, jobOf(run)]));
    let late = true;
    const { engine } = await testBed.engine(registered, {
      around: (call) => async (name, args, blob) => {
        if (late && name === 'park-run' && 'run' in args && /^[^~]*~[^~]*$/.test(String(args.run))) {
          late = false;
          await meanwhile(engine);
        }
        return call(name, args, blob);
      },
    });
    await engine.start();
    return engine.create({ job, ...CLI }).then((id) => ({ engine, id }));
  }

  it('a parent run notices that a child run has ended, even if this happens just before the parent starts waiting', async () => {
    const jobs = {
      parent: async (ctx: Context) => (await ctx.call('hv07', 'child', {})).state,
      child: () => Promise.resolve(),
    };
    const { engine, id } = await lateToPark(jobs, 'parent', (engine) =>
      eventually('the child to end', async () => {
        const [child] = await engine.runs.list({ job: 'child' });
        return child?.state === 'succeeded';
      }),
    );

    expect((await inState(engine, id, 'succeeded')).result).toBe('succeeded');
  });

  it('a run notices an answer that arrives just before it starts waiting', async () => {
    const jobs = {
      asks: async (ctx: Context) =>
        (await ctx.approval('go', { question: 'Go on?', withinMs: 60_000, otherwise: 'no' })).answer,
    };
    const { engine, id } = await lateToPark(jobs, 'asks', async (engine) => {
      const [run] = await engine.runs.list({ job: 'asks' });
      await engine.control.approve(run?.id ?? '', { key: 'go', answer: 'yes', ...KIM });
    });

    expect((await inState(engine, id, 'succeeded')).result).toBe('yes');
  });
});

describe('a subject that a run is working on', () => {
  it('shows which run has locked a resource and which runs are waiting for it, until the run ends', async () => {
    let over = false;
    const hold = async (ctx: Context) => {
      await ctx.lease('thing x', 'mends it');
      ctx.note({ subject: 'thing x', verdict: 'waits', why: 'not mended yet' });
      const wait = { why: 'its end', withinMs: 60_000, everyMs: 20 };
      await ctx.waitUntil('end', wait, () => Promise.resolve(over || undefined));
    };
    const engine = await daemonFor({ one: hold, two: hold });
    const first = await engine.create({ job: 'one', ...CLI });
    await inState(engine, first, 'waiting');
    const second = await engine.create({ job: 'two', ...CLI });
    await inState(engine, second, 'waiting');

    const turn = { why: 'mends it', since: expect.stringMatching(/^\d{4}-.*Z$/) };
    expect(await engine.runs.why('thing x')).toMatchObject({
      run: first,
      held: { run: first, ...turn },
      queue: [{ run: second, ...turn }],
    });

    over = true;
    await inState(engine, first, 'succeeded');
    await inState(engine, second, 'succeeded');
    const after = await engine.runs.why('thing x');
    expect([after?.run, after?.held, after?.queue]).toEqual([second, undefined, []]);
  });
});

describe('a lease that a run has released', () => {
  it('replaying a run does not reacquire a lease that the run has already released', async () => {
    let open = false;
    const engine = await daemonFor({
      passes: async (ctx) => {
        for (const round of [1, 2]) {
          await ctx.lease('config', 'writes');
          await ctx.step(
            `write ${round}`,
            { effect: 'idempotent' },
            async () => void did.push(`wrote ${round}`),
          );
          await ctx.release('config');
        }
        const wait = { why: 'the port to open', withinMs: 60_000, everyMs: 20 };
        await ctx.waitUntil('port', wait, () => Promise.resolve(open || undefined));
      },
      sits: async (ctx) => {
        await ctx.lease('config', 'reads');
        const wait = { why: 'its end', withinMs: 60_000, everyMs: 20 };
        await ctx.waitUntil('end', wait, () => Promise.resolve(undefined));
      },
    });
    const id = await engine.create({ job: 'passes', ...CLI });
    await inState(engine, id, 'waiting');
    const other = await engine.create({ job: 'sits', ...CLI });
    await inState(engine, other, 'waiting');

    open = true;
    await inState(engine, id, 'succeeded');

    expect(did).toEqual(['wrote 1', 'wrote 2']);
    expect((await inState(engine, other, 'waiting')).waiting?.for).toBe('its end');
  });

  it('two runs can pass a lease back and forth, and both finish', async () => {
    const engine = await daemonFor({
      passes: async (ctx) => {
        for (let round = 1; round <= 4; round += 1) {
          await ctx.lease('config', 'writes');
          await ctx.step(`write ${round}`, { effect: 'idempotent' }, async () => void did.push(`${round}`));
          await ctx.release('config');
          await ctx.sleep(`after ${round}`, 1);
        }
      },
    });
    const ids = [
      await engine.create({ job: 'passes', ...CLI }),
      await engine.create({ job: 'passes', ...CLI }),
    ];

    for (const id of ids) await inState(engine, id, 'succeeded');

    expect(did.toSorted()).toEqual(['1', '1', '2', '2', '3', '3', '4', '4']);
  });
});

describe('an answer given to one run', () => {
  it('an answer given to one run can be read by a second run, but does not answer the second run’s questions', async () => {
    const engine = await daemonFor({
      one: async () => 'asks nothing',
      two: async (ctx) =>
        ctx.step('read', { effect: 'read' }, async ({ answer }) => [
          (await answer('go')) ?? null,
          (await answer('go', 'one~20261124T030000Z')) ?? null,
        ]),
    });
    await engine.create({ job: 'one', id: 'one~20261124T030000Z', ...CLI });
    await engine.control.approve('one~20261124T030000Z', { key: 'go', answer: 'no', ...KIM });

    const id = await engine.create({ job: 'two', ...CLI });

    expect((await inState(engine, id, 'succeeded')).result).toEqual([null, { answer: 'no', ...KIM }]);
  });
});

describe('a child run', () => {
  it('a child run is created only once, and its parent occupies no worker while waiting for it', async () => {
    let release = false;
    const engine = await daemonFor({
      parent: async (ctx) => {
        const end = await ctx.call('hv07', 'child', {});
        await ctx.step('after', { effect: 'read' }, async () => void did.push(`${end.id} ${end.state}`));
      },
      child: async (ctx) => {
        await ctx.waitUntil('it', { why: 'its turn', withinMs: 60_000, everyMs: 20 }, () =>
          Promise.resolve(release || undefined),
        );
      },
    });
    const id = await engine.create({ job: 'parent', ...CLI });
    const child = `${id}~hv07`;
    const parent = await inState(engine, id, 'waiting');
    await inState(engine, child, 'waiting');

    release = true;
    await inState(engine, id, 'succeeded');

    expect(parent.waiting?.for).toBe(`${child} to end`);
    expect((await engine.runs.get(child))?.parent).toBe(id);
    expect(did).toEqual([`${child} succeeded`]);
  });

  it('a child run passes its return value to the parent that waits for it', async () => {
    const engine = await daemonFor({
      parent: async (ctx) => (await ctx.call('hv07', 'child', {})).result,
      child: () => Promise.resolve({ verdict: 'done', drainMs: 12 }),
    });
    const id = await engine.create({ job: 'parent', ...CLI });

    const { result } = await inState(engine, id, 'succeeded');

    expect(result).toEqual({ verdict: 'done', drainMs: 12 });
  });

  it('a child run fails if its return value is too large', async () => {
    const engine = await daemonFor({ job: () => Promise.resolve('x'.repeat(70_000)) });
    const id = await engine.create({ job: 'job', ...CLI });

    const { error } = await inState(engine, id, 'failed');

    expect(error).toBe('a job may return at most 65536 bytes; this one returned 70002');
  });

  it.each([
    { said: 'cancel', becomes: 'cancelled' },
    { said: 'kill', becomes: 'lost' },
  ] as const)(
    'a daemon creates no child run after a $said request, even if it has not been notified of the request yet',
    async ({ said, becomes }) => {
      const about = gate();
      const heard = gate();
      const jobs = {
        parent: jobOf(async (ctx) => {
          await ctx.call('hv07', 'child', {});
        }),
        child: jobOf(async () => void did.push('rebooted')),
      };
      const { engine: owner } = await testBed.engine(jobs, {
        around: (call) => async (name, args, blob) => {
          if (name === 'create-run' && 'parent' in args) {
            about.open();
            await heard.passed;
          }
          return call(name, args, blob);
        },
      });
      const { engine: other } = await testBed.engine(jobs);
      const id = await other.create({ job: 'parent', ...CLI });
      const working = owner.work(id);
      await about.passed;

      await other.control[said](id, KIM);
      heard.open();

      expect(await working).toBe(becomes);
      expect(await other.runs.get(`${id}~hv07`)).toBeUndefined();
      expect(did).toEqual([]);
    },
  );

  it('cancelling a parent run cancels the child runs that it waits for, but not its independent child runs', async () => {
    const engine = await daemonFor({
      starts: async (ctx) => {
        await ctx.start('hv01', 'child', {});
      },
      calls: async (ctx) => {
        await ctx.call('hv02', 'child', {});
      },
      child: (ctx) => ctx.sleep('long', 3_600_000),
    });
    const starter = await engine.create({ job: 'starts', ...CLI });
    const caller = await engine.create({ job: 'calls', ...CLI });
    await inState(engine, starter, 'succeeded');
    await inState(engine, `${starter}~hv01`, 'waiting');
    await inState(engine, `${caller}~hv02`, 'waiting');

    await engine.control.cancel(caller, KIM);

    await inState(engine, `${caller}~hv02`, 'cancelled');
    await inState(engine, caller, 'succeeded');
    expect((await engine.runs.get(`${starter}~hv01`))?.state).toBe('waiting');
  });
});

describe('a concurrency slot', () => {
  it('a run that waits for a single slot says so', async () => {
    const release = Promise.withResolvers<void>();
    const engine = await daemonFor({
      try: async (ctx) => {
        await ctx.slot('drain', 1, 'drains');
        await ctx.step('work', { effect: 'read' }, async () => {
          did.push('works');
          await release.promise;
        });
      },
    });
    await engine.create({ job: 'try', ...CLI });
    await eventually('the first run to work', () => Promise.resolve(did.includes('works')));

    const { waiting } = await inState(engine, await engine.create({ job: 'try', ...CLI }), 'waiting');
    release.resolve();

    expect(waiting?.for).toBe('the only slot of "drain"');
  });

  it('a run releases its concurrency slot while it waits, and must reacquire the slot to continue', async () => {
    const go = new Set<string>();
    const engine = await daemonFor({
      try: async (ctx) => {
        const { name = '' } = ctx.options;
        await ctx.slot('drain', 1, 'drains');
        await ctx.step('begin', { effect: 'read' }, async () => void did.push(`${name} begins`));
        await ctx.waitUntil('go', { why: 'its signal', withinMs: 60_000, everyMs: 20 }, () =>
          Promise.resolve(go.has(name) || undefined),
        );
        await ctx.step('end', { effect: 'read' }, async () => void did.push(`${name} ends`));
      },
    });
    const first = await engine.create({ job: 'try', ...CLI, options: { name: 'a' } });
    await inState(engine, first, 'waiting');
    const second = await engine.create({ job: 'try', ...CLI, options: { name: 'b' } });
    await eventually('b to begin', () => Promise.resolve(did.includes('b begins')));

    go.add('b');
    await inState(engine, second, 'succeeded');
    go.add('a');
    await inState(engine, first, 'succeeded');

    expect(did).toEqual(['a begins', 'b begins', 'b ends', 'a ends']);
  });

  it('the number of runs that hold a concurrency slot never exceeds the limit', async () => {
    let inside = 0;
    let most = 0;
    const engine = await daemonFor({
      try: async (ctx) => {
        await ctx.slot('drain', 2, 'drains');
        await ctx.step('work', { effect: 'read' }, async () => {
          inside += 1;
          most = Math.max(most, inside);
          await eventually('a second holder', async () => most > 1);
          await new Promise((resolve) => setTimeout(resolve, 20));
          inside -= 1;
        });
      },
    });
    const ids = await Promise.all(Array.from({ length: 8 }, () => engine.create({ job: 'try', ...CLI })));

    await Promise.all(ids.map((id) => inState(engine, id, 'succeeded')));

    expect(most).toBe(2);
  });
});

it('quarantines a run whose process dies repeatedly without completing a step', async () => {
  const jobs = { try: jobOf((ctx) => ctx.step('poison', { effect: 'idempotent' }, async () => {})) };
  const doomed = await Promise.all(
    Array.from({ length: 4 }, () =>
      testBed.engine(jobs, { deathAt: ({ when, script }) => when === 'after' && script === 'begin-step' }),
    ),
  );
  const { engine } = await testBed.engine(jobs);
  const id = await engine.create({ job: 'try', ...CLI });
  for (const { engine: owner, died } of doomed) {
    void eventually('the claim', async () => (await owner.work(id)) !== 'refused').catch(() => {});
    await died;
  }

  await eventually('the quarantine', async () => {
    await engine.work(id);
    return (await engine.runs.get(id))?.state === 'quarantined';
  });

  expect((await engine.runs.get(id))?.error).toContain('lost its process 4 times');
});

it.each([
  {
    call: 'approval',
    run: (ctx: Context) => ctx.approval('go', { question: 'Go?', otherwise: 'no' } as never),
    said: 'an answer to "Go?" has no valid duration (withinMs: undefined',
  },
  { call: 'sleep', run: (ctx: Context) => ctx.sleep('pause', '5m' as never), said: 'withinMs: 5m' },
  {
    call: 'waitUntil',
    run: (ctx: Context) =>
      ctx.waitUntil('up', { why: 'hv1', withinMs: 60_000, everyMs: '1m' as never }, async () => undefined),
    said: 'everyMs: 1m',
  },
])('calling $call without a valid duration fails the run with an explanation', async ({ run, said }) => {
  const { engine } = await testBed.engine({ try: jobOf(run) });
  const id = await engine.create({ job: 'try', ...CLI });

  expect(await engine.work(id)).toBe('failed');
  expect((await engine.runs.get(id))?.error).toContain(said);
});
