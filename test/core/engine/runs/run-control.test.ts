/** Leases, freeze, halt, cancel, kill and deadlines across engines. A repeated write counts only once. */
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Engine } from '../../../../src/core/engine/engine.ts';
import type { CallScript } from '../../../../src/core/engine/redis/scripts.ts';
import { eventually, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { CLI, type Context, gate, jobOf, KIM, until } from '../support/jobs.ts';

type Run = (ctx: Context) => Promise<void>;

let testBed: TestBed;
let redis: Redis;
let did: string[];

beforeEach(async () => {
  testBed = await openTestBed();
  redis = testBed.redis.connect();
  did = [];
});
afterEach(async () => {
  redis.disconnect();
  await testBed.close();
});

async function engineFor(
  run: Run,
  options: { timeoutMs?: number; around?: (call: CallScript) => CallScript } = {},
) {
  const { timeoutMs, ...others } = options;
  const test: TestEngine<object> = await testBed.engine({ try: jobOf(run, timeoutMs) }, others);
  return test.engine;
}

function create(engine: Engine, name?: string): Promise<string> {
  return engine.create({ job: 'try', ...CLI, options: name === undefined ? {} : { name } });
}

async function stateOf(engine: Engine, id: string): Promise<string | undefined> {
  return (await engine.runs.get(id))?.state;
}

async function inState(engine: Engine, id: string, state: string): Promise<void> {
  await eventually(`${id} to be ${state}`, async () => (await stateOf(engine, id)) === state);
}

/** Lets the time limit of a run pass now. A short limit could pass too early on a busy machine. */
async function passDeadline(id: string): Promise<void> {
  await redis.hset(`{nightshift}:run:${id}`, 'deadline', Date.now());
}

/** A step that signals when it begins, and continues when allowed. */
function held(begun: () => void, go: Promise<void>) {
  return async () => {
    begun();
    await go;
  };
}

describe('a lease', () => {
  it.each([
    { holder: 'ends', away: undefined },
    { holder: 'is cancelled', away: (engine: Engine, id: string) => engine.control.cancel(id, KIM) },
    { holder: 'is killed', away: (engine: Engine, id: string) => engine.control.kill(id, KIM) },
    { holder: 'gives it up early', away: undefined },
  ])('a lease goes to the run that requested it first when its holder $holder', async ({ holder, away }) => {
    const holding = gate();
    const leave = gate();
    const after = gate();
    const engine = await engineFor(async (ctx) => {
      const { name = '' } = ctx.options;
      await ctx.lease('hypervisor hv1', `${name} drains it`);
      did.push(`${name} has it`);
      if (name !== 'first') return;
      await ctx.step('work', { effect: 'idempotent', disruptive: true }, async ({ revoked, signal }) => {
        holding.open();
        await Promise.race([leave.passed, until(revoked), until(signal)]);
      });
      if (holder !== 'gives it up early') return;
      await ctx.release('hypervisor hv1');
      await ctx.step('rest', { effect: 'read' }, () => after.passed);
    });
    await engine.start();
    const first = await create(engine, 'first');
    await holding.passed;
    const second = await create(engine, 'second');
    await inState(engine, second, 'waiting');
    const third = await create(engine, 'third');
    await inState(engine, third, 'waiting');
    expect((await engine.runs.get(third))?.waiting?.for).toBe(
      `"hypervisor hv1", which is held by ${first} (first drains it)`,
    );

    if (away === undefined) leave.open();
    else await away(engine, first);

    await inState(engine, third, 'succeeded');
    expect(did).toEqual(['first has it', 'second has it', 'third has it']);
    expect(await stateOf(engine, second)).toBe('succeeded');
    after.open();
    await eventually(
      'nobody to hold it',
      async () => (await redis.exists('{nightshift}:lease:hypervisor hv1')) === 0,
    );
  });

  it('a run does not wait for a lease if it already holds the lease or is a dry run', async () => {
    const engine = await engineFor(async (ctx) => {
      await ctx.lease('fleet', 'once');
      await ctx.lease('fleet', 'twice');
      await ctx.step('inside', { effect: 'read' }, async () => {
        if (!ctx.acting) return;
        const dry = await engine.create({ job: 'try', ...CLI, acting: false });
        did.push(`dry run ${await engine.work(dry)}`);
      });
    });
    const id = await create(engine);

    expect(await engine.work(id)).toBe('succeeded');
    expect(did).toEqual(['dry run succeeded']);
  });

  it('a run keeps its lease when its daemon dies and another daemon continues it', async () => {
    const run: Run = async (ctx) => {
      await ctx.lease('fleet', 'mine');
      await ctx.step('work', { effect: 'idempotent' }, async () => void did.push(ctx.runId));
    };
    const first = await testBed.engine(
      { try: jobOf(run) },
      { deathAt: ({ when, script }) => when === 'before' && script === 'finish-step' },
    );
    const engine = await engineFor(run);
    const dead = await first.engine.create({ job: 'try', ...CLI });
    void first.engine.work(dead);
    await first.died;
    const other = await create(engine);

    expect(await engine.work(other)).toBe('waiting');
    await eventually('the take-over', async () => (await engine.work(dead)) === 'succeeded');
    expect(await engine.work(other)).toBe('succeeded');
    expect(did).toEqual([dead, dead, other]);
  });

  it('waiting for a lease blocks only one branch of a run, and the run pauses once the other branch has finished', async () => {
    const release = gate();
    const working = gate();
    const finish = gate();
    const engine = await engineFor(async (ctx) => {
      if (ctx.options.name === 'holder') {
        await ctx.lease('hv1', 'held');
        await ctx.step('hold', { effect: 'read' }, held(working.open, release.passed));
        return;
      }
      await Promise.all([
        ctx.lease('hv1', 'wanted').then(() => did.push('has hv1')),
        ctx
          .step('one', { effect: 'idempotent' }, async () => void did.push('one'))
          .then(() => ctx.step('two', { effect: 'idempotent' }, () => finish.passed))
          .then(() => did.push('two')),
      ]);
    });
    const holder = await create(engine, 'holder');
    const holding = engine.work(holder);
    await working.passed;
    const id = await create(engine);
    const first = engine.work(id);
    await eventually('step two', async () => (await engine.runs.get(id))?.steps.length === 2);
    expect(await stateOf(engine, id)).toBe('running');
    finish.open();

    expect(await first).toBe('waiting');
    expect(did).toEqual(['one', 'two']);

    release.open();
    await holding;
    expect(await engine.work(id)).toBe('succeeded');
    expect(did.toSorted()).toEqual(['has hv1', 'one', 'two', 'two']);
  });

  it('a run notices that a lease was released, even while another branch of the run is still working', async () => {
    const finish = gate();
    const working = gate();
    const engine = await engineFor(async (ctx) => {
      const { name } = ctx.options;
      if (name !== undefined) {
        await ctx.lease(name, 'held');
        await ctx.step('hold', { effect: 'once' }, () => new Promise<void>(() => {}));
      }
      await Promise.all([
        ctx.lease('hv1', 'wanted').then(() => did.push('has hv1')),
        ctx.lease('hv2', 'wanted').then(() => did.push('has hv2')),
        ctx.step('work', { effect: 'idempotent' }, held(working.open, finish.passed)),
      ]);
    });
    const holders = [await create(engine, 'hv1'), await create(engine, 'hv2')] as const;
    for (const holder of holders) void engine.work(holder);
    await eventually(
      'both held',
      async () => (await redis.exists('{nightshift}:lease:hv1', '{nightshift}:lease:hv2')) === 2,
    );
    const id = await create(engine);
    const first = engine.work(id);
    await working.passed;
    await eventually('both wanted', async () => (await redis.zcard('{nightshift}:lease:hv2:queue')) === 1);
    await engine.control.kill(holders[1], KIM);
    finish.open();

    expect(await first).toBe('queued');
    expect(await engine.work(id)).toBe('waiting');
    expect(did).toEqual(['has hv2']);
    await engine.control.kill(holders[0], KIM);
    expect(await engine.work(id)).toBe('succeeded');
  });

  it('a run that is cancelled while it waits for a lease leaves the queue and cleans up', async () => {
    const stay = gate();
    const holding = gate();
    const engine = await engineFor(async (ctx) => {
      if (ctx.options.name === 'holder') {
        await ctx.lease('hv1', 'held');
        await ctx.step('hold', { effect: 'read' }, held(holding.open, stay.passed));
        return;
      }
      try {
        await ctx.lease('hv1', 'wanted');
      } finally {
        await ctx.step('put back', { effect: 'idempotent' }, async () => void did.push('put back'));
      }
    });
    const holder = engine.work(await create(engine, 'holder'));
    await holding.passed;
    const id = await create(engine);
    expect(await engine.work(id)).toBe('waiting');

    await engine.control.cancel(id, KIM);
    expect(await engine.work(id)).toBe('cancelled');

    expect(did).toEqual(['put back']);
    expect(await redis.zcard('{nightshift}:lease:hv1:queue')).toBe(0);
    stay.open();
    expect(await holder).toBe('succeeded');
    expect(await redis.exists('{nightshift}:lease:hv1')).toBe(0);
  });
});

describe('a freeze', () => {
  it('a freeze blocks disruptive steps until it is lifted, and lets other steps continue', async () => {
    const engine = await engineFor(async (ctx) => {
      await ctx.step('put back', { effect: 'idempotent' }, async () => void did.push('put back'));
      await ctx.step(
        'disrupt',
        { effect: 'idempotent', disruptive: true },
        async () => void did.push('disrupted'),
      );
    });
    await engine.control.setMode('freeze', { by: 'kim', why: 'a storm' });
    const id = await create(engine);

    expect(await engine.work(id)).toBe('waiting');
    expect(did).toEqual(['put back']);
    expect((await engine.runs.get(id))?.waiting?.for).toBe(
      'the end of the freeze. It was set by kim: a storm',
    );
    expect(await engine.control.mode()).toMatchObject({ mode: 'freeze', why: 'kim: a storm' });

    await engine.control.setMode('', KIM);
    expect(await engine.work(id)).toBe('succeeded');
    expect(did).toEqual(['put back', 'disrupted']);
  });
});

describe('a halt', () => {
  it('a halt aborts disruptive steps, and their outcome is verified after the halt is lifted', async () => {
    const under = gate();
    const engine = await engineFor(async (ctx) => {
      await ctx.step(
        'migrate',
        {
          effect: 'verify',
          disruptive: true,
          verify: async () => {
            did.push('asked');
            return { happened: 'no' };
          },
        },
        async ({ revoked, attempt }) => {
          did.push(`migrates, try ${attempt}`);
          under.open();
          if (attempt === 1) await until(revoked).finally(() => did.push('aborted'));
        },
      );
    });
    const id = await create(engine);
    const working = engine.work(id);
    await under.passed;

    await engine.control.setMode('halt', KIM);

    expect(await working).toBe('waiting');
    expect((await engine.runs.get(id))?.waiting?.for).toContain('the end of the halt');
    expect(await engine.work(id)).toBe('refused');
    await engine.control.setMode('', KIM);
    expect(await engine.work(id)).toBe('succeeded');
    expect(did).toEqual(['migrates, try 1', 'aborted', 'asked', 'migrates, try 2']);
  });

  it('a halt aborts neither non-repeatable (`once`) steps nor non-disruptive steps', async () => {
    const both = gate();
    let begun = 0;
    const go = gate();
    const step = async ({ revoked }: { revoked: AbortSignal }): Promise<void> => {
      begun += 1;
      if (begun === 2) both.open();
      await go.passed;
      did.push(revoked.aborted ? 'revoked' : 'left alone');
    };
    const engine = await engineFor(async (ctx) => {
      await Promise.all([
        ctx.step('reboot', { effect: 'once', disruptive: true }, step),
        ctx.step('uncordon', { effect: 'idempotent' }, step),
      ]);
    });
    const working = engine.work(await create(engine));
    await both.passed;

    await engine.control.setMode('halt', KIM);
    const before = await renewals();
    await eventually('the halt to be heard', async () => (await renewals()) > before + 200);
    go.open();

    expect(await working).toBe('succeeded');
    expect(did).toEqual(['left alone', 'left alone']);
  });

  /** Grows by the time between renewals: the latest end of a lease. */
  async function renewals(): Promise<number> {
    const [, score = '0'] = await redis.zrange('{nightshift}:open', '0', '0', 'WITHSCORES');
    return Number(score);
  }
});

describe('cancelling a run', () => {
  it('cancelling a run that never started ends it immediately', async () => {
    const engine = await engineFor(async () => void did.push('ran'));
    const id = await create(engine);

    expect(await engine.control.cancel(id, KIM)).toBe('cancelled');

    expect(await engine.work(id)).toBe('refused');
    expect(did).toEqual([]);
    await expect(engine.control.cancel(id, KIM)).rejects.toThrow('has already ended (cancelled)');
  });

  it('cancelling a run aborts its disruptive steps and refuses new ones, but allows cleanup', async () => {
    const under = gate();
    const run: Run = async (ctx) => {
      try {
        await ctx.step('migrate', { effect: 'idempotent', disruptive: true }, async ({ revoked }) => {
          under.open();
          await until(revoked);
        });
      } catch (error) {
        did.push((error as Error).message);
        const next = ctx.step(
          'next',
          { effect: 'idempotent', disruptive: true },
          async () => void did.push('next'),
        );
        await next.catch((refusal: Error) => did.push(refusal.name));
        await ctx.step('uncordon', { effect: 'idempotent' }, async () => void did.push('uncordoned'));
        throw error;
      }
    };
    const engine = await engineFor(run);
    const other = await engineFor(run);
    const id = await create(engine);
    const working = engine.work(id);
    await under.passed;

    await other.control.cancel(id, KIM);

    expect(await working).toBe('cancelled');
    expect(did).toEqual(['cancelled by kim: looked at it', 'Cancelled', 'uncordoned']);
    await expect(engine.control.resume(id, KIM)).rejects.toThrow('It was cancelled and has cleaned up');
  });

  it('a cancellation is not lost if it arrives just as the run starts waiting', async () => {
    const parking = gate();
    const cancelled = gate();
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        if (name === 'park-run') {
          parking.open();
          await cancelled.passed;
        }
        return call(name, args, blob);
      };
    const run: Run = async (ctx) => {
      await ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead')));
    };
    const engine = await engineFor(run, { around });
    const other = await engineFor(run);
    const id = await create(engine);
    const working = engine.work(id);
    await parking.passed;
    await other.control.cancel(id, KIM);
    cancelled.open();

    expect(await working).toBe('queued');
    expect(await other.work(id)).toBe('cancelled');
  });

  it('a cancellation interrupts the pause between two attempts of a step', async () => {
    const tried = gate();
    const engine = await engineFor(async (ctx) => {
      const retry = { tries: 3, firstMs: 60_000, maxMs: 60_000 };
      await ctx.step('migrate', { effect: 'idempotent', disruptive: true, retry }, async () => {
        setImmediate(tried.open);
        throw Object.assign(new Error('the cloud is busy'), { retryable: true });
      });
    });
    const id = await create(engine);
    const working = engine.work(id);
    await tried.passed;

    await engine.control.cancel(id, KIM);

    expect(await working).toBe('cancelled');
  });
});

