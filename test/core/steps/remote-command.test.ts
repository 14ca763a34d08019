/** Remote commands outlast daemons and connections, and are never silently repeated. */
// @module-tag slow
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import { type Clients, defineJob } from '../../../src/context.ts';
import { isOver } from '../../../src/core/engine/runs/runs.ts';
import type { Host } from '../../../src/core/hosts/host.ts';
import { runRemotely } from '../../../src/core/steps/remote-command.ts';
import { clientsOver } from '../../support/clients.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { FakeCloud } from '../../support/fake-cloud.ts';
import { thisMachine } from '../../support/this-machine.ts';

const TRIGGER = { kind: 'cli', by: 'kim' } as const;
const KIM = { by: 'kim', why: 'looked at it' };
const TAKEOVER_MS = 1000;

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

let home: string;
let away: boolean;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'ns-remote-'));
  away = false;
});
// A command that has just ended may still be recording its exit code.
afterEach(() => rmSync(home, { recursive: true, force: true, maxRetries: 10 }));

/** With a home of the test's own; it cannot be reached while it is `away`. */
const machine: Host = {
  async run(argv, options) {
    if (away) throw Object.assign(new Error('the network is down'), { retryable: true });
    return thisMachine({ HOME: home }).run(argv, options);
  },
};

const job = defineJob({
  summary: 'Run a command elsewhere',
  options: z.strictObject({
    command: z.string(),
    withinMinutes: z.number().default(5),
    orPlainly: z.boolean().default(false),
  }),
  async run(ctx) {
    const { command, withinMinutes, orPlainly } = ctx.options;
    const lines = await runRemotely(ctx, 'work', {
      host: 'manager',
      argv: ['sh', '-c', command],
      withinMinutes,
      orPlainly,
      pollMs: 20,
    });
    ctx.report({ headline: lines.join(' / ') });
  },
});

async function engineOf(deathAt?: (point: DeathPoint) => boolean) {
  return testBed.engine<Clients>(
    { job },
    {
      clients: clientsOver({ cloud: new FakeCloud([], []), host: () => machine, operators: [] }),
      takeoverMs: TAKEOVER_MS,
      timings: { renewMs: TAKEOVER_MS / 5, reconcileMs: 100, graceMs: 30_000 },
      ...(deathAt && { deathAt }),
    },
  );
}

async function begin(command: string, more: object = {}, deathAt?: (point: DeathPoint) => boolean) {
  const first = await engineOf(deathAt);
  const id = await first.engine.create({
    job: 'job',
    options: { command, ...more },
    trigger: TRIGGER,
    acting: true,
  });
  return { ...first, id };
}

const file = (name: string): string => join(home, name);
/** Appends a word, so that it shows how often it ran. */
const mark = (word: string): string => `echo ${word} >> ${file('marks')}`;
const marks = (): string[] =>
  existsSync(file('marks')) ? readFileSync(file('marks'), 'utf8').trim().split('\n') : [];

it('returns the last lines of stdout and stderr of a remote command, and logs all output', async () => {
  const { engine, id } = await begin('seq 1 3000; echo well >&2');

  expect(await engine.work(id)).toBe('succeeded');

  const run = await engine.runs.get(id);
  expect(run?.report?.headline).toMatch(/^2982 \/ .* \/ 3000 \/ well$/);
  const log = engine.logs.read(id, 0, 1_000_000).text.toString('utf8').trim().split('\n');
  const said = log
    .map((line) => JSON.parse(line))
    .flatMap(({ host, message }) => (host === 'manager' ? [message] : []));
  expect(said).toEqual([...Array.from({ length: 3000 }, (_, n) => String(n + 1)), 'well']);
});

it('quotes the error of a failed command, although it has printed more afterwards', async () => {
  const { engine, id } = await begin('echo "E: disk full"; seq 5; exit 1');

  expect(await engine.work(id)).toBe('failed');
  expect((await engine.runs.get(id))?.error).toContain('It printed "E: disk full / … / 5"');
});

it('reports where to find the output of a failed command, and runs the command again when the run is resumed', async () => {
  const { engine, id } = await begin(`${mark('tried')}; echo no such service; [ -e ${file('cure')} ]`);

  expect(await engine.work(id)).toBe('failed');
  const run = await engine.runs.get(id);
  expect(run?.error).toMatch(
    /^`sh -c '.*'` on manager failed \(exit 1\)\. It printed "no such service"\. The full output is in the log of the run/,
  );
  writeFileSync(file('cure'), '');
  await engine.control.resume(id, KIM);

  expect(await engine.work(id)).toBe('succeeded');
  expect(marks()).toEqual(['tried', 'tried']);
});

