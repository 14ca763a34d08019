/** A failure stays open until the same work has succeeded on the same host, and each new one is reported. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import type { Alert } from '../../../src/core/engine/alerts.ts';
import type { Engine } from '../../../src/core/engine/engine.ts';
import type { Job, Json } from '../../../src/core/engine/job.ts';
import { DISMISSED_FAILURES } from '../../../src/core/engine/open-failures.ts';
import { choicesOf } from '../../../src/core/engine/runs/run-choices.ts';
import { noteOfTarget } from '../../../src/core/yaml-jobs/targets/target-results.ts';
import { convertFailures } from '../../../src/migrations/format-2/runs/failures.ts';
import type { StoredData } from '../../../src/migrations/stored-data.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, KIM } from './support/jobs.ts';

interface Played {
  readonly options?: Json;
  readonly schedule?: string;
  readonly acting?: boolean;
  readonly hosts?: Readonly<Record<string, 'done' | 'failed' | 'held' | 'unreached'>>;
  readonly code?: 'step-failed' | 'held-back';
}

let testBed: TestBed;
let engine: Engine;
let played: Played;

const backup: Job = {
  summary: 'Back up',
  options: z.object({
    level: z.enum(['incr', 'full']).default('incr'),
    database: z.string().default('shop'),
    version: z.string().optional(),
    machine: z.string().optional(),
  }),
  async run(ctx) {
    const { hosts = {}, code } = played;
    for (const [name, verdict] of Object.entries(hosts)) {
      const end = verdict === 'unreached' ? ({ verdict: 'held', unreached: true } as const) : { verdict };
      ctx.note(noteOfTarget({ name, ...end, why: `${name} is full` }, 'host', 'backup'));
    }
    ctx.report({ headline: 'Done.', code, sections: [] });
    if (code === 'step-failed' || Object.values(hosts).includes('failed')) throw new Error('no space');
  },
};

function summarize(alert: Alert): string {
  if (alert.kind === 'recovered' && alert.isUnproven) return 'closed';
  return alert.kind === 'failing' && alert.news ? `new ${alert.news.join()}`.trim() : alert.kind;
}

beforeEach(async () => {
  testBed = await openTestBed();
  const daily = {
    job: 'backup',
    cron: '@daily',
    zone: 'UTC',
    overlap: 'skip',
    catchUp: 'none',
    acting: true,
  } as const;
  ({ engine } = await testBed.engine(
    { backup },
    {
      alertMail: (alert) => ({
        to: ['ops@example.org'],
        subject: summarize(alert),
        text: JSON.stringify(alert),
      }),
      schedules: ['shop', 'wiki'].map((name) => ({ ...daily, name, options: { database: name } })),
      subjectOptions: new Map([['backup', 'machine']]),
    },
  ));
});
afterEach(() => testBed.close());

/** Resolves with the alert that the run raises, or else with the health of the job in brackets. */
async function play(run: Played): Promise<string> {
  played = run;
  const { options = {}, schedule, acting = true } = run;
  const trigger = schedule
    ? ({ kind: 'cron', instant: '2027-01-01T00:00:00Z', schedule } as const)
    : CLI.trigger;
  await engine.work(await engine.create({ job: 'backup', options, trigger, acting }));
  await engine.sendMails();
  return (
    testBed.sent
      .splice(0)
      .map(({ subject }) => subject)
      .join() || `(${await health()})`
  );
}

const health = async () => (await engine.health()).get('backup')?.state;
const BAD: Played = { hosts: { a: 'failed', b: 'done' } };
const GOOD: Played = { hosts: { a: 'done', b: 'done' } };
const BROKEN: Played = { code: 'step-failed' };

it.each<[string, Played, Played]>([
  ['another schedule', { schedule: 'night' }, { schedule: 'noon' }],
  ['another choice', { options: { level: 'full' } }, {}],
  ['the values of another schedule', { schedule: 'shop' }, { options: { database: 'wiki' } }],
  ['another machine', { options: { machine: 'hv1' } }, { options: { machine: 'hv2' } }],
  ['a dry run', { schedule: 'night' }, { schedule: 'night', acting: false }],
  ['a run outside its window', {}, { code: 'held-back', hosts: { a: 'held', b: 'held' } }],
])('a failure does not end with the success of %s', async (_, own, other) => {
  for (const failure of [BAD, BROKEN]) {
    expect(await play({ ...failure, ...own })).toBe('failing');
    expect(await play({ ...GOOD, ...other })).toBe('(failing)');
    expect(await play({ ...GOOD, ...own })).toBe('recovered');
  }
});