describe('killing a run', () => {
  it('kills a run whose daemon is unresponsive, and refuses that daemon’s next write', async () => {
    const under = gate();
    const thawed = gate();
    // Every call of the first owner to Redis hangs from its first `finish-step`, as if the process were
    // suspended.
    let frozen = false;
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        frozen ||= name === 'finish-step';
        if (frozen) {
          under.open();
          await thawed.passed;
        }
        return call(name, args, blob);
      };
    const run: Run = async (ctx) => {
      await ctx.step('one', { effect: 'idempotent' }, async () => void did.push('one'));
      ctx.note({ subject: 'thing', verdict: 'done', why: 'it says' });
      await ctx.step('two', { effect: 'idempotent' }, async () => void did.push('two'));
    };
    const owner = await engineFor(run, { around });
    const other = await engineFor(run);
    const id = await create(other);
    const working = owner.work(id);
    await under.passed;

    expect(await other.control.kill(id, KIM)).toEqual(['one']);
    const killed = await other.runs.get(id);
    thawed.open();

    expect(await working).toBe('lost');
    expect(await other.runs.get(id)).toEqual(killed);
    expect(killed).toMatchObject({ state: 'cancelled', killed: true, error: 'killed by kim: looked at it' });
    expect(did).toEqual(['one']);
    expect(testBed.logged.join('\n')).toContain('has stopped updating the run');
  });

  it("a killed run can be resumed, and its interrupted step is handled according to the step's declared `effect`", async () => {
    const under = gate();
    const engine = await engineFor(async (ctx) => {
      await ctx.step('cordon', { effect: 'idempotent' }, async () => void did.push('cordoned'));
      await ctx.step(
        'migrate',
        {
          effect: 'verify',
          verify: async () => {
            did.push('asked');
            return { happened: 'yes', value: undefined };
          },
        },
        ({ signal }) => {
          did.push('migrates');
          under.open();
          return until(signal);
        },
      );
    });
    const id = await create(engine);
    const working = engine.work(id);
    await under.passed;
    expect(await engine.control.kill(id, KIM)).toEqual(['migrate']);
    expect(await working).toBe('lost');

    await engine.control.resume(id, KIM);

    expect(await engine.work(id)).toBe('succeeded');
    expect(did).toEqual(['cordoned', 'migrates', 'asked']);
    expect((await engine.runs.get(id))?.error).toBeUndefined();
  });
});

