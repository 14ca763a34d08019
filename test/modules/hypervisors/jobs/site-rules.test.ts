/** Every way of moving a server or rebooting a hypervisor, against every kind of restriction that a site can configure. */
// @module-tag slow
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import drainHypervisor from '../../../../jobs/drain-hypervisor.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { readYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import { inheritedRules } from '../../../../src/modules/hypervisors/options/inherited-rules.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { DEFRAGMENT_JOBS } from '../../../support/defragment-jobs.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { FakeSite } from '../../../support/fake-site.ts';
import { openProcess, work } from '../../../support/run-job.ts';

type Options = Record<string, Json>;
type Act = 'moves' | 'drains' | 'reboots';

interface EntryPoint {
  readonly title: string;
  readonly acts: readonly Act[];
  /** A built-in job, or the type of the only step of a YAML job. */
  readonly name: string;
  readonly options: Options;
}

const QUICK = { pollMs: 1 };
const ALL: Act[] = ['moves', 'drains', 'reboots'];
const FIRMWARE = ['flag', 'set', 'firmware'];

const SINGLE: EntryPoint = {
  title: 'a single reboot',
  acts: ALL,
  name: 'reboot-hypervisor',
  options: { hypervisor: 'hv1', ...QUICK },
};
const WITH_OWN_OPTIONS: EntryPoint[] = [
  SINGLE,
  { title: 'a campaign', acts: ALL, name: 'reboot-hypervisors', options: QUICK },
  { title: 'the YAML step reboot', acts: ALL, name: 'reboot', options: QUICK },
  {
    title: 'defragmentation',
    acts: ['moves'],
    name: 'defragment-hypervisors',
    options: { wanted: 'max', keepEmpty: 0, iterations: 1, ...QUICK },
  },
];
const ENTRY_POINTS: EntryPoint[] = [
  ...WITH_OWN_OPTIONS,
  {
    title: 'a campaign that a YAML job starts',
    acts: ALL,
    name: 'job',
    options: { name: 'reboot-hypervisors', options: QUICK },
  },
  {
    title: 'a maintenance',
    acts: ['moves', 'drains'],
    name: 'drain-hypervisor',
    options: { hypervisor: 'hv1', reason: 'Firmware', commands: [{ run: FIRMWARE, on: 'admin' }] },
  },
  {
    title: 'the YAML step drain',
    acts: ['moves', 'drains'],
    name: 'drain',
    options: { reason: 'Firmware', whileEmpty: [{ ssh: FIRMWARE, on: 'admin' }] },
  },
];

const FAILS = ['flag', 'is', 'healthy'];
const NEVER = { projects: { alpha: 'never' } };
const RESTRICTIONS: { title: string; forbids: Act; rules: Options }[] = [
  {
    title: 'a class that is never moved',
    forbids: 'moves',
    rules: { classes: [{ class: 'batch', name: 'batch-*', drain: 'never' }] },
  },
  { title: 'a project that is never moved', forbids: 'moves', rules: NEVER },
  { title: 'a project by its name', forbids: 'moves', rules: { projects: { Genomics: 'never' } } },
  {
    title: 'a class with the name of a project',
    forbids: 'moves',
    rules: { classes: [{ class: 'research', project: 'Genomics', drain: 'never' }] },
  },
  { title: 'the borders of cells', forbids: 'moves', rules: { cellPrefixes: ['cell-'] } },
  { title: 'an isolated aggregate', forbids: 'moves', rules: { isolatedAggregates: ['cell-b'] } },
  {
    title: 'a failing health check',
    forbids: 'moves',
    rules: { gate: { patienceMinutes: 0, commands: [{ name: 'storage', on: 'admin', run: FAILS }] } },
  },
  { title: 'the spare capacity', forbids: 'drains', rules: { headroom: { hypervisors: 1 } } },
  { title: 'the list of kernels', forbids: 'reboots', rules: { kernels: ['6.1.0-30*'] } },
  {
    title: 'a failing preparation',
    forbids: 'reboots',
    rules: { holdOff: [{ name: 'icinga', on: 'admin', before: FAILS, after: ['flag', 'unset', 'x'] }] },
  },
  {
    title: 'alerts that cannot be silenced',
    forbids: 'reboots',
    rules: { silences: [{ matchers: { instance: '{{ hypervisor }}' } }] },
  },
];

let testBed: TestBed;
let places = 0;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

function yamlJob({ name, options }: EntryPoint) {
  const targets = name === 'job' ? undefined : { from: 'hypervisors', where: { name: 'hv1' } };
  const read = readYamlJob(name, JSON.stringify({ summary: 'Test', targets, steps: [{ [name]: options }] }));
  if ('faults' in read) throw new Error(JSON.stringify(read.faults));
  return read.job;
}

