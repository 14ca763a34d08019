/** Stopping the commands of a run. The platform test `run-endings` has the whole table, for each effect and login. */
// @module-tag slow
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { Clients } from '../../../src/context.ts';
import { commandsOfTree } from '../../../src/core/actions/running-commands.ts';
import { localHost } from '../../../src/core/hosts/local-host.ts';
import { formatRequest } from '../../../src/core/steps/detached-script.ts';
import { runRemotely } from '../../../src/core/steps/remote-command.ts';
import { eventually } from '../../support/engine.ts';
import { thisMachine } from '../../support/this-machine.ts';
import { ENDINGS, STOPPED, Trial, type TrialOptions } from './support/endings.ts';
import { openWorld, type World, workToEnd } from './support/world.ts';

const KIM = { by: 'kim', why: 'looked at it' };
const CLI = { options: {}, trigger: { kind: 'cli' }, acting: true } as const;

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

const file = (name: string): string => join(world.dir, name);

function start(options: TrialOptions): Promise<Trial> {
  const trial = new Trial(world, options);
  onTestFinished(() => trial.finishCommand());
  return trial.start();
}

describe('the run and the process list agree about a command', () => {
  it.each([
    ['cancel --now', 'read'],
    ['the job reaches its time limit', 'once'],
    ['cancel --now after the daemon has died', 'once'],
    ['kill, then cancel --now', 'once'],
    ['the run keeps crashing its daemons', 'once'],
  ] as const)('%s: %s', async (name, effect) => {
    const { happen, expected } = ENDINGS.find((ending) => ending.name === name)!;
    const trial = await start({ effect });
    await happen(trial, effect);
    expect(await trial.end()).toEqual(expected(effect));
  });
});

it('a second cancel says that the run is already being cancelled, and how to stop its command', async () => {
  const trial = await start({ effect: 'once' });
  await trial.cancel();

  expect(await trial.cancel()).toMatch(/is already being cancelled \(kim\b[^]* --now$/);
});

it('cancel and kill name the command that keeps running, and say how to stop it', async () => {
  const trial = await start({ effect: 'once' });
  for (const said of [await trial.cancel(), await trial.kill()]) {
    expect(said).toMatch(/may still be running: `.+` on hv1\./);
    expect(said).toContain(`nightshift cancel ${trial.id} --now`);
  }
});

it('a command that is not known to be dead keeps its host and the overlap rule until an operator decides', async () => {
  mkdirSync(file('bin'));
  for (const name of ['sh', 'sleep', 'cat', 'grep', 'mktemp', 'rm', 'chmod'])
    symlinkSync(`/bin/${name}`, file(`bin/${name}`));
  const withoutFlock = localHost({ cwd: world.dir, env: { HOME: world.dir, PATH: file('bin') } });
  const trial = await start({ effect: 'once', clients: { host: () => withoutFlock } });
  await trial.passTimeLimit();
  await trial.settle();
  await trial.passTimeForCleanup();
  expect(await trial.end()).toMatchObject({ state: 'needs-decision', isSaidToRun: true, isHostTaken: true });
  await expect(trial.create()).rejects.toMatchObject({ name: 'RefusedError' });

  await trial.engine.control.decide(trial.id, { step: 'work hv1', happened: 'no', ...KIM });
  const { events, ...end } = await trial.end();
  expect(end).toMatchObject({ state: 'failed', host: STOPPED.host, isSaidToRun: false, isHostTaken: false });
  expect([events.filter((event) => event === 'begin').length, events.at(-1)]).toEqual([1, 'tidy']);
});

it('a request to start a command starts nothing if it arrives after the request to stop it', () => {
  const call = (act: string, ...argv: string[]) =>
    spawnSync('sh', {
      input: formatRequest([act, 'late', '1 10 10', '', '', '1000', ...argv]),
      env: { ...process.env, HOME: world.dir },
      encoding: 'utf8',
    });
  expect(call('stop').stdout).toBe('nightshift none\n');
  expect(call('begin', 'touch', file('late')).stderr).toContain('ended stopped');
  expect(existsSync(file('late'))).toBe(false);
});

describe('a protected command', () => {
  const hang = (name: string) => [
    'sh',
    '-c',
    'touch $0; until [ -e $0.go ] || [ ! -e $0 ]; do sleep 0.2; done',
    file(name),
  ];

  it('of a built-in step in a child run is stopped only after a confirmation, and its step then fails', async () => {
    const host = thisMachine({ HOME: world.dir });
    const update = { host: 'hv1', argv: hang('update'), withinMinutes: 10, pollMs: 100 };
    const job = { summary: 'Try', options: z.object({}) };
    const { engine } = await world.testBed.engine<Clients>(
      {
        parent: {
          ...job,
          run: async (ctx) => {
            await ctx.call('hv1', 'child', {});
          },
        },
        child: {
          ...job,
          run: async (ctx) => {
            await runRemotely(ctx, 'update', update);
          },
        },
      },
      { clients: { host: () => host } as unknown as Clients },
    );
    onTestFinished(() => writeFileSync(file('update.go'), ''));
    const id = await engine.create({ job: 'parent', ...CLI });
    await engine.work(id);
    const ended = workToEnd(engine, `${id}~hv1`);
    await eventually('the update', async () => existsSync(file('update')));

    await engine.control.cancel(id, { ...KIM, now: true });
    await engine.control.reception(`${id}~hv1`);
    await engine.control.reception(`${id}~hv1`);
    const confirmed = await commandsOfTree(engine.runs, (await engine.runs.get(id))!);
    expect(confirmed).toMatchObject([{ run: `${id}~hv1`, step: 'update', protected: true }]);
    expect(engine.logs.read(`${id}~hv1`, 0, 100_000).text.toString()).not.toContain('stopp');

    await engine.control.cancel(id, { ...KIM, now: true, confirmed });
    expect(await ended).toMatchObject({ state: 'failed', steps: [{ key: 'update', code: 'interrupted' }] });
  });

  it('of the cleanup outlasts the time limit of its run, whatever the time that other cleanup gets', async () => {
    const text = JSON.stringify({
      summary: 'Try',
      timeout: '1h',
      steps: [{ wait: '1h' }],
      finally: [
        { ssh: hang('tidy'), on: 'hv1' },
        { wait: '1s' },
        { ssh: ['touch', file('tidied')], on: 'hv1' },
      ],
    });
    const { engine } = await world.process({ job: text }, { place: 'grace', takeoverMs: 2500, graceMs: 1 });
    const redis = world.testBed.redis.connect();
    onTestFinished(() => redis.disconnect());
    const id = await engine.create({ job: 'job', ...CLI });
    await engine.work(id);
    await engine.control.cancel(id, KIM);
    const ended = workToEnd(engine, id);
    await eventually('the cleanup', async () => existsSync(file('tidy')));
    await redis.hset(`{grace}:run:${id}`, 'deadline', Date.now());
    await engine.start();
    await eventually('two checks of the time limit', async () => {
      const [expiredAt, lookedAt] = [
        await redis.hget(`{grace}:run:${id}`, 'expiredAt'),
        await redis.hget('{grace}:meta', 'lookedAt'),
      ];
      return expiredAt !== null && Number(lookedAt) > Number(expiredAt) + 1;
    });
    writeFileSync(file('tidy.go'), '');

    expect((await ended).killed).toBeUndefined();
    expect(existsSync(file('tidied'))).toBe(true);
  });
});