it('keeps a remote command running when the daemon dies, and the next daemon waits for it', async () => {
  const command = `${mark('begun')}; while [ ! -e ${file('go')} ]; do sleep 0.05; done; ${mark('ended')}`;
  const first = await begin(command);
  void first.engine.work(first.id);
  await eventually('its begin', async () => marks().length === 1);
  first.die();
  const second = await engineOf();
  const ended = eventually('the end of the run', async () => {
    await second.engine.work(first.id);
    const run = await second.engine.runs.get(first.id);
    return run !== undefined && isOver(run.state) && run;
  });
  await eventually('the take-over', async () => (await second.engine.runs.get(first.id))?.claims === 2);
  writeFileSync(file('go'), '');

  expect((await ended).state).toBe('succeeded');
  expect(marks()).toEqual(['begun', 'ended']);
});

it('asks an operator before repeating a command that failed while no daemon was running', async () => {
  const dead = ({ when, script, key }: DeathPoint) =>
    when === 'before' && script === 'finish-step' && key === 'work';
  const first = await begin(`${mark('begun')}; echo disk full; exit 3`, {}, dead);
  await Promise.race([first.died, first.engine.work(first.id)]);
  const second = await engineOf();

  const outcome = await eventually('a decision', async () => {
    const worked = await second.engine.work(first.id);
    return worked !== 'refused' && worked;
  });

  expect(outcome).toBe('needs-decision');
  const run = await second.engine.runs.get(first.id);
  expect(run?.steps[0]?.why).toContain('failed (exit 3). It printed "disk full"');
  expect(marks()).toEqual(['begun']);
});

it('keeps following a remote command while its host is temporarily unreachable', async () => {
  const { engine, id } = await begin(`${mark('begun')}; sleep 0.5; echo done`);
  const worked = engine.work(id);
  await eventually('its begin', async () => marks().length === 1);
  away = true;
  await new Promise((resolve) => setTimeout(resolve, 700));
  away = false;

  expect(await worked).toBe('succeeded');
  expect((await engine.runs.get(id))?.report?.headline).toBe('done');
});

it('asks for a decision if a remote command disappears without an exit code', async () => {
  const { engine, id } = await begin(`${mark('begun')}; kill -9 $PPID; sleep 1`);

  expect(await engine.work(id)).toBe('failed');

  expect((await engine.runs.get(id))?.error).toContain(
    'disappeared without an exit code, so the host may have been restarted',
  );
});

it('asks for a decision if a remote command exceeds its time limit, and leaves the command running', async () => {
  const { engine, id } = await begin(`until [ -e ${file('go')} ]; do sleep 0.05; done; ${mark('ended')}`, {
    withinMinutes: 0.05,
  });

  expect(await engine.work(id)).toBe('needs-decision');

  expect((await engine.runs.get(id))?.steps[0]?.why).toContain('may still be running');
  writeFileSync(file('go'), '');
  await eventually('its end', async () => marks().length === 1);
  expect(readdirSync(join(home, '.nightshift')).filter((name) => name !== 'lock')).toEqual([
    expect.any(String),
  ]);
});

it('waits for a remote command to finish when its run is cancelled', async () => {
  const { engine, id } = await begin(`${mark('begun')}; sleep 0.5; ${mark('ended')}`);
  const worked = engine.work(id);
  await eventually('its begin', async () => marks().length === 1);

  await engine.control.cancel(id, KIM);
  await worked;

  expect(marks()).toEqual(['begun', 'ended']);
});

it('does not repeat a command that its host could not record, even if the host can record others by now', async () => {
  writeFileSync(file('.nightshift'), '');
  const { engine, id, died } = await begin(
    `rm -f ~/.nightshift; ${mark('ran')}`,
    { orPlainly: true },
    ({ when, script }) => when === 'before' && script === 'finish-step',
  );
  void engine.work(id);
  await died;

  const second = await engineOf();
  const outcome = await eventually('the take-over', async () => {
    const worked = await second.engine.work(id);
    return worked !== 'refused' && worked;
  });

  expect(outcome).toBe('needs-decision');
  expect(marks()).toEqual(['ran']);
});