it.each<[string, Played, Played]>([
  ['another version', { options: { version: '1' } }, { options: { version: '2' } }],
  ['a manual retry', { schedule: 'night' }, { options: { level: 'incr' } }],
  ['its changed schedule', { schedule: 'night' }, { schedule: 'night', options: { level: 'full' } }],
])('a failure ends with the success of %s', async (_, own, other) => {
  await play({ ...BAD, ...own });

  expect(await play({ ...GOOD, ...other })).toBe('recovered');
});

it.each<[Played, string]>([
  [{ hosts: { a: 'failed', b: 'failed' } }, 'new host b'],
  [{ ...BAD, ...BROKEN }, 'new'],
])('one broken host does not hide the failure %j, whenever it comes back', async (worse, alert) => {
  const alerts = [];
  for (const run of [BAD, worse, worse, BAD, worse, GOOD]) alerts.push(await play(run));

  expect(alerts).toEqual(['failing', alert, '(failing)', '(failing)', alert, 'recovered']);
});

const STOPPED: Played = { hosts: { a: 'failed', b: 'unreached', c: 'held' } };
const only = (hosts: Played['hosts']): Played => ({ hosts, options: { version: 'a retry' } });

it.each<[string, Played[], string[]]>([
  [
    'stays open until it has succeeded',
    [only({ a: 'done' }), only({ b: 'done' })],
    ['(failing)', 'recovered'],
  ],
  ['is no news when it is skipped again', [STOPPED, GOOD], ['(failing)', 'recovered']],
  ['is news when it fails', [only({ b: 'failed' }), STOPPED, GOOD], ['new host b', '(failing)', 'recovered']],
])('a host that was skipped after a failure %s', async (_, later, expected) => {
  expect(await play(STOPPED)).toBe('failing');
  const alerts = [];
  for (const run of later) alerts.push(await play(run));

  expect(alerts).toEqual(expected);
});

it.each<[Played, string]>([
  [BAD, 'new host a'],
  [{ ...GOOD, options: { level: 'full' } }, 'closed'],
])('a dismissal ends a failure at once, and the run %j then raises "%s"', async (next, alert) => {
  await play(BAD);
  const [run = ''] = await engine.runs.ids();
  await engine.control.setRow({ table: DISMISSED_FAILURES, key: run, value: run }, KIM);

  expect([await health(), await play(next)]).toEqual(['ok', alert]);
});

it('continues a series of failures that an earlier release has begun', async () => {
  await play(BROKEN);
  const [run] = await engine.runs.ids();
  const redis = testBed.redis.connect();
  expect(await redis.hdel('{nightshift}:alert:backup', `target \t${run}`)).toBe(1);
  await redis.hdel(`{nightshift}:run:${run}`, 'choices');
  await convertFailures({ redis, prefix: '{nightshift}' } as StoredData);
  redis.disconnect();

  expect([await health(), await play(BROKEN), await play(GOOD)]).toEqual([
    'failing',
    '(failing)',
    'recovered',
  ]);
});

it('the alert about a new host gives the error of that host', async () => {
  await play(BAD);
  played = { hosts: { a: 'failed', b: 'failed' } };
  await engine.work(await engine.create({ job: 'backup', ...CLI }));
  await engine.sendMails();

  expect(testBed.sent[0]?.text).toMatch(/b is full/i);
});

it('a boolean option of a YAML job is a choice, unless it is a permission', () => {
  const flag = z.boolean().default(false);
  const job = { options: z.object({ full: flag, outsideWindow: flag }), passesOn: ['outsideWindow'] };
  const choices = (given: Json) => choicesOf(job, given, { scheduled: [], isYamlJob: true });

  expect(choices({ full: true })).not.toEqual(choices({}));
  expect(choices({ outsideWindow: true })).toEqual(choices({}));
});
