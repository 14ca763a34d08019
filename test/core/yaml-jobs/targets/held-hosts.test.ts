/** A site's YAML jobs leave out the hypervisors that a claim or an outage holds. Each step is a request that names its host. */

import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CallError } from '../../../../src/common/errors.ts';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Clients } from '../../../../src/context.ts';
import { startRun } from '../../../../src/core/actions/start-run.ts';
import { type Config } from '../../../../src/core/config/read-config.ts';
import type { Json, Trigger } from '../../../../src/core/engine/job.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { type HostStage, MAINTENANCES } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { readRequest } from '../../../../src/simulation/job-testing/read-request.ts';
import { maintenanceRow } from '../../../support/maintenance-row.ts';
import { thisMachine } from '../../../support/this-machine.ts';
import { openWorld, type World, workToEnd } from '../support/world.ts';

let world: World;
beforeAll(async () => {
  world = await openWorld();
});
afterAll(() => world.close());

const KIM = { by: 'kim', why: 'test' };
const each = (name: string, method = 'POST') => ({
  name,
  http: { method, url: `https://lb.example/${name}/{{ target.name }}` },
});
const once = (name: string) => ({ name, http: { method: 'POST', url: `https://lb.example/${name}` } });
const TARGETS = { from: 'hypervisors', where: { aggregate: 'general' } };
const RESTART = { targets: TARGETS, steps: [each('look', 'GET'), each('stop')], finally: [each('start')] };
const MIGRATION = { ...RESTART, steps: [each('stop'), once('migrate'), each('upgrade')] };

interface Story {
  readonly claimed?: readonly string[];
  /** The host that is claimed during a request, by that request. */
  readonly claimsAt?: Readonly<Record<string, string>>;
  readonly trigger?: Trigger;
  readonly options?: Json;
  readonly acting?: boolean;
  readonly clients?: Partial<Clients>;
}

async function prepare(
  job: object,
  { claimed = [], claimsAt = {}, trigger = { kind: 'cron' }, options = {}, acting = true, clients }: Story,
) {
  const requests: string[] = [];
  const http: Clients['http'] = async ({ url }) => {
    const request = new URL(url).pathname.slice(1);
    requests.push(request);
    if (request in claimsAt) await claim(claimsAt[request]!);
    return { status: 200, body: '', headers: {} };
  };
  const inventory = async () =>
    [
      { name: 'hv1.example.org', access: {} },
      { name: 'compute-2', access: { address: 'hv2' } },
      { name: 'web1', access: {} },
    ].map((host) => ({ ...host, inventories: [], groups: [], tags: [], vars: {} }));
  const text = JSON.stringify({ summary: 'A job of the site', ...job });
  const { engine } = await world.process(
    { job: text },
    { place: randomUUID(), clients: { http, inventory, ...clients } },
  );
  async function claim(key: string): Promise<void> {
    const value = { by: 'kim', reason: 'bad memory', since: Date.now(), until: Date.now() + HOUR_MS };
    await engine.control.setRow({ table: CLAIMS, key, value }, KIM);
  }
  for (const name of claimed) await claim(name);
  const id = await engine.create({ job: 'job', options, trigger, acting });
  async function finish() {
    const run = await workToEnd(engine, id);
    const held = run.notes.filter(({ heldBy }) => heldBy).map(({ subject }) => subject.split(' ')[1]);
    return {
      requests: requests.join(' '),
      held: held.toSorted((a, b) => a!.localeCompare(b!)),
      state: run.state,
      run,
    };
  }
  return { engine, id, claim, finish };
}

async function play(job: object, story: Story) {
  return (await prepare(job, story)).finish();
}

const whole = (...names: string[]) =>
  names.map((name) => `look/${name} stop/${name} start/${name}`).join(' ');

it('leaves a claimed host out, says why, and succeeds', async () => {
  const { run, ...played } = await play(RESTART, { claimed: ['hv2'] });

  expect(played).toEqual({ requests: whole('hv1', 'hv3'), held: ['hv2'], state: 'succeeded' });
  expect(run.notes.find(({ heldBy }) => heldBy)).toMatchObject({
    verdict: 'held',
    heldBy: 'claim',
    why: expect.stringMatching(/is claimed by kim until .*bad memory/),
  });
});

it.each([
  ['before its turn', 'stop/hv1', whole('hv1', 'hv3'), ['hv2']],
  ['before its first change', 'look/hv2', `${whole('hv1')} look/hv2 ${whole('hv3')}`, ['hv2']],
  ['after its first change', 'stop/hv2', whole('hv1', 'hv2', 'hv3'), []],
])('handles a claim that comes %s', async (_, request, requests, held) => {
  expect(await play(RESTART, { claimsAt: { [request]: 'hv2' } })).toMatchObject({
    requests,
    held,
    state: 'succeeded',
  });
});

it('finishes all changes of a host that has begun', async () => {
  const job = { targets: { ...TARGETS, limit: 1 }, steps: [each('stop'), each('upgrade')] };

  expect(await play(job, { claimsAt: { 'stop/hv1': 'hv1' } })).toMatchObject({
    requests: 'stop/hv1 upgrade/hv1',
  });
});

it.each([
  ['a claim', 'succeeded'],
  ['a freeze', 'waiting'],
])('does not send a lost command again after %s', async (obstacle, state) => {
  const requests: string[] = [];
  const host: Clients['host'] = () => ({
    async run(argv, options) {
      const isFirst = requests.length === 0;
      requests.push(readRequest(argv, options.input)!.words.includes('begin') ? 'begin' : 'look');
      if (!isFirst) return thisMachine().run(argv, options);
      await (obstacle === 'a claim' ? claim('hv1') : engine.control.setMode('freeze', KIM));
      throw new CallError('the connection was reset', { retryable: true, sent: true });
    },
  });
  const job = { targets: { ...TARGETS, limit: 1 }, steps: [{ name: 'stop', ssh: ['true'] }] };
  const { engine, id, claim } = await prepare(job, { clients: { host } });

  await engine.work(id);

  expect([await engine.runs.state(id), requests]).toEqual([state, ['begin', 'look']]);
});

