/** The options of a run or a schedule on top of the configured ones, with the schemas of the built-in jobs. */
import { describe, expect, it } from 'vitest';
import patchCompliance from '../../jobs/patch-compliance.ts';
import campaign from '../../jobs/reboot-hypervisors.ts';
import { layerOptions } from '../../src/common/option-layers.ts';
import { valuesOf } from '../../src/core/actions/job-options.ts';
import { startRun } from '../../src/core/actions/start-run.ts';
import { listSchedules } from '../../src/core/config/job-schedules.ts';
import { optionFaults } from '../../src/core/config/options.ts';
import type { Json } from '../../src/core/engine/job.ts';

type Options = Record<string, Json>;

const check = (name: string, run = 'true') => ({ name, on: 'admin', run: [run] });
const parsed = (name: string, run?: string) => ({ ...check(name, run), withinSeconds: 30 });
const pause = (name: string) => ({ name, on: 'admin', before: ['pause'], after: ['resume'] });
const alerts = (team: string) => ({ matchers: { team } });
const budget = (atMost: number) => ({ per: 'zone', atMost });
const SITE = { gate: { services: 1, commands: [check('ceph')] }, projects: { bank: 'never' }, limit: 2 };

describe('the options of a campaign', () => {
  it.each<[name: string, below: Json, above: Json, expected: Json]>([
    ['projects', { a: 'never' }, { b: 'ask' }, { a: 'never', b: 'ask' }],
    ['projects', { a: 'never', b: 'ask' }, { a: 'ask', b: 'live' }, { a: 'never', b: 'ask' }],
    ['projects', { a: 'live', b: 'stop' }, { a: 'never', b: 'cold' }, { a: 'never', b: 'cold' }],
    ['classes', [{ class: 'a' }], [{ class: 'b' }], [{ class: 'a' }, { class: 'b' }]],
    ['gate', SITE.gate, { apiSeconds: 30, commands: [] }, { ...SITE.gate, apiSeconds: 30 }],
    ['gate', SITE.gate, { commands: [parsed('ceph')] }, SITE.gate],
    [
      'gate',
      { commands: [check('ceph')] },
      { commands: [check('ceph', 'other')] },
      { commands: [parsed('ceph'), parsed('ceph (2)', 'other')] },
    ],
    ['gate', { alerts: alerts('a') }, { alerts: alerts('b') }, { alerts: [alerts('a'), alerts('b')] }],
    ['checks', { a: 'x' }, { a: 'true', b: 'y' }, { a: 'x', 'a (2)': 'true', b: 'y' }],
    ['holdOff', [pause('a')], [pause('b')], [pause('a'), pause('b')]],
    ['budgets', [budget(1)], [budget(9)], [budget(1), budget(9)]],
    ['self', 'a', ['b'], ['a', 'b']],
    ['avoid', ['a'], [], ['a']],
    ['headroom', { hypervisors: 2, pools: ['a'] }, { hypervisors: 1 }, { hypervisors: 2, pools: ['a'] }],
    ['parallel', { servers: 3, migrations: 4 }, { hypervisors: 2 }, { hypervisors: 2, migrations: 4 }],
    ['owners', { ask: true, noticeHours: 72 }, { gatherMinutes: 1 }, { gatherMinutes: 1, noticeHours: 72 }],
    ['kernels', ['6.1.*', '6.8.0-1'], '6.1.0-28, 6.8.*, 7.0', ['6.8.0-1', '6.1.0-28']],
    ['kernels', ['6.1.*'], [], ['6.1.*']],
    ['kernels', ['6.1.?'], ['6.1.*'], ['6.1.?']],
    ['kernels', ['6.1.*'], ['6.8.*'], ['none']],
    ['rings', [{ hypervisors: 2 }, 'all'], [], []],
    ['allow', { stop: true }, { cold: true }, { cold: true }],
    ['hosts', ['hv1'], ['hv2'], ['hv2']],
    ['movable', ['a', 'b'], ['b', 'c'], ['b']],
    ['movable', ['a'], ['*'], ['a']],
    ['acceptDifferences', ['unit:*'], ['unit:smartd', 'driver:*'], ['unit:smartd']],
    ['acceptDifferences', ['unit:*'], [], []],
  ])('%s: %j with %j on top gives %j, also the second time', (name, below, above, expected) => {
    const once = layerOptions(campaign.options, { [name]: below }, { [name]: above });

    expect(once).toEqual({ [name]: expected });
    expect(layerOptions(campaign.options, { [name]: below }, once)).toEqual(once);
    expect(optionFaults(campaign.options, once)).toEqual([]);
  });

  it.each<Options>([
    { projects: { bank: 'lve' } },
    { gate: 3 },
    { 'gate.apiSecs': 1 },
    { 'gat.services': 1 },
  ])('leave %j to be refused', (above) => {
    expect(optionFaults(campaign.options, layerOptions<Json>(campaign.options, SITE, above))).toHaveLength(1);
  });

  it('of a schedule add to those of the job', () => {
    const schedules = { weekend: { schedule: '@weekly', options: { projects: { lab: 'ask' } } } };

    expect(listSchedules({ options: SITE, schedules }, campaign.options)).toMatchObject([
      { options: { projects: { bank: 'never', lab: 'ask' } } },
    ]);
  });
});

