/** The watch for harm, the breakers and the record of a night must not depend on how a reboot was started. */
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { nightTable } from '../../../../src/modules/hypervisors/tables/nights.ts';
import { WATCHED_MACHINES } from '../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { crashGuest } from '../../../../src/simulation/cloud/crashes.ts';
import { reboot } from '../../../../src/simulation/cloud/power.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

const TUESDAY = { armed: true, schedule: '30 22 * * tue' };
const WEDNESDAY = { armed: true, schedule: '30 22 * * wed' };
const CAMPAIGN = { ...TUESDAY, options: { limit: 2 } };
const DISARMED = { 'reboot-hypervisors': { ...CAMPAIGN, armed: false } };
const FREEZES = { [NEW_KERNEL]: { what: 'host freezes', seconds: 3 * 3600 } } as const;

function rebootOf(...name: string[]) {
  return {
    summary: 'Reboot a rack',
    targets: { from: 'hypervisors', where: { name } },
    steps: [{ reboot: {} }],
  };
}

describe('a kernel that freezes its hosts after three hours', () => {
  it.for([
    ['a campaign that was then disarmed', { 'reboot-hypervisors': CAMPAIGN }, { jobs: DISARMED }, 0],
    [
      'a campaign before the site went back to dry runs',
      { 'reboot-hypervisors': CAMPAIGN },
      { dryRun: true },
      0,
    ],
    ["the site's own job", { rack: TUESDAY }, {}, 1],
  ] as const)('is stopped and reported after %s', async ([, jobs, edit, mailsToOwners]) => {
    const site = await openDaemonSite({ jobs, ownJobs: { rack: rebootOf('hv1', 'hv2') } });
    site.world.state.faults.kernels = FREEZES;
    await site.pass(2 * HOUR_MS);
    await site.reload(edit);
    const mailsBefore = site.mailsToOperators().length;

    await site.pass(3 * HOUR_MS);

    expect(await site.openBreakers()).toContain(`kernel ${NEW_KERNEL}`);
    expect(site.mailsToOperators()[mailsBefore]?.text).toContain(NEW_KERNEL);
    expect(site.mailsToOwners()).toHaveLength(mailsToOwners);
  });

  it.for([
    ['a YAML job', { rack2: WEDNESDAY }],
    ['a reboot of one hypervisor', { 'reboot-hypervisor': { ...WEDNESDAY, options: { hypervisor: 'hv4' } } }],
  ] as const)('is not booted by the schedule of %s', async ([, later]) => {
    const ownJobs = { rack: rebootOf('hv1', 'hv2'), rack2: rebootOf('hv4') };
    const site = await openDaemonSite({ jobs: { rack: TUESDAY, ...later }, ownJobs });
    site.world.state.faults.kernels = FREEZES;

    await site.pass(DAY_MS + 2 * HOUR_MS);

    expect(site.events('reboot asked').map(({ hypervisor }) => hypervisor)).toEqual(['hv1', 'hv2']);
    expect(await site.engine.runs.list({ job: Object.keys(later)[0]!, limit: 9 })).toHaveLength(1);
  });
});

it.for([
  ['the step reboot', { reboot: {} }],
  ['the step reboot with options of its own', { reboot: { maxUptimeDays: 400 } }],
  ['reboot-hypervisor', { job: { name: 'reboot-hypervisor', options: { hypervisor: '{{ target.name }}' } } }],
] as const)(
  'a stop is one item with the hosts that it holds, at a site that only uses %s',
  async ([, step]) => {
    const rack = { ...rebootOf('hv1', 'hv2', 'hv3', 'hv4'), steps: [step] };
    const jobs = { rack: TUESDAY, 'reboot-hypervisor': { armed: true } };
    const site = await openDaemonSite({ jobs, ownJobs: { rack }, more: { patchWithin: '14d' } });
    site.world.state.faults.kernels = { [NEW_KERNEL]: { what: 'host freezes', seconds: 1800 } };

    await site.pass(2 * HOUR_MS);

    const { sections } = await site.status();
    expect(JSON.stringify(sections.find(({ key }) => key === 'needs')?.items)).toContain(
      '2 hosts are waiting',
    );
    expect(sections.find(({ key }) => key === 'needs')?.items).toHaveLength(1);
  },
);