describe('a decision', () => {
  it("an operator's decision can be submitted from any process, and the run continues on any worker", async () => {
    const run: Run = async (ctx) => {
      await ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead')));
      await ctx.step('after', { effect: 'read' }, async () => void did.push('after'));
    };
    const daemon = await engineFor(run);
    const control = await engineFor(run);
    await daemon.start();
    const id = await create(control);
    await inState(control, id, 'needs-decision');

    await control.control.decide(id, { step: 'reboot', happened: 'yes', ...KIM });

    await inState(control, id, 'succeeded');
    expect(did).toEqual(['after']);
  });

  it("a run that waits for an operator's decision is blocked completely, even if another of its branches is due soon", async () => {
    const engine = await engineFor(async (ctx) => {
      await Promise.all([
        ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead'))),
        ctx.waitUntil('port', { why: 'the port to open', withinMs: 60_000, everyMs: 1 }, async () => {}),
      ]);
    });
    const id = await create(engine);

    expect(await engine.work(id)).toBe('needs-decision');

    expect(await redis.zscore('{nightshift}:open', id)).toBe('inf');
  });

  it("a run that continues after an operator's decision does not reacquire a released lease, because that could cause a deadlock", async () => {
    const { engine } = await testBed.engine({
      reboots: jobOf(async (ctx) => {
        await ctx.lease('hv1', 'reboots it');
        await ctx.lease('fleet', 'plans');
        await ctx.release('fleet');
        await ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead')));
      }),
      plans: jobOf(async (ctx) => {
        await ctx.lease('fleet', 'plans');
        await ctx.lease('hv1', 'moves its servers');
      }),
    });
    const reboots = await engine.create({ job: 'reboots', ...CLI });
    expect(await engine.work(reboots)).toBe('needs-decision');
    const plans = await engine.create({ job: 'plans', ...CLI });
    expect(await engine.work(plans)).toBe('waiting');

    await engine.control.decide(reboots, { step: 'reboot', happened: 'yes', ...KIM });

    expect(await engine.work(reboots)).toBe('succeeded');
    expect(await engine.work(plans)).toBe('succeeded');
  });

  it("an operator's decision does not restart a cancelled run", async () => {
    const engine = await engineFor((ctx) =>
      ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead'))),
    );
    const id = await create(engine);
    expect(await engine.work(id)).toBe('needs-decision');
    await engine.control.cancel(id, KIM);
    expect(await engine.work(id)).toBe('cancelled');

    await expect(engine.control.decide(id, { step: 'reboot', happened: 'yes', ...KIM })).rejects.toThrow(
      'has already ended (cancelled)',
    );
    expect(await stateOf(engine, id)).toBe('cancelled');
  });
});

