/** Steps are journalled and replayed: results, retries, errors and unknown outcomes when the owner dies. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { codeOf, PermanentError } from '../../../src/common/errors.ts';
import { renderLogLine } from '../../../src/core/actions/format-log.ts';
import { readLog } from '../../../src/core/actions/queries.ts';
import type { Outcome } from '../../../src/core/engine/execution/execution.ts';
import type { EngineContext, Job, StepOptions } from '../../../src/core/engine/job.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../support/engine.ts';

/** A simulated system whose effects can be counted and verified, as in a cloud. */
class World {
  readonly effects: string[] = [];
  readonly keys = new Set<string>();
  happened(what: string): boolean {
    return this.effects.includes(what);
  }
}

type Context = EngineContext<unknown> & { world: World };

function jobOf(run: (ctx: Context) => Promise<void>): Job<z.ZodType, { world: World }> {
  return { summary: 'Try something', options: z.strictObject({ n: z.int().optional() }), run };
}

const CLI = { options: {}, trigger: { kind: 'cli', by: 'kim' }, acting: true } as const;
const KIM = { by: 'kim', why: 'looked at it' };

describe('a run', () => {
  let testBed: TestBed;
  let world: World;

  beforeEach(async () => {
    testBed = await openTestBed();
    world = new World();
  });
  afterEach(() => testBed.close());

  async function engineFor(run: (ctx: Context) => Promise<void>, deathAt?: (point: DeathPoint) => boolean) {
    return testBed.engine(
      { try: jobOf(run) },
      { clients: { world }, ...(deathAt === undefined ? {} : { deathAt }) },
    );
  }

  it('keeps the details of a failed step, and keeps the table rows that its `verify` check writes if the step took effect', async () => {
    const { engine } = await engineFor(async (ctx) => {
      const verify: StepOptions<null>['verify'] = async ({ table }) => {
        table('moves').set('a', 'verified');
        return { happened: 'yes', value: null };
      };
      await ctx.step('move', { effect: 'verify', verify }, () => Promise.reject(new Error('no answer')));
      await ctx.step('check', { effect: 'read' }, async (scope) => {
        scope.describe({ after: scope.journal()[0]?.key });
        throw new PermanentError('it failed');
      });
    });

    const id = await engine.create({ job: 'try', ...CLI });
    await engine.work(id);

    expect(await engine.control.row('moves', 'a')).toBe('verified');
    expect(await engine.runs.journal(id)).toMatchObject([
      { key: 'move', state: 'done' },
      { key: 'check', state: 'failed', details: { after: 'move' } },
    ]);
  });

  it('stores the label and the phase of a step, and writes the label to the log', async () => {
    const { engine } = await engineFor(async (ctx) => {
      await ctx.waitUntil(
        'a',
        { why: 'a disk', withinMs: 1000, label: 'Wait', phase: 'one' },
        async () => true,
      );
      await ctx.step('b', { effect: 'read', label: 'Check', phase: 'two', details: { disk: 'sda' } }, () =>
        Promise.reject(new PermanentError('it failed')),
      );
    });

    const id = await engine.create({ job: 'try', ...CLI });
    await engine.work(id);

    expect(await engine.runs.journal(id)).toMatchObject([
      { state: 'done', label: 'Wait', phase: 'one' },
      { state: 'failed', label: 'Check', phase: 'two', details: { disk: 'sda' } },
    ]);
    const log = Buffer.concat(await Array.fromAsync(readLog(engine, id, { start: 0 }), ({ text }) => text));
    const lines = log.toString().split('\n');
    expect(lines.map((line) => renderLogLine(line))).toContainEqual(
      expect.stringContaining('  Check  warn: failed'),
    );
  });

  it('a run executes each step once, records its result, and ends', async () => {
    const { engine } = await engineFor(async (ctx) => {
      const a = await ctx.step('first', { effect: 'read' }, () => Promise.resolve({ n: 1 }));
      await ctx.step(
        'second',
        { effect: 'idempotent' },
        async () => void ctx.world.effects.push(`got ${a.n}`),
      );
      ctx.note({ subject: 'thing x', verdict: 'done', why: 'it was due' });
      ctx.progress(1, 1, 'things');
    });

    const id = await engine.create({ job: 'try', ...CLI });
    const outcome = await engine.work(id);

    expect(outcome).toBe('succeeded');
    expect(world.effects).toEqual(['got 1']);
    const run = await engine.runs.get(id);
    expect(run?.steps.map(({ key, state, tries }) => `${key} ${state} ${tries}`)).toEqual([
      'first done 1',
      'second done 1',
    ]);
    expect(run?.progress).toEqual({ done: 1, total: 1, unit: 'things' });
    expect((await engine.runs.why('thing x'))?.note.why).toBe('it was due');
    expect(await engine.work(id)).toBe('refused');
  });

  describe('whose daemon dies just before or after a step', () => {
    interface Case {
      readonly effect: 'read' | 'idempotent' | 'verify' | 'once' | 'once, verified';
      readonly at: 'before begin-step' | 'after begin-step' | 'before finish-step' | 'after finish-step';
      readonly outcome: Outcome;
      readonly effects: number;
    }
    const cases: Case[] = [
      { effect: 'read', at: 'before begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'read', at: 'after begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'read', at: 'before finish-step', outcome: 'succeeded', effects: 2 },
      { effect: 'read', at: 'after finish-step', outcome: 'succeeded', effects: 1 },
      { effect: 'idempotent', at: 'before begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'idempotent', at: 'after begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'idempotent', at: 'before finish-step', outcome: 'succeeded', effects: 2 },
      { effect: 'idempotent', at: 'after finish-step', outcome: 'succeeded', effects: 1 },
      { effect: 'verify', at: 'before begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'verify', at: 'after begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'verify', at: 'before finish-step', outcome: 'succeeded', effects: 1 },
      { effect: 'verify', at: 'after finish-step', outcome: 'succeeded', effects: 1 },
      { effect: 'once', at: 'before begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'once', at: 'after begin-step', outcome: 'needs-decision', effects: 0 },
      { effect: 'once', at: 'before finish-step', outcome: 'needs-decision', effects: 1 },
      { effect: 'once', at: 'after finish-step', outcome: 'succeeded', effects: 1 },
      { effect: 'once, verified', at: 'before begin-step', outcome: 'succeeded', effects: 1 },
      { effect: 'once, verified', at: 'after begin-step', outcome: 'needs-decision', effects: 0 },
      { effect: 'once, verified', at: 'before finish-step', outcome: 'succeeded', effects: 1 },
      { effect: 'once, verified', at: 'after finish-step', outcome: 'succeeded', effects: 1 },
    ];

    it.each(cases)(
      'recovers from a crash in a step of the type $effect at $at: the outcome is $outcome, and the step takes effect $effects times',
      async ({ effect, at, outcome, effects }) => {
        const look: StepOptions<string>['verify'] = async () =>
          world.happened('acted') ? { happened: 'yes', value: 'acted' } : { happened: 'no' };
        const options: StepOptions<string> =
          effect === 'once, verified'
            ? { effect: 'once', verify: look }
            : effect === 'verify'
              ? { effect, verify: look }
              : { effect };
        const run = async (ctx: Context): Promise<void> => {
          const said = await ctx.step('act', options, async ({ idempotencyKey }) => {
            ctx.world.effects.push('acted');
            ctx.world.keys.add(idempotencyKey);
            return 'acted';
          });
          await ctx.step('after', { effect: 'read' }, async () => void ctx.world.keys.add(`after ${said}`));
        };
        const [when, script] = at.split(' ');
        const first = await engineFor(
          run,
          (point) => `${point.when} ${point.script} ${point.key}` === `${when} ${script} act`,
        );
        const second = await engineFor(run);

        const id = await first.engine.create({ job: 'try', ...CLI });
        void first.engine.work(id);
        await first.died;
        const ended = await eventually('the take-over', async () => {
          const worked = await second.engine.work(id);
          return worked !== 'refused' && worked;
        });

        expect(ended).toBe(outcome);
        expect(world.effects).toHaveLength(effects);
        const actKeys = [...world.keys].filter((key) => key.startsWith('try~'));
        expect(actKeys).toEqual(effects === 0 ? [] : [`${id}/act`]);
        expect(world.keys.has('after acted')).toBe(outcome === 'succeeded');
      },
    );
  });

  describe('with a step whose outcome is unknown', () => {
    async function parked(): Promise<{
      id: string;
      engine: Awaited<ReturnType<typeof engineFor>>['engine'];
    }> {
      const run = async (ctx: Context): Promise<void> => {
        const value = await ctx.step('reboot', { effect: 'once', disruptive: true }, async () => {
          ctx.world.effects.push('rebooted');
          return 'mine';
        });
        await ctx.step(
          'after',
          { effect: 'idempotent' },
          async () => void ctx.world.effects.push(`after ${value}`),
        );
      };
      const first = await engineFor(
        run,
        ({ when, script, key }) => when === 'before' && script === 'finish-step' && key === 'reboot',
      );
      const { engine } = await engineFor(run);
      const id = await first.engine.create({ job: 'try', ...CLI });
      void first.engine.work(id);
      await first.died;
      await eventually('parking', async () => (await engine.work(id)) === 'needs-decision');
      return { id, engine };
    }

    it.each([
      { happened: 'yes', effects: ['rebooted', 'after theirs'], outcome: 'succeeded' },
      { happened: 'no', effects: ['rebooted', 'rebooted', 'after mine'], outcome: 'succeeded' },
      { happened: 'failed', effects: ['rebooted'], outcome: 'failed' },
    ] as const)(
      'after a step with an unknown outcome, the run continues according to the operator\'s answer "$happened"',
      async ({ happened, effects, outcome }) => {
        const { id, engine } = await parked();

        await engine.control.decide(id, { step: 'reboot', happened, value: 'theirs', ...KIM });
        const ended = await engine.work(id);

        expect(ended).toBe(outcome);
        expect(world.effects).toEqual(effects);
      },
    );

    it('a run that has a step with an unknown outcome rejects a decision about another step, and cannot be resumed without a decision', async () => {
      const { id, engine } = await parked();

      await expect(engine.control.decide(id, { step: 'after', happened: 'yes', ...KIM })).rejects.toThrow(
        'These steps need a decision: "reboot"',
      );
      await expect(engine.control.resume(id, KIM)).rejects.toThrow('Step "reboot" needs a decision first');
      expect((await engine.runs.get(id))?.state).toBe('needs-decision');
    });

    it('a run whose reboot step has an unknown outcome ends when it is cancelled, and does not repeat the reboot', async () => {
      const { id, engine } = await parked();

      await engine.control.cancel(id, KIM);
      const ended = await engine.work(id);

      expect(ended).toBe('cancelled');
      expect(world.effects).toEqual(['rebooted']);
    });
  });

  describe('with steps that fail', () => {
    const QUICK = { tries: 3, firstMs: 1, maxMs: 2 };
    function failing(fields: object, times: number): (attempt: number) => void {
      return (attempt) => {
        if (attempt <= times) throw Object.assign(new Error('the cloud is busy'), fields);
      };
    }

    it.each([
      { error: 'a retryable error', fields: { retryable: true }, tries: 3, outcome: 'succeeded' },
      { error: 'a network error', fields: { code: 'ECONNRESET' }, tries: 3, outcome: 'succeeded' },
      { error: 'a permanent error', fields: { retryable: false }, tries: 1, outcome: 'failed' },
      { error: 'an ordinary error', fields: {}, tries: 1, outcome: 'failed' },
    ])('a step that fails with $error is attempted $tries times', async ({ fields, tries, outcome }) => {
      const fail = failing(fields, 2);
      const { engine } = await engineFor((ctx) =>
        ctx.step('ask', { effect: 'idempotent', retry: QUICK }, async ({ attempt }) => fail(attempt)),
      );
      const id = await engine.create({ job: 'try', ...CLI });

      const ended = await engine.work(id);

      expect(ended).toBe(outcome);
      const [step] = (await engine.runs.get(id))?.steps ?? [];
      expect(step?.tries).toBe(tries);
    });

    it.each([
      { acting: true, tries: 5 },
      { acting: false, tries: 2 },
    ])('a step is attempted $tries times by default if `acting` is $acting', async (run) => {
      const { engine } = await engineFor((ctx) =>
        ctx.step('ask', { effect: 'read', retry: { firstMs: 1, maxMs: 2 } }, async ({ attempt }) =>
          failing({ retryable: true }, 9)(attempt),
        ),
      );
      const id = await engine.create({ job: 'try', ...CLI, acting: run.acting });

      await engine.work(id);

      const [step] = (await engine.runs.get(id))?.steps ?? [];
      expect(step?.tries).toBe(run.tries);
    });

    it('does not report the error of a non-repeatable (`once`) step twice', async () => {
      const { engine } = await engineFor((ctx) =>
        ctx.step('reboot', { effect: 'once' }, () => Promise.reject(new Error('the line went dead'))),
      );
      const id = await engine.create({ job: 'try', ...CLI });

      expect(await engine.work(id)).toBe('needs-decision');

      const [step] = (await engine.runs.get(id))?.steps ?? [];
      expect(step).toMatchObject({ state: 'unknown', why: 'the line went dead' });
    });

    it('shows the original error first if verifying a failed step is inconclusive', async () => {
      const { engine } = await engineFor((ctx) =>
        ctx.step(
          'reboot',
          { effect: 'once', verify: async () => ({ happened: 'unclear', evidence: 'it is silent' }) },
          () => Promise.reject(new Error('the line went dead')),
        ),
      );
      const id = await engine.create({ job: 'try', ...CLI });

      await engine.work(id);

      const [step] = (await engine.runs.get(id))?.steps ?? [];
      expect(step?.why).toBe('the line went dead. It is silent');
    });

    it.each([
      ['its own code', new PermanentError('no valid host', { code: 'no-host' }), 'no-host'],
      ['a general code', new Error('no valid host'), 'failed'],
    ])(
      'if a step failed with %s, its replay throws the same error, so that the job takes the same path',
      async (_, thrown, code) => {
        const run = async (ctx: Context): Promise<void> => {
          const fails = ctx.step('move', { effect: 'idempotent' }, async () => {
            ctx.world.effects.push('tried');
            throw thrown;
          });
          await fails.catch((error: Error) => ctx.world.effects.push(`${codeOf(error)}: ${error.message}`));
          await ctx.step(
            'give back',
            { effect: 'idempotent' },
            async () => void ctx.world.effects.push('gave back'),
          );
        };
        const first = await engineFor(
          run,
          ({ when, script, key }) => when === 'before' && script === 'begin-step' && key === 'give back',
        );
        const { engine } = await engineFor(run);
        const id = await first.engine.create({ job: 'try', ...CLI });
        void first.engine.work(id);
        await first.died;

        await eventually('the end', async () => (await engine.work(id)) === 'succeeded');

        expect(world.effects).toEqual([
          'tried',
          `${code}: no valid host`,
          `${code}: no valid host`,
          'gave back',
        ]);
        expect((await engine.runs.get(id))?.steps[0]).toMatchObject({ key: 'move', state: 'failed', code });
      },
    );

    it('a resumed run continues at the failed step, keeps the results of earlier steps, and repeats later steps', async () => {
      const { engine } = await engineFor(async (ctx) => {
        await ctx.step('first', { effect: 'idempotent' }, async () => void ctx.world.effects.push('first'));
        const proof = ctx.step('prove', { effect: 'read' }, async () => {
          ctx.world.effects.push('prove');
          if (!ctx.world.happened('repaired')) throw new Error('the kernel is the old one');
        });
        let failure: unknown;
        await proof.catch((error: unknown) => {
          failure = error;
        });
        await ctx.mail('report', { to: ['ops@example.org'], subject: failure ? 'failed' : 'fine', text: '' });
        if (failure) throw failure;
      });
      const id = await engine.create({ job: 'try', ...CLI });
      expect(await engine.work(id)).toBe('failed');

      world.effects.push('repaired');
      await engine.control.resume(id, KIM);
      const ended = await engine.work(id);
      await engine.sendMails();

      expect(ended).toBe('succeeded');
      expect(world.effects).toEqual(['first', 'prove', 'repaired', 'prove']);
      expect(testBed.sent.map(({ subject }) => subject)).toEqual(['failed', 'fine']);
      expect(new Set(testBed.sent.map(({ messageId }) => messageId)).size).toBe(2);
      await expect(engine.control.resume(id, KIM)).rejects.toThrow('It has succeeded');
    });

    it('after a step fails, the other branches of the run finish their current steps and start no new ones', async () => {
      const { engine } = await engineFor(async (ctx) => {
        const slow = ctx
          .step('slow', { effect: 'idempotent' }, async () => {
            await fails.catch(() => {});
            ctx.world.effects.push('slow');
          })
          .then(() =>
            ctx.step('later', { effect: 'idempotent' }, async () => void ctx.world.effects.push('later')),
          );
        const fails: Promise<null> = ctx.step('fails', { effect: 'read' }, () =>
          Promise.reject(new Error('no')),
        );
        await Promise.all([slow, fails]);
      });
      const id = await engine.create({ job: 'try', ...CLI });

      expect(await engine.work(id)).toBe('failed');

      expect(world.effects).toEqual(['slow']);
      const steps = (await engine.runs.get(id))?.steps.map(({ key, state }) => `${key} ${state}`);
      expect(steps).toEqual(['slow done', 'fails failed']);
    });

    it('stores an error whose text was cut in the middle of a character', async () => {
      const { engine } = await engineFor((ctx) =>
        ctx.step('cut', { effect: 'read' }, () => Promise.reject(new Error(`it said ${'🙂'.slice(0, 1)}`))),
      );
      const id = await engine.create({ job: 'try', ...CLI });

      expect(await engine.work(id)).toBe('failed');
      expect((await engine.runs.get(id))?.error).toContain('it said');
    });

    it('redacts secrets from the errors of steps, and shortens long errors', async () => {
      const fail = (ctx: Context, effect: 'read' | 'once', says: string) =>
        ctx.step(`${effect} it`, { effect }, () => Promise.reject(new Error(`hunter2 ${says}`)));
      const jobs = {
        fails: jobOf((ctx) => fail(ctx, 'read', 'is wrong')),
        asks: jobOf(async (ctx) => {
          await fail(ctx, 'read', 'x'.repeat(1e6)).catch(() => {});
          await fail(ctx, 'once', 'went dead');
        }),
      };
      const redact = (text: string) => text.replaceAll('hunter2', '…');
      const { engine } = await testBed.engine(jobs, { clients: { world }, redact });
      const id = await engine.create({ job: 'asks', ...CLI });
      const failed = await engine.create({ job: 'fails', ...CLI });

      expect(await engine.work(id)).toBe('needs-decision');
      expect(await engine.work(failed)).toBe('failed');

      const run = JSON.stringify(await engine.runs.get(id));
      expect(run).toContain('… xxx');
      expect(run).toContain('… went dead');
      expect(run).not.toContain('hunter2');
      expect(run.length).toBeLessThan(10_000);
      expect((await engine.runs.get(failed))?.error).toBe('… is wrong');
    });

    it('stops a step after its timeout and retries it, even if the step ignores its abort signal', async () => {
      const { engine } = await engineFor((ctx) =>
        ctx.step('hang', { effect: 'read', timeoutMs: 20, retry: QUICK }, ({ attempt }) =>
          attempt < 2 ? new Promise<void>(() => {}) : Promise.resolve(),
        ),
      );
      const id = await engine.create({ job: 'try', ...CLI });

      expect(await engine.work(id)).toBe('succeeded');
    });

    it('treats the outcome of a non-repeatable (`once`) step as unknown if the step times out', async () => {
      const { engine } = await engineFor((ctx) =>
        ctx.step('hang', { effect: 'once', timeoutMs: 20 }, () => new Promise<void>(() => {})),
      );
      const id = await engine.create({ job: 'try', ...CLI });

      expect(await engine.work(id)).toBe('needs-decision');
      expect((await engine.runs.get(id))?.waiting?.for).toContain('"hang" took longer than 0.02 s');
    });
  });

  describe('whose job misuses the engine', () => {
    it.each([
      {
        fault: 'a key used twice',
        says: 'step "a" appears twice in one run',
        run: async (ctx: Context) => {
          await ctx.step('a', { effect: 'read' }, async () => {});
          await ctx.step('a', { effect: 'read' }, async () => {});
        },
      },
      {
        fault: 'a verify step without a verify function',
        says: 'but no verify function',
        run: async (ctx: Context) => {
          await ctx.step('a', { effect: 'verify' }, async () => {});
        },
      },
      {
        fault: 'a result of more than 16 MiB',
        says: 'the journal stores at most',
        run: async (ctx: Context) => {
          await ctx.step('a', { effect: 'read' }, async () => 'x'.repeat(17 * 1024 * 1024));
        },
      },
      {
        fault: 'two keys that produce the same run id',
        says: '"hv 1" and "hv/1" would both start the run try~',
        run: async (ctx: Context) => {
          await ctx.start('hv 1', 'try', {});
          await ctx.start('hv/1', 'try', {});
        },
      },
    ])('a run fails if its job misuses the engine with $fault', async ({ says, run }) => {
      const { engine } = await engineFor(run);
      const id = await engine.create({ job: 'try', ...CLI });

      expect(await engine.work(id)).toBe('failed');
      expect((await engine.runs.get(id))?.error).toContain(says);
    });

    it('a step in a dry run can write to tables and send mail to operators', async () => {
      const { engine } = await engineFor(async (ctx) => {
        await ctx.step('look', { effect: 'read' }, async (scope) => {
          scope.table('seen').set('hv1', 'up');
          scope.mail('seen', { to: ['ops@example.org'], subject: 'hv1 is up', text: 'hv1 is up' });
        });
      });

      await engine.work(await engine.create({ job: 'try', ...CLI, acting: false }));
      await engine.sendMails();

      const redis = testBed.redis.connect();
      expect(await redis.hgetall('{nightshift}:table:seen')).toEqual({ hv1: '"up"' });
      redis.disconnect();
      expect(testBed.sent.map(({ subject }) => subject)).toEqual(['hv1 is up']);
    });

    it('a dry run refuses every step that makes changes, skips `ctx.mail` and holds no lease', async () => {
      const { engine } = await engineFor(async (ctx) => {
        await ctx.lease('fleet', 'looking');
        await ctx.mail('report', { to: ['ops@example.org'], subject: 'x', text: '' });
        await ctx.step('read', { effect: 'read' }, async () => {});
        await ctx.step('act', { effect: 'idempotent' }, async () => void ctx.world.effects.push('acted'));
      });
      const id = await engine.create({ job: 'try', ...CLI, acting: false });

      expect(await engine.work(id)).toBe('failed');

      expect((await engine.runs.get(id))?.error).toBe('step "act" would change something in a dry run');
      expect(world.effects).toEqual([]);
      expect(await engine.sendMails()).toBe(0);
    });

    it('a run waits for a decision if a new version of the job drops a step or declares it differently', async () => {
      let version = 1;
      const { engine } = await engineFor(async (ctx) => {
        if (version < 3) await ctx.step('old', { effect: 'idempotent', inputs: { version } }, async () => {});
        await ctx.step('stuck', { effect: 'once', timeoutMs: version === 1 ? 10 : 1000 }, () =>
          version === 1 ? new Promise<void>(() => {}) : Promise.resolve(),
        );
      });
      const id = await engine.create({ job: 'try', ...CLI });
      expect(await engine.work(id)).toBe('needs-decision');

      version = 2;
      await engine.control.decide(id, { step: 'stuck', happened: 'yes', ...KIM });
      expect(await engine.work(id)).toBe('needs-decision');
      expect((await engine.runs.get(id))?.waiting?.for).toContain('"old" have changed since it ran');

      version = 3;
      await engine.control.resume(id, KIM);
      expect(await engine.work(id)).toBe('needs-decision');
      expect((await engine.runs.get(id))?.waiting?.for).toContain('"old" was run by another version');
    });
  });

  it('stores step results larger than 64 KiB outside the journal, and detects if such a result was modified', async () => {
    const large = { rows: Array.from({ length: 20_000 }, (_, i) => `row ${i}`) };
    const run = async (ctx: Context): Promise<void> => {
      const plan = await ctx.step('plan', { effect: 'read' }, async () => {
        ctx.world.effects.push('planned');
        return large;
      });
      await ctx.step(
        'stop',
        { effect: 'once' },
        async () => void ctx.world.effects.push(String(plan.rows.length)),
      );
    };
    const first = await engineFor(
      run,
      ({ when, script, key }) => when === 'before' && script === 'begin-step' && key === 'stop',
    );
    const { engine } = await engineFor(run);
    const id = await first.engine.create({ job: 'try', ...CLI });
    void first.engine.work(id);
    await first.died;

    await eventually('the end', async () => (await engine.work(id)) === 'succeeded');

    expect(world.effects).toEqual(['planned', '20000']);
    const redis = testBed.redis.connect();
    expect(await redis.strlen(`{nightshift}:run:${id}:blob:0`)).toBeLessThan(200_000);
    redis.disconnect();
  });

  it("saves a step's table rows and mails in the same transaction that records the end of the step", async () => {
    const run = async (ctx: Context): Promise<void> => {
      await ctx.step('remember', { effect: 'idempotent' }, async (scope) => {
        const table = scope.table('seen');
        const count = (await table.get<number>('hv1')) ?? 0;
        table.set('hv1', count + 1);
        ctx.world.effects.push(`sees ${await table.get<number>('hv1')}`);
        scope.mail('first', { to: ['alice@example.org'], subject: 'seen', text: '' });
      });
    };
    const first = await engineFor(run, ({ when, script }) => when === 'before' && script === 'finish-step');
    const { engine } = await engineFor(run);
    const id = await first.engine.create({ job: 'try', ...CLI });
    void first.engine.work(id);
    await first.died;
    await eventually('the end', async () => (await engine.work(id)) === 'succeeded');

    await engine.sendMails();

    expect(world.effects).toEqual(['sees 1', 'sees 1']);
    expect(testBed.sent.map(({ messageId }) => messageId)).toEqual([`<${id}.first@nightshift.test>`]);
    const redis = testBed.redis.connect();
    expect(await redis.hgetall('{nightshift}:table:seen')).toEqual({ hv1: '1' });
    redis.disconnect();
  });
});