it('a YAML job with options of its own does not make hosts due beside a scheduled campaign', async () => {
  const rack = { ...rebootOf('hv1', 'hv2', 'hv3'), steps: [{ reboot: { maxUptimeDays: 400 } }] };
  const site = await openDaemonSite({
    jobs: { rack: TUESDAY, 'reboot-hypervisors': WEDNESDAY },
    ownJobs: { rack },
  });

  await site.skip(2 * HOUR_MS);

  expect(site.patched()).toEqual(['hv1', 'hv2']);
  expect((await site.engine.control.row(LAST_SEEN, 'hv3'))!.answer).toBeUndefined();
});

it('a YAML job gives an untried kernel only to the first ring', async () => {
  const site = await openDaemonSite({
    jobs: { rack: TUESDAY },
    ownJobs: { rack: rebootOf('hv1', 'hv2', 'hv3') },
  });

  await site.pass(3 * HOUR_MS);

  expect(site.events('reboot asked').map(({ hypervisor }) => hypervisor)).toEqual(['hv1', 'hv2']);
});

it.for([
  ['a YAML job', { rack: TUESDAY }],
  ['a single reboot', { 'reboot-hypervisor': { ...TUESDAY, options: { hypervisor: 'hv1' } } }],
  ['a maintenance', { firmware: TUESDAY, 'drain-hypervisor': { armed: true } }],
] as const)(
  '%s gives an update the trial of its kind where no fleet check has ever run',
  async ([, jobs]) => {
    const drain = { reason: 'Firmware', until: '30m' };
    const ownJobs = { rack: rebootOf('hv1'), firmware: { ...rebootOf('hv1'), steps: [{ drain }] } };
    const site = await openDaemonSite({ jobs, ownJobs, gpuNodes: ['hv4'] });

    await site.skip(0.75 * HOUR_MS);
    if ('firmware' in jobs) reboot(site.world, site.world.named('hv1'));
    await site.pass(0.75 * HOUR_MS);

    const { boot } = (await site.engine.control.row(WATCHED_MACHINES, 'hv1')) ?? {};
    expect(boot?.trial).toMatchObject({ kind: expect.any(String), hosts: 2 });
  },
);

it('a YAML job does not go on with a hypervisor that its run of reboot-hypervisor has not rebooted', async () => {
  const job = { name: 'reboot-hypervisor', options: { hypervisor: '{{ target.name }}' } };
  const rack = { ...rebootOf('hv1', 'hv2', 'hv3'), steps: [{ job }, { name: 'afterwards', ssh: ['true'] }] };
  const jobs = { rack: TUESDAY, 'reboot-hypervisor': { armed: true } };
  const site = await openDaemonSite({ jobs, ownJobs: { rack } });

  await site.skip(3 * HOUR_MS);

  const [run] = await site.engine.runs.list({ job: 'rack', limit: 1 });
  const steps = await site.engine.runs.journal(run!.id);
  expect(site.patched()).toEqual(['hv1', 'hv2']);
  expect(steps.filter(({ key }) => key.includes('afterwards'))).toHaveLength(2);
  expect((await site.engine.runs.get(run!.id))?.report?.headline).toBe(
    '2 hypervisors succeeded and 1 was skipped.',
  );
});

it('a YAML job reboots the rest of a list if one hypervisor is skipped, and then ends', async () => {
  const job = { name: 'reboot-hypervisor', options: { hypervisor: '{{ item }}' } };
  const steps = [
    { job, forEach: ['hv1', 'hv2'] },
    { name: 'afterwards', on: 'hv2', ssh: ['true'] },
  ];
  const jobs = { rack: TUESDAY, 'reboot-hypervisor': { armed: true } };
  const ownJobs = { rack: { summary: 'Reboot a list', steps } };
  const site = await openDaemonSite({ jobs, ownJobs, gpuNodes: ['hv1'] });

  await site.skip(2 * HOUR_MS);

  const [run] = await site.engine.runs.list({ job: 'rack', limit: 1 });
  const journal = await site.engine.runs.journal(run!.id);
  expect([run!.state, site.patched()]).toEqual(['succeeded', ['hv2']]);
  expect(journal.filter(({ key }) => key.includes('afterwards'))).toEqual([]);
});