/** Only hv1 needs a reboot, and only its server can move. */
async function play(entry: EntryPoint, rules: Options, prepare: (cloud: FakeCloud) => void = () => {}) {
  const cloud = new FakeCloud(
    [hypervisor('hv1', { aggregates: ['cell-a'] }), hypervisor('hv2', { aggregates: ['cell-b'] })],
    [server('batch-1', 'hv1'), server('db', 'hv2', { locked: true })],
  );
  cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
  cloud.namesOfProjects.set('alpha', 'Genomics');
  prepare(cloud);
  const builtIn = { ...DEFRAGMENT_JOBS, 'drain-hypervisor': drainHypervisor };
  const isYaml = !(entry.name in builtIn);
  const optionsOf = (job: string) => (job === 'reboot-hypervisors' ? { ...QUICK, ...rules } : {});
  const world = {
    cloud,
    handback: new Map(),
    armed: true,
    site: new Map([['admin', new FakeSite()]]),
    clients: { optionsOf },
  };
  places += 1;
  const jobs = isYaml ? { ...builtIn, [entry.name]: yamlJob(entry) } : builtIn;
  const process = await openProcess(testBed, jobs, world, { place: `rules-${places}` });
  const id = await process.engine.create({
    job: entry.name,
    options: isYaml ? {} : entry.options,
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  await work(process, id);
  const moves = cloud.servers.get('batch-1')?.hypervisor === 'hv2';
  return { moves, drains: moves, reboots: cloud.calls.includes('reboot hv1'), cloud, process, id };
}

describe.each(ENTRY_POINTS)('$title', (entry) => {
  it('does its work if the site has no restrictions', async () => {
    const did = await play(entry, {});

    expect(entry.acts.filter((act) => did[act])).toEqual(entry.acts);
  });

  it.each(RESTRICTIONS.filter(({ forbids }) => entry.acts.includes(forbids)))(
    'respects $title',
    { tags: 'quick' },
    async ({ forbids, rules }) => {
      expect((await play(entry, rules))[forbids]).toBe(false);
    },
  );
});

it.each(ENTRY_POINTS.filter(({ name }) => name.includes('-')))(
  'the report of $title names a project that does not exist',
  async (entry) => {
    const { process, id, moves } = await play(entry, { projects: { Genomic: 'never' } });

    expect(moves).toBe(true);
    const { report } = (await process.engine.runs.get(id))!;
    expect(report?.sections?.find(({ key }) => key === 'settings')?.items).toEqual([
      {
        text: 'The option projects names the project "Genomic", but no project has that name or ID. Did you mean "Genomics"?',
      },
    ]);
  },
);

describe.each(WITH_OWN_OPTIONS)('$title', (entry) => {
  const ASK = { projects: { Genomics: 'ask' } };
  const ALL_LIVE = { classes: [{ class: 'all', name: '*', drain: 'live' }] };
  const GATE = { gate: { patienceMinutes: 0, commands: [{ name: 'storage', on: 'admin', run: FAILS }] } };

  it.each<[own: Options, site: Options, moves: boolean]>([
    [{ projects: {} }, NEVER, false],
    [{ projects: { lab: 'never' } }, NEVER, false],
    [{ projects: { alpha: 'live' } }, NEVER, false],
    [{ projects: { alpha: 'live' } }, ASK, false],
    [ALL_LIVE, NEVER, false],
    [NEVER, ALL_LIVE, false],
    [{ gate: { apiSeconds: 30 } }, GATE, false],
    [{ projects: { lab: 'never' } }, { ...NEVER, ...ALL_LIVE }, false],
    [{ projects: { lab: 'never' } }, { ...ASK, ...ALL_LIVE }, true],
  ])("adds its own %j to the site's %j", { tags: 'quick' }, async (own, site, moves) => {
    expect((await play({ ...entry, options: { ...entry.options, ...own } }, site)).moves).toBe(moves);
  });

  it('does not inherit the permission to move locked servers', { tags: 'quick' }, async () => {
    const { moves, cloud } = await play(entry, { allow: { locked: true } }, ({ servers }) => {
      servers.get('batch-1')!.locked = true;
    });

    expect([moves, cloud.servers.get('db')?.hypervisor]).toEqual([false, 'hv2']);
  });
});

it('a run keeps the rules with which it began', async () => {
  const rules: Options = { soakMinutes: 60 };
  const { process, id, reboots } = await play(SINGLE, rules);
  delete rules.soakMinutes;

  await process.engine.control.wake(id);

  expect([reboots, (await work(process, id)).outcome]).toEqual([true, 'waiting']);
});

it('a job inherits the notice period of owners, but not the permission to restart their servers', () => {
  const owners = { ask: true, otherwise: 'wait', noticeHours: 72 };

  expect(inheritedRules({ owners, install: 'all' }, ['owners', 'install'])).toEqual({
    owners: { noticeHours: 72 },
  });
});