describe('time limits', () => {
  it('another engine enforces the time limit of a step if the executing engine does not', async () => {
    const under = gate();
    const stuck = gate();
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        if (name === 'finish-step') {
          under.open();
          await stuck.passed;
        }
        return call(name, args, blob);
      };
    const retry = { tries: 1, firstMs: 1, maxMs: 1 };
    const run: Run = async (ctx) => {
      await ctx.step('ask', { effect: 'read', timeoutMs: 50, retry }, async () => void did.push('asked'));
    };
    const owner = await engineFor(run, { around });
    const id = await create(owner);
    const working = owner.work(id);
    await under.passed;
    const other = await engineFor(run);
    await other.start();

    await inState(other, id, 'succeeded');
    stuck.open();

    expect(await working).toBe('lost');
    expect(did).toEqual(['asked', 'asked']);
    expect(await audited(id)).toContain('seize');
  });

  it('when a run reaches its time limit, disruptive steps are aborted, new ones are refused, and time is left for cleanup', async () => {
    const engine = await engineFor(
      async (ctx) => {
        const options = { effect: 'idempotent', disruptive: true } as const;
        try {
          await ctx.step('migrate', options, async ({ revoked }) => {
            await Promise.all([until(revoked), passDeadline(ctx.runId)]);
          });
        } finally {
          const next = ctx.step('next', options, async () => void did.push('next'));
          await next.catch((error: Error) => did.push(error.name));
          await ctx.step('put back', { effect: 'idempotent' }, async () => void did.push('put back'));
        }
      },
      { timeoutMs: 3_600_000 },
    );
    const id = await create(engine);

    expect(await engine.work(id)).toBe('failed');
    expect(did).toEqual(['Cancelled', 'put back']);
    expect((await engine.runs.get(id))?.error).toMatch(/^the run exceeded its time limit/);
  });

  it('another engine enforces the time limit of a run if the executing engine does not or has stopped', async () => {
    const under = gate();
    const run: Run = (ctx) =>
      ctx.step('hang', { effect: 'read' }, async () => {
        under.open();
        await new Promise<void>(() => {});
      });
    const owner = await engineFor(run, { timeoutMs: 3_600_000 });
    const id = await create(owner);
    const working = owner.work(id);
    await under.passed;
    await passDeadline(id);
    const other = await engineFor(run);
    await other.start();

    await inState(other, id, 'failed');

    expect(await working).toBe('lost');
    expect((await other.runs.get(id))?.error).toBe('the run exceeded its time limit');
    await other.control.resume(id, KIM);
    expect((await other.runs.get(id))?.resumes).toBe(1);
  });

  it('when a run reaches its time limit, the child runs that it waits for are stopped, and it then gets time for cleanup', async () => {
    const putBack = (ctx: Context, ms: number) =>
      ctx.step('put back', { effect: 'idempotent' }, async ({ timers, signal }) => {
        await timers.pause(ms, signal);
        did.push(ctx.runId);
      });
    const calls = jobOf(async (ctx) => {
      const { state } = await ctx.call('hv1', 'child', {});
      await putBack(ctx, 1);
      if (state !== 'succeeded') throw new Error(`hv1 is ${state}`);
    }, 3_600_000);
    // The parent must be able to finish its own cleanup within the grace, even on a busy machine.
    const timings = { renewMs: 75, reconcileMs: 100, graceMs: 3000 };
    const longerThanTheGrace = timings.graceMs + 400;
    const child = jobOf(async (ctx) => {
      try {
        await ctx.sleep('rest', 3_600_000);
      } finally {
        await putBack(ctx, longerThanTheGrace);
      }
    });
    const { engine } = await testBed.engine({ calls, child }, { timings });
    await engine.start();

    const id = await engine.create({ job: 'calls', ...CLI });
    await inState(engine, `${id}~hv1`, 'waiting');

    await redis.hset(`{nightshift}:run:${id}`, 'deadline', Date.now());
    await inState(engine, id, 'failed');

    expect(did).toEqual([`${id}~hv1`, id]);
    expect((await engine.runs.get(id))?.error).toBe('hv1 is cancelled');
    expect((await engine.runs.get(`${id}~hv1`))?.cancel).toBe(`Nightshift: ${id} exceeded its time limit`);
  });
});

