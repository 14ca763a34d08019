/** A job knows which change each host has and lacks, and an old run overwrites no later one. */
// @module-tag slow
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { listJobHosts } from '../../../src/core/actions/job-hosts.ts';
import { pendingActions } from '../../../src/core/actions/pending-actions.ts';
import { readNeedsOfJobs } from '../../../src/core/console/needs.ts';
import { DISMISSED_FAILURES } from '../../../src/core/engine/open-failures.ts';
import { CLAIMS } from '../../../src/modules/hypervisors/tables/claims.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { KIM } from '../engine/support/jobs.ts';
import { openWebFleet, request, type WebFleet } from './support/web-fleet.ts';

let testBed: TestBed;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

const INSTALL = request('install', 'idempotent');
const ASK = { name: 'ask', approval: { question: 'Go on?', within: '1h' } };
const QUICK = { tags: 'quick' } as const;
const open = (job: object = {}) =>
  openWebFleet(testBed, ['a', 'b', 'c', 'd'], { targets: { batch: 2 }, steps: [INSTALL], ...job });

/** Such as `a failed 3, lacks 3`. */
async function table({ engine }: WebFleet): Promise<string[]> {
  const lines = (await listJobHosts(engine, 'deploy')).map(({ name, last, lacks }) => {
    const has = last && ` ${last.outcome} ${last.options.version}`;
    return `${name}${has ?? ''}${lacks ? `, lacks ${lacks.options.version}` : ''}`;
  });
  return lines.toSorted();
}

const needs = ({ engine, config }: WebFleet) => readNeedsOfJobs({ engine, config: config as never }, []);
const headlines = async (fleet: WebFleet) => (await needs(fleet)).map(({ headline }) => headline);
const versions = ({ hosts }: WebFleet) => [...hosts.values()].map(({ version }) => version).join('');