describe('a run', () => {
  async function start(options: Options, requester: unknown = 'local') {
    const created: { options: Json }[] = [];
    const job = 'reboot-hypervisors';
    const engine = { jobs: new Map([[job, { job: campaign }]]), create: created.push.bind(created) };
    const config = { dryRun: true, secrets: {}, jobs: { [job]: { options: SITE } } };
    await startRun({ engine, config, requester } as never, {
      job,
      options,
      go: false,
      trigger: { kind: 'cli' },
    });
    return created[0]?.options;
  }

  it('changes one field, and keeps the rest of the option', async () => {
    const typed = { 'gate.apiSeconds': ['30'], 'projects.lab': ['never'], 'projects.bank': ['live'] };

    expect(await start(valuesOf(typed, campaign.options))).toEqual({
      gate: { ...SITE.gate, apiSeconds: 30 },
      projects: { bank: 'never', lab: 'never' },
      limit: 2,
    });
  });

  it.each<[Options, Json]>([
    [{}, { ask: true }],
    [{ owners: false }, { ask: true }],
    [{ owners: { noticeHours: 72, otherwise: 'wait' } }, { noticeHours: 72, otherwise: 'wait', ask: true }],
  ])('takes owners.ask=true on top of %j', (site, owners) => {
    const typed = valuesOf({ 'owners.ask': ['true'] }, campaign.options);

    expect(layerOptions(campaign.options, site, typed)).toEqual({ owners });
  });

  it('needs the same permission for a field as for its option, and stays within its scope', async () => {
    const helpdesk = { name: 'helpdesk', may: { operate: ['reboot-hypervisors'], withinScope: true } };

    await expect(start({ 'gate.services': false }, helpdesk)).rejects.toThrow('setting gate needs');
    await expect(start({ limit: 3 }, helpdesk)).rejects.toThrow('beyond the configured scope');
    expect(await start({ ...SITE, limit: 1 }, helpdesk)).toEqual({ ...SITE, limit: 1 });
  });
});

it("a run's patch policy keeps the site's preset and rules", () => {
  const [ours, theirs] = ['2d', '3d'].map((grace) => ({ match: { tags: [grace] }, grace }));
  const site = { policy: { preset: 'egi', rules: [theirs], kev: ['CVE-1'] } };

  expect(
    layerOptions<unknown>(patchCompliance.options, site, { policy: { rules: [ours], kev: ['CVE-2'] } }),
  ).toMatchObject({
    policy: { preset: 'egi', rules: [ours, theirs], kev: ['CVE-1', 'CVE-2'] },
  });
});

it("a run's exemptions leave the site's in force", () => {
  const exempt = (server: string) => ({ server, reason: 'Demo', approvedBy: 'kim', until: '2027-01-31' });
  const [site, run] = ['db', 'web'].map((server) => ({ policy: { exemptions: [exempt(server)] } }));

  expect(layerOptions(patchCompliance.options, site, run!)).toEqual({
    policy: { exemptions: [exempt('db'), exempt('web')] },
  });
});