describe('a request whose response was lost', () => {
  /** As ioredis does: sends the call again, although it was executed. */
  const twice =
    (call: CallScript): CallScript =>
    async (name, args, blob) => {
      if (name === 'kill' || name === 'cancel' || name === 'amend-journal') await call(name, args, blob);
      return call(name, args, blob);
    };

  it('confirms the cancellation of a run that never started, even if the first response was lost', async () => {
    const engine = await engineFor(async () => {}, { around: twice });
    const id = await create(engine);

    expect(await engine.control.cancel(id, KIM)).toBe('cancelled');
    await expect(engine.control.cancel(id, KIM)).rejects.toThrow('has already ended');
  });

  it('confirms a kill request (listing the steps in progress) and a resume request, even if the first response was lost', async () => {
    const under = gate();
    const engine = await engineFor(
      (ctx) =>
        ctx.step('hang', { effect: 'idempotent' }, async ({ signal, attempt }) => {
          if (attempt > 1) return;
          under.open();
          await until(signal);
        }),
      { around: twice },
    );
    const id = await create(engine);
    const working = engine.work(id);
    await under.passed;

    expect(await engine.control.kill(id, KIM)).toEqual(['hang']);
    expect(await working).toBe('lost');
    await engine.control.resume(id, KIM);

    expect((await engine.runs.get(id))?.resumes).toBe(1);
    expect(await engine.work(id)).toBe('succeeded');
  });
});