describe('the hosts of a job', () => {
  it('have their last change, and lack that of a run which has failed before their turn', QUICK, async () => {
    const fleet = await open();
    await fleet.run({ version: '2' });
    await fleet.work(await fleet.start({ version: '9' }, false));
    const { id } = await fleet.run({ version: '3' }, 'install a');

    expect(await table(fleet)).toEqual([
      'a failed 3, lacks 3',
      'b succeeded 3',
      'c succeeded 2, lacks 3',
      'd succeeded 2, lacks 3',
    ]);
    await fleet.work(await fleet.retry(id, { held: true }));
    expect(await table(fleet)).toEqual(['a', 'b', 'c', 'd'].map((name) => `${name} succeeded 3`));
    expect(await headlines(fleet)).toEqual([]);
  });

  it('stay listed when only the failure of another host is dismissed', QUICK, async () => {
    const fleet = await open();
    const { id } = await fleet.run({ version: '3' }, 'install a');

    await fleet.engine.control.setRow({ table: DISMISSED_FAILURES, key: id, value: ['a'] }, KIM);

    expect(await needs(fleet)).toMatchObject([
      {
        headline: 'Deploy has skipped c and d',
        forms: [{ label: 'Run on 2 skipped hosts' }, { form: 'dismiss' }],
      },
    ]);
    await fleet.run({ version: '3', onlyHosts: ['b'] });
    expect((await fleet.engine.health()).get('deploy')?.state).toBe('failing');
    expect(await table(fleet)).toContain('a failed 3, lacks 3');
  });

  it(
    'still lack a change after a run on some of them with other options, which raises no alarm',
    QUICK,
    async () => {
      const fleet = await open();
      await fleet.run({ version: '8' }, 'install a');

      await fleet.run({ version: '7', onlyHosts: ['a', 'c'] });

      expect(await table(fleet)).toEqual([
        'a succeeded 7, lacks 8',
        'b succeeded 8',
        'c succeeded 7, lacks 8',
        'd, lacks 8',
      ]);
      expect((await needs(fleet))[0]?.lines.at(-1)).toContain('also missing on a and c');
      await fleet.run({ version: '7', onlyHosts: ['d'] });
      expect(await headlines(fleet)).toEqual([]);
      await fleet.run({ version: '9' });
      expect((await table(fleet)).join()).not.toContain('lacks');
    },
  );

  it.each(['kill', 'cancel'])('are offered after a %s in the first batch', async (end) => {
    const fleet = await open({ targets: { batch: 1 }, steps: [INSTALL, request('start')] });
    const id = await fleet.start({ version: '3' });
    fleet.onRequest = () => (end === 'kill' ? fleet.kill(id) : fleet.engine.control.cancel(id, KIM));
    await fleet.work(id);
    fleet.onRequest = async () => {};

    expect(await table(fleet)).toEqual([
      'a interrupted 3, lacks 3',
      'b, lacks 3',
      'c, lacks 3',
      'd, lacks 3',
    ]);
    await fleet.work(await fleet.retry(id));
    expect(await headlines(fleet)).toEqual(['Deploy has skipped b, c and d']);
    await fleet.work(await fleet.retry(id, { held: true }));
    expect([versions(fleet), await headlines(fleet)]).toEqual(['3333', []]);
  });

  it.each(['kill', 'cancel', 'no'])('lack nothing after a %s before the first change', async (end) => {
    const fleet = await open({ steps: [ASK, INSTALL] });
    const { id } = await fleet.run({ version: '3' });

    if (end === 'kill') await fleet.kill(id);
    else await (end === 'no' ? fleet.answer(id, 'no') : fleet.engine.control.cancel(id, KIM));
    await fleet.work(id);

    expect([await table(fleet), await headlines(fleet)]).toEqual([[], []]);
  });

  it('get a card for each work, with its own options, time and count', async () => {
    const fleet = await open({ targets: { batch: 4 } });
    const first = await fleet.run({ version: '3' }, 'install a');
    await fleet.run({ version: '3' }, 'install a');
    await fleet.run({ version: '3', env: 'live' }, 'install a');

    const [live, test] = await needs(fleet);

    expect([live?.origin, test?.origin]).toEqual(['Options: version=3 env=live', 'Options: version=3']);
    expect([live?.lines.length, test?.lines.at(-1)]).toEqual([1, '2 runs have failed so far']);
    expect([test!.since! <= first.endedAt!, live!.since! > first.endedAt!]).toEqual([true, true]);
    expect(await table(fleet)).toHaveLength(8);
  });

  it('are in progress while a run is changing them', async () => {
    const fleet = await open({ targets: { batch: 1 } });
    const seen: string[][] = [];
    fleet.onRequest = async () => seen.push(await table(fleet));

    await fleet.run({ version: '3' });

    expect(seen[0]).toEqual(['a running 3']);
  });

  it('need attention for what they have missed only when their claim has ended', async () => {
    const fleet = await open();
    const claim = { table: CLAIMS, key: 'c' };
    const value = { by: 'kim', reason: 'disk', since: Date.now(), until: Date.now() + 3_600_000 };
    await fleet.engine.control.setRow({ ...claim, value }, KIM);
    const { id } = await fleet.run({ version: '3' });
    expect([await table(fleet), await headlines(fleet)]).toEqual([
      expect.arrayContaining(['c, lacks 3']),
      [],
    ]);

    await fleet.engine.control.setRow(claim, KIM);

    expect(await needs(fleet)).toMatchObject([{ lines: ['c missed deploy during a claim that has ended.'] }]);
    expect((await fleet.engine.health()).get('deploy')?.state).toBe('ok');
    await fleet.work(await fleet.retry(id, { held: true }));
    expect([versions(fleet), await headlines(fleet)]).toEqual(['3333', []]);
  });

  it('expire with their runs when they are gone', async () => {
    const fleet = await open();
    await fleet.run({ version: '3' });
    fleet.hosts.delete('d');
    for (let i = 0; i < 10; i += 1) await fleet.run({ version: '4', onlyHosts: ['a'] });

    await fleet.engine.forget();

    expect(await table(fleet)).toEqual(['a succeeded 4']);
  });
});

describe('a failed run', () => {
  const STEPS = [request('stop'), INSTALL];
  const WITH_CLEANUP = { steps: STEPS, finally: [request('start')] };

  it.each([
    [
      'a retry if cleanup may have undone an earlier step',
      WITH_CLEANUP,
      'install a',
      ['job retry', 'resume'],
    ],
    ['a resume if the first change has failed', WITH_CLEANUP, 'stop a', ['resume', 'job retry']],
    ['a resume if the job has no cleanup', { steps: STEPS }, 'install a', ['resume', 'job retry']],
  ])('first offers %s', QUICK, async (_, job, broken, verbs) => {
    const run = await (await open(job)).run({}, broken);

    const items = pendingActions(run, String);

    const commands = items.flatMap(({ actions = [] }) => actions.map(({ command }) => command));
    expect(commands).toEqual(verbs.map((verb) => expect.stringContaining(`nightshift ${verb} ${run.id}`)));
    expect(JSON.stringify(items).includes('The cleanup on a may have undone')).toBe(verbs[0] !== 'resume');
  });
});