it('sees a claim that comes while a freeze holds the first change', async () => {
  const { engine, id, claim, finish } = await prepare(RESTART, {});
  await engine.control.setMode('freeze', KIM);
  expect(await engine.work(id)).toBe('waiting');
  await claim('hv1');
  await engine.control.setMode('', KIM);

  expect(await finish()).toMatchObject({ requests: `look/hv1 ${whole('hv2', 'hv3')}`, held: ['hv1'] });
});

it('does not count a claimed host for the limit', async () => {
  const job = { ...RESTART, targets: { ...TARGETS, limit: 1 } };

  expect(await play(job, { claimed: ['hv1', 'hv3'] })).toMatchObject({
    requests: whole('hv2'),
    held: ['hv1'],
  });
});

it('knows a hypervisor in an inventory by its long name, or by its address', async () => {
  const job = { ...RESTART, targets: { from: 'hosts' } };

  expect(await play(job, { claimed: ['hv1', 'hv2.example.org'] })).toMatchObject({ requests: whole('web1') });
});

it.each<[string, object, Story, string]>([
  ['all its hosts are held', RESTART, { claimed: ['hv1', 'hv2', 'hv3'] }, ''],
  ['its phases need a held host', MIGRATION, { claimed: ['hv3'] }, ''],
  [
    'its phases need a host that is claimed later',
    MIGRATION,
    { claimsAt: { 'stop/hv1': 'hv3' } },
    'stop/hv1 start/hv1',
  ],
  [
    'a step runs on a held host',
    { steps: [{ ssh: ['false'], on: 'hv2' }, once('next')] },
    { claimed: ['hv2'] },
    '',
  ],
])('holds a run back as a whole if %s', async (_, job, story, requests) => {
  expect(await play(job, story)).toMatchObject({
    requests,
    run: { state: 'succeeded', outcome: 'held-back' },
  });
});

it('says in a dry run that the real one would be held back', async () => {
  const { run } = await play(MIGRATION, { claimed: ['hv3'], acting: false });

  expect(JSON.stringify(run.report)).toContain('A real run would be held back, because the job needs hv3');
});

const NAMED = { onlyHosts: ['hv2'] };

it.each<[string, object, Story, boolean]>([
  ['a job that only reads', { targets: TARGETS, steps: [each('look', 'GET')] }, {}, true],
  ['a job with includeHeldHosts', { ...RESTART, includeHeldHosts: true }, {}, true],
  ['a job with shared targets', { ...RESTART, targets: { ...TARGETS, shared: true } }, {}, false],
  ['a person who names it', RESTART, { trigger: { kind: 'cli' }, options: NAMED }, true],
  [
    'a person in the console who names it',
    RESTART,
    { trigger: { kind: 'http', attended: true }, options: NAMED },
    true,
  ],
  ['a person who names no host', RESTART, { trigger: { kind: 'cli' } }, false],
  ['a webhook that names it', RESTART, { trigger: { kind: 'http' }, options: NAMED }, false],
  ['a schedule that names it', RESTART, { options: NAMED }, false],
])('decides whether a claimed host is reached by %s', async (_, job, story, isReached) => {
  const { requests } = await play(job, { ...story, claimed: ['hv2'] });

  expect(requests.includes('hv2')).toBe(isReached);
});

it.each([
  ['a schedule', { kind: 'cron' }, {}, false],
  ['a person who has named no host', { kind: 'cli' }, {}, false],
  ['a person who has named it', { kind: 'cli' }, NAMED, true],
] as const)(
  "decides whether a person's retry reaches a claimed host after a run of %s",
  async (_, trigger, options, isReached) => {
    const { engine, id, claim, finish } = await prepare(RESTART, { trigger, options });
    await finish();
    await claim('hv2');
    const config = {
      dryRun: false,
      timezone: 'UTC',
      secrets: {},
      jobs: { job: { armed: true } },
    } as unknown as Config;

    const request = {
      job: 'job',
      options: NAMED,
      trigger: { kind: 'cli' },
      go: true,
      retry: { of: id },
    } as const;
    const retry = await startRun({ engine, config, requester: 'local' }, request);

    expect((await workToEnd(engine, retry.id)).outcome === 'held-back').toBe(!isReached);
  },
);

it.each<[HostStage, 'outage' | 'retirement', number, boolean]>([
  ['planned', 'outage', 1, false],
  ['draining', 'outage', 1, false],
  ['shutting-down', 'outage', 1, true],
  ['returning', 'outage', -1, true],
  ['back', 'outage', -1, false],
  ['ready', 'retirement', -1, false],
])(
  'decides whether a host is held that is %s in its %s, %i h before the date',
  async (stage, kind, hours, isHeld) => {
    const { engine, finish } = await prepare(RESTART, {});
    const from = Date.now() + hours * HOUR_MS;
    const times = { from, closeAt: from, lastCallAt: from, noticeBy: from, stopAt: from };
    const terms = { stopServers: true, ignoreLimits: false, outsideWindow: false, commands: [] };
    const outage = { ...times, ...terms, isFinal: kind === 'retirement' || undefined } as const;
    const value = { ...maintenanceRow('hv2'), hosts: { hv2: { stage } }, outage };
    await engine.control.setRow({ table: MAINTENANCES, key: value.run, value }, KIM);

    expect((await finish()).held).toEqual(isHeld ? ['hv2'] : []);
  },
);