describe('a run that exceeds its time limit', () => {
  it('the time limit of a run is reset when an operator resumes the run', async () => {
    let fails = true;
    const engine = await engineFor(
      (ctx) =>
        ctx.step('look', { effect: 'read' }, async () => {
          if (fails) throw new Error('no');
          await new Promise<void>(() => {});
        }),
      { timeoutMs: 500 },
    );
    const id = await create(engine);
    expect(await engine.work(id)).toBe('failed');
    fails = false;

    await engine.control.resume(id, KIM);
    await engine.start();

    await inState(engine, id, 'failed');
    expect((await engine.runs.get(id))?.error).toBe('the run exceeded its time limit');
  });

  it('a run that times out while all workers are busy cleans up on the next free worker', async () => {
    const busy = gate();
    const { engine } = await testBed.engine(
      {
        hold: jobOf((ctx) => ctx.lease('hv1', 'held').then(() => ctx.sleep('rest', 3_600_000))),
        want: jobOf(async (ctx) => {
          try {
            await ctx.lease('hv1', 'wanted');
          } finally {
            await ctx.step('put back', { effect: 'idempotent' }, async () => void did.push('put back'));
          }
        }, 3_600_000),
        block: jobOf((ctx) => ctx.step('work', { effect: 'read' }, () => busy.passed)),
      },
      { concurrency: 1, timings: { reconcileMs: 100, graceMs: 2000 } },
    );
    expect(await engine.work(await engine.create({ job: 'hold', ...CLI }))).toBe('waiting');
    const id = await engine.create({ job: 'want', ...CLI });
    expect(await engine.work(id)).toBe('waiting');
    const blocking = await engine.create({ job: 'block', ...CLI });
    await engine.start();
    await inState(engine, blocking, 'running');
    await passDeadline(id);

    await eventually('the grace to be over', async () => {
      const expiredAt = await redis.hget(`{nightshift}:run:${id}`, 'expiredAt');
      return expiredAt !== null && Date.now() - Number(expiredAt) > 2400;
    });
    expect(await stateOf(engine, id)).toBe('queued');
    busy.open();

    await inState(engine, id, 'failed');
    expect(did).toEqual(['put back']);
  });

  it('a run that times out while waiting wakes up and cleans up', async () => {
    const hold = jobOf(async (ctx) => {
      await ctx.lease('hv1', 'held');
      await ctx.step('hold', { effect: 'once' }, () => Promise.reject(new Error('the line went dead')));
    });
    const want = jobOf(async (ctx) => {
      try {
        await ctx.lease('hv1', 'wanted');
      } finally {
        await ctx.step('put back', { effect: 'idempotent' }, async () => void did.push('put back'));
      }
    }, 3_600_000);
    const { engine } = await testBed.engine({ hold, want }, { timings: { reconcileMs: 100 } });
    expect(await engine.work(await engine.create({ job: 'hold', ...CLI }))).toBe('needs-decision');
    const id = await engine.create({ job: 'want', ...CLI });
    expect(await engine.work(id)).toBe('waiting');

    await passDeadline(id);
    await engine.start();

    await inState(engine, id, 'failed');
    expect(did).toEqual(['put back']);
    expect((await engine.runs.get(id))?.error).toContain('the run exceeded its time limit');
  });
});