describe('an old run', () => {
  it.each(['resume', 'retry'] as const)(
    'is refused its %s after a later change, unless it is forced',
    QUICK,
    async (act) => {
      const fleet = await open();
      const goOn = (id: string, force: boolean) =>
        act === 'resume' ? fleet.resume(id, force) : fleet.retry(id, { held: true, force });
      const old = await fleet.run({ version: '3' }, 'install a');
      const later = await fleet.run({ version: '5' });

      await expect(goOn(old.id, false)).rejects.toThrow(
        `The later run ${later.id} has changed a, c and d with version=5, which this run would overwrite with version=3. To go on anyway, add --force`,
      );
      await fleet.work(await goOn(old.id, true));
      expect(versions(fleet)).toBe('3533');
      expect(await table(fleet)).toEqual([
        'a succeeded 3',
        'b succeeded 5',
        'c succeeded 3',
        'd succeeded 3',
      ]);
    },
  );

  it('offers to finish the hosts that no later run has changed', QUICK, async () => {
    const fleet = await open();
    const { id } = await fleet.run({ version: '3' }, 'install a');
    await fleet.run({ version: '5', onlyHosts: ['c'] });
    const offer = (hosts: string) => `nightshift job retry ${id} --held --hosts ${hosts} --go`;

    await expect(fleet.resume(id)).rejects.toThrow(offer('a,d'));
    await expect(fleet.retry(id, { held: true })).rejects.toThrow(offer('a,d'));
    await expect(fleet.retry(id, { hosts: ['d'] })).rejects.toThrow('can include only a');
    await fleet.work(await fleet.retry(id));
    expect(await needs(fleet)).toMatchObject([
      {
        item: { actions: [{}, { command: offer('d') }] },
        forms: [{ label: 'Run on 1 skipped host', subject: { except: 'c' } }, { form: 'dismiss' }],
      },
    ]);
    await fleet.work(await fleet.retry(id, { held: true, hosts: ['d'] }));
    expect([versions(fleet), await headlines(fleet)]).toEqual(['3353', []]);
  });

  it('is refused its approval, but may be declined', QUICK, async () => {
    const fleet = await open({ steps: [ASK, INSTALL] });
    const [old, later] = [await fleet.run({ version: '3' }), await fleet.run({ version: '5' })];
    await fleet.work(await fleet.answer(later.id, 'yes'));

    await expect(fleet.answer(old.id, 'yes')).rejects.toThrow(
      `The later run ${later.id} has changed a, b, c and d`,
    );
    await fleet.work(await fleet.answer(old.id, 'no'));
    expect(versions(fleet)).toBe('5555');
  });

  it('does not stand in the way of a later run', QUICK, async () => {
    const fleet = await open({ steps: [ASK, INSTALL] });
    const [old, later] = [await fleet.run({ version: '3' }), await fleet.run({ version: '5' })];
    await fleet.work(await fleet.answer(old.id, 'yes'));

    await fleet.work(await fleet.answer(later.id, 'yes'));

    expect(versions(fleet)).toBe('5555');
  });

  it.each([
    ['a dry run', { version: '5' }, false],
    ['other work', { version: '5', env: 'live' }, true],
    ['a run on a host that it has finished', { version: '5', onlyHosts: ['b'] }, true],
    [
      'a run that differs only in its hosts and its window',
      { version: '3', onlyHosts: ['c'], outsideWindow: true },
      true,
    ],
  ])('is resumed after %s', QUICK, async (_, options, go) => {
    const fleet = await open();
    const { id } = await fleet.run({ version: '3' }, 'install a');
    await fleet.work(await fleet.start(options, go), 'install c');

    expect((await fleet.work(await fleet.resume(id))).state).toBe('succeeded');
  });

  it('is resumed after a later run that has failed before its first change', async () => {
    const fleet = await open({ steps: [request('look', 'read'), INSTALL] });
    const { id } = await fleet.run({ version: '3' }, 'install a');
    await fleet.run({ version: '5' }, 'look a', 'look b');

    expect((await fleet.work(await fleet.resume(id))).state).toBe('succeeded');
  });

  it('is refused, and shown with its options, if only the configuration has changed', async () => {
    const fleet = await open();
    const { id } = await fleet.run({}, 'install a');
    Object.assign(fleet.config.jobs.deploy!, { options: { version: '5' } });
    await fleet.run({ onlyHosts: ['c'] });

    await expect(fleet.resume(id)).rejects.toThrow(
      'c with version=5, which this run would overwrite with version=1',
    );
    expect(await table(fleet)).toContain('c succeeded 5, lacks 1');
  });

  it('does not claim a host on which it was forced to go on after its own change had been overwritten', async () => {
    const fleet = await open({ steps: [INSTALL, request('start')] });
    const { id } = await fleet.run({ version: '3' }, 'start a');
    await fleet.run({ version: '5' });

    await fleet.work(await fleet.resume(id, true));

    expect(versions(fleet)).toBe('5533');
    expect(await table(fleet)).toEqual(['a unknown 3', 'b succeeded 5', 'c succeeded 3', 'd succeeded 3']);
  });

  it('goes on if it has merely been queued', async () => {
    const fleet = await open();
    const queued = await fleet.start({ version: '3' });
    await fleet.run({ version: '5' });

    expect([(await fleet.work(queued)).state, versions(fleet)]).toEqual(['succeeded', '3333']);
  });
});