it.for([
  ['armed', {}, { disabled: 1, mailsToOwners: 1 }],
  ['disarmed', { jobs: DISARMED }, { disabled: 0, mailsToOwners: 0 }],
  ['a dry run', { dryRun: true }, { disabled: 0, mailsToOwners: 0 }],
] as const)('operators hear of a lost server while the campaign is %s', async ([, edit, expected]) => {
  const site = await openDaemonSite({ jobs: { 'reboot-hypervisors': CAMPAIGN } });
  while (site.events('reboot asked').length < 2) await site.pass(HOUR_MS / 12);
  await site.pass(HOUR_MS / 4);
  await site.reload(edit);
  const server = site.world.server(site.events('moved').at(-1)!.server)!;

  crashGuest(site.world, server);
  await site.pass(HOUR_MS);

  expect(site.mailsToOperators().at(-1)?.text).toContain(server.name);
  expect({ disabled: site.disabled().length, mailsToOwners: site.mailsToOwners().length }).toEqual(expected);
});

it('each hypervisor of a YAML job appears in the night, with its own moves and times', async () => {
  const site = await openDaemonSite({ jobs: { rack: TUESDAY }, ownJobs: { rack: rebootOf('hv1', 'hv2') } });

  await site.pass(2 * HOUR_MS);

  const entries = [...(await site.engine.control.rows(nightTable('2027-01-12'))).values()];
  const [first, second] = entries
    .filter((entry) => entry.kind === 'reboot')
    .toSorted((a, b) => a.name.localeCompare(b.name));
  expect([first, second]).toMatchObject([
    { name: 'hv1', verdict: Verdict.rebooted },
    { name: 'hv2', verdict: Verdict.rebooted },
  ]);
  expect(first!.moves.length + second!.moves.length).toBe(site.events('moved').length);
  expect(second!.phases.drain.from).toBeGreaterThanOrEqual(first!.phases.enable.to!);
});

it('a YAML job does not go on with a hypervisor that an operator takes over during its drain', async () => {
  const rack = { ...rebootOf('hv1'), steps: [{ reboot: {} }, { name: 'afterwards', ssh: ['true'] }] };
  const site = await openDaemonSite({ jobs: { rack: TUESDAY }, ownJobs: { rack }, serversPerHost: 2 });
  site.onEvent('moved', () => (site.world.named('hv1').disabledReason = 'memory errors, ask Kim'));

  await site.pass(2 * HOUR_MS);

  const [run] = await site.engine.runs.list({ job: 'rack', limit: 1 });
  const steps = await site.engine.runs.journal(run!.id);
  expect([run!.state, steps.filter(({ key }) => key.includes('afterwards'))]).toEqual(['failed', []]);
  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], []]);
});

describe('a failed reboot outside a campaign', () => {
  const rules = (options: object) => ({ 'reboot-hypervisors': { options: { ...options } } });

  it.for([
    ['its kernel', {}, `kernel ${NEW_KERNEL}`],
    ['all reboots beyond maxFailed', { rings: [], maxFailed: 0 }, 'reboot-hypervisors'],
  ] as const)('stops %s', async ([, options, breaker]) => {
    const single = { 'reboot-hypervisor': { ...TUESDAY, options: { hypervisor: 'hv1' } } };
    const site = await openDaemonSite({
      jobs: { ...rules(options), ...single, rack: WEDNESDAY },
      ownJobs: { rack: rebootOf('hv2') },
    });
    site.world.state.faults.reboots.hv1 = 'never back';

    await site.skip(DAY_MS + 2 * HOUR_MS);

    expect(await site.openBreakers()).toEqual([breaker]);
    expect(site.events('reboot asked')).toMatchObject([{ hypervisor: 'hv1' }]);
  });
});

it('defragmentation leaves a ring its guests, so that the other hosts follow in the next night', async () => {
  const nightly = { armed: true, window: 'nightly' };
  const site = await openDaemonSite({
    jobs: {
      'reboot-hypervisors': { ...nightly, schedule: '30 22 * * *', options: { limit: 4 } },
      'defragment-hypervisors': {
        ...nightly,
        schedule: '0 22 * * wed',
        options: { wanted: 'max', iterations: 100 },
      },
    },
  });

  await site.skip(4 * HOUR_MS);
  // Only the guests of the ring can move while the cloud is defragmented.
  const others = Object.values(site.world.state.servers).filter(
    ({ id }) => !site.events('moved').some(({ server, to }) => server === id && site.patched().includes(to)),
  );
  for (const server of others) server.locked = true;
  await site.skip(20.4 * HOUR_MS);
  for (const server of others) server.locked = false;

  await site.skip(2 * HOUR_MS);

  expect(site.patched()).toHaveLength(4);
});