describe('many runs created at once', () => {
  it('runs that are created within the same second get distinct ids', async () => {
    const engine = await engineFor(async () => {});
    // With four random characters, two of 700 ids in one second almost certainly collide.
    const ids = await Promise.all(Array.from({ length: 700 }, () => create(engine)));

    expect(new Set(ids).size).toBe(700);
  });
});

describe('a run that is requested twice at once', () => {
  it('a run that is requested twice at once is executed once, and the other request is refused', async () => {
    const engine = await engineFor(async (ctx) => {
      await ctx.step('one', { effect: 'idempotent' }, async () => void did.push('one'));
    });
    const id = await create(engine);

    const both = await Promise.all([engine.work(id), engine.work(id)]);

    expect(both).toEqual(['succeeded', 'refused']);
    expect(did).toEqual(['one']);
  });
});

describe('a write that is repeated because its response was lost', () => {
  it('repeating a Redis write after a lost response records no run end, wait, decision or mail twice', async () => {
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        await call(name, args, blob);
        return call(name, args, blob);
      };
    const engine = await engineFor(
      async (ctx) => {
        await ctx.lease('fleet', 'mine');
        await ctx.step('one', { effect: 'idempotent' }, async () => void did.push('one'));
        ctx.note({ subject: 'thing', verdict: 'done', why: 'it says' });
        await ctx.mail('report', { to: ['ops@example.org'], subject: 'x', text: '' });
        await ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead')));
        await ctx.release('fleet');
        await ctx.step('two', { effect: 'once' }, async () => void did.push('two'));
      },
      { around },
    );
    const id = await create(engine);

    expect(await engine.work(id)).toBe('needs-decision');
    await engine.control.decide(id, { step: 'reboot', happened: 'yes', ...KIM });
    expect(await engine.work(id)).toBe('succeeded');

    expect(did).toEqual(['one', 'two']);
    const run = await engine.runs.get(id);
    expect(run?.steps.map(({ key, tries }) => `${key} ${tries}`)).toEqual([
      'one 1',
      'mail report 1',
      'reboot 1',
      'two 1',
    ]);
    expect(await redis.hlen('{nightshift}:outbox')).toBe(1);
    expect(await redis.exists('{nightshift}:lease:fleet')).toBe(0);
  });
});

describe('the end of a step that is repeated because its response was lost', () => {
  it('recording the end of a step a second time does not overwrite what another run has written in the meantime', async () => {
    const carriedOut = gate();
    const writtenOver = gate();
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        const answer = await call(name, args, blob);
        if (name !== 'finish-step') return answer;
        carriedOut.open();
        await writtenOver.passed;
        return call(name, args, blob);
      };
    const run: Run = (ctx) =>
      ctx.step('write', { effect: 'idempotent' }, async (scope) =>
        scope.table('words').set('latest', ctx.options.name ?? ''),
      );
    const slow = await engineFor(run, { around });
    const quick = await engineFor(run);
    const working = slow.work(await create(slow, 'earlier'));
    await carriedOut.passed;
    await quick.work(await create(quick, 'later'));
    writtenOver.open();

    expect(await working).toBe('succeeded');
    expect(await quick.control.rows('words')).toEqual(new Map([['latest', 'later']]));
  });
});

describe('handing over runs at shutdown', () => {
  it('a shutdown does not wait for a job that hangs outside a step', async () => {
    const stuck = gate();
    const engine = await engineFor(async (ctx) => {
      await ctx.step('one', { effect: 'read' }, async () => {});
      stuck.open();
      await new Promise<void>(() => {});
    });
    const working = engine.work(await create(engine));
    await stuck.passed;

    await engine.handOver();

    expect(await working).toBe('queued');
  });

  it('a handover interrupts the pause between two attempts of a step', async () => {
    const tried = gate();
    const run: Run = async (ctx) => {
      const retry = { tries: 3, firstMs: 60_000, maxMs: 60_000 };
      await ctx.step('ask', { effect: 'read', retry }, async ({ attempt }) => {
        did.push(`try ${attempt}`);
        if (attempt > 1) return;
        setImmediate(tried.open);
        throw Object.assign(new Error('the cloud is busy'), { retryable: true });
      });
    };
    const leaving = await engineFor(run);
    const staying = await engineFor(run);
    const id = await create(leaving);
    const working = leaving.work(id);
    await tried.passed;

    await leaving.handOver();

    expect(await working).toBe('queued');
    expect(await staying.work(id)).toBe('succeeded');
    expect(did).toEqual(['try 1', 'try 2']);
  });

  it('a shutdown prevents a new step from starting, and waits for a non-repeatable (`once`) step to finish', async () => {
    const beginning = gate();
    const answered = gate();
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        const answer = await call(name, args, blob);
        if (name !== 'begin-step' || !('key' in args) || args.key !== 'about to') return answer;
        beginning.open();
        await answered.passed;
        return answer;
      };
    const go = gate();
    const run: Run = async (ctx) => {
      await Promise.all([
        ctx.step('once', { effect: 'once' }, async () => {
          await go.passed;
          did.push('once');
        }),
        ctx.step('about to', { effect: 'idempotent' }, async () => void did.push('about to')),
      ]);
    };
    const leaving = await engineFor(run, { around });
    const staying = await engineFor(run);
    const id = await create(leaving);
    const working = leaving.work(id);
    await beginning.passed;
    const handedOver = leaving.handOver();
    await eventually('it to leave', async () => leaving.leaving);
    answered.open();
    go.open();
    await handedOver;

    expect(await working).toBe('queued');
    expect(did).toEqual(['once']);
    expect(await staying.work(id)).toBe('succeeded');
    expect(did).toEqual(['once', 'about to']);
  });

  it('a shutdown waits only a limited time for a non-repeatable (`once`) step, and then treats its outcome as unknown', async () => {
    const under = gate();
    const run: Run = (ctx) =>
      ctx.step('reboot', { effect: 'once' }, async () => {
        under.open();
        await new Promise<void>(() => {});
      });
    const timings = { leaseMs: 2000, renewMs: 75, reconcileMs: 100, graceMs: 200, drainMs: 100 };
    const { engine: leaving } = await testBed.engine({ try: jobOf(run) }, { timings });
    const staying = await engineFor(run);
    const id = await create(leaving);
    const working = leaving.work(id);
    await under.passed;

    await leaving.handOver();

    expect(await working).toBe('lost');
    await eventually('the take-over', async () => (await staying.work(id)) === 'needs-decision');
  });
});

describe('parallel steps', () => {
  it('parallel steps do not mix up their large results, even in a resumed run', async () => {
    const rows = (name: string): string[] => Array.from({ length: 10_000 }, (_, i) => `${name} row ${i}`);
    let broken = true;
    const engine = await engineFor(async (ctx) => {
      const read = (key: string): Promise<string[]> =>
        ctx.step(key, { effect: 'once' }, async () => rows(key));
      await ctx.step('early', { effect: 'read' }, async () => {});
      const failing = ctx.step('fails', { effect: 'read' }, async () => {
        if (broken) throw new Error('not yet');
      });
      const failed = await failing.then(
        () => undefined,
        (error: Error) => error,
      );
      await ctx.step('dropped', { effect: 'read' }, async () => {});
      const both = await Promise.all([read('a'), read('b')]);
      did.push(both.map(([first]) => first).join());
      if (failed !== undefined) throw failed;
      const more = await Promise.all([read('c'), read('d')]);
      did.push(more.map(([first]) => first).join());
      await ctx.step('stop', { effect: 'once' }, () => Promise.reject(new Error('look again')));
      did.push('all');
    });
    const id = await create(engine);
    expect(await engine.work(id)).toBe('failed');
    broken = false;
    await engine.control.resume(id, KIM);
    expect(await engine.work(id)).toBe('needs-decision');

    await engine.control.decide(id, { step: 'stop', happened: 'yes', ...KIM });

    expect(await engine.work(id)).toBe('succeeded');
    const seen = ['a row 0,b row 0', 'c row 0,d row 0'];
    expect(did).toEqual([seen[0], ...seen, ...seen, 'all']);
  });
});

describe('the audit log', () => {
  it('the audit log records who requested what, and why', async () => {
    const engine = await engineFor((ctx) =>
      ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead'))),
    );
    const id = await create(engine);
    await engine.work(id);
    await engine.control.decide(id, { step: 'reboot', happened: 'no', ...KIM });
    await engine.work(id);
    await engine.control.kill(id, { by: 'lee', why: 'enough' });
    await engine.control.setMode('halt', KIM);
    await engine.control.setMode('', KIM);

    expect(await audited(id)).toEqual([
      'create',
      'claim',
      'needs-decision',
      'decide',
      'claim',
      'needs-decision',
      'kill',
    ]);
    expect(await audited('')).toEqual(['halt', 'thaw']);
    const entries = await redis.xrange('{nightshift}:audit', '-', '+');
    const kill = entries.find(([, fields]) => fields.includes('kill'))?.[1];
    expect(kill).toEqual(['run', id, 'act', 'kill', 'by', 'lee', 'why', 'enough', 'via', '']);
  });
});

/** Audit entries of a run, in order. */
async function audited(run: string): Promise<(string | undefined)[]> {
  const entries = await redis.xrange('{nightshift}:audit', '-', '+');
  return entries.filter(([, [, id]]) => id === run).map(([, fields]) => fields[3]);
}
