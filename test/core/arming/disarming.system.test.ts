/** A reload with `dryRun: true`, or without a job's arming, ends the work that is under way in a safe state. */
import { hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { defineJob } from '../../../src/core/context.ts';
import type { Json, Trigger } from '../../../src/core/engine/job.ts';
import { declaredJobs } from '../../../src/core/installation/declared-jobs.ts';
import { formatText } from '../../../src/core/reports/text.ts';
import { OpenStackOperators } from '../../modules/edpm/support/openstack-operators.ts';
import { openDaemonSite } from '../../support/campaigns/daemon-site.ts';

type Site = Awaited<ReturnType<typeof openDaemonSite>>;
type Settings = Record<string, Json>;

const KIM = { kind: 'cli', by: 'kim' } as const;
const CAMPAIGN = 'reboot-hypervisors';
const WAYS: readonly (readonly [string, (jobs: Record<string, Settings>) => Settings])[] = [
  ['dryRun: true', () => ({ dryRun: true })],
  [
    'armed: false',
    (jobs) => ({
      jobs: Object.fromEntries(Object.entries(jobs).map(([name, job]) => [name, { ...job, armed: false }])),
    }),
  ],
];

function start(
  site: Site,
  job: string,
  options: Json = {},
  more: { startsAt?: Date; trigger?: Trigger } = {},
) {
  return site.engine.create({ id: `${job}~1`, job, options, trigger: KIM, acting: true, ...more });
}

async function skipUntil(site: Site, hasHappened: () => boolean): Promise<void> {
  for (const end = site.world.now + HOUR_MS; !hasHappened(); await site.skip(2000))
    if (site.world.now > end) throw new Error('the story has not come this far');
}

const rebooted = (site: Site) => site.events('reboot asked').map(({ hypervisor }) => hypervisor);
const serversOff = (site: Site) =>
  Object.values(site.world.state.servers).flatMap(({ id, domain }) => (domain?.running ? [] : id));
const overviewOf = async (site: Site) =>
  (await site.status()).sections.flatMap(({ key, summary = [] }) =>
    key === 'overview' ? summary.map(({ subject, text }) => `${subject}: ${formatText(text, 'UTC')}`) : [],
  );

/** A YAML job has emptied hv1 for three hours. Only that job is armed. */
async function beginMaintenance() {
  const options = { allow: { stop: true }, owners: { noticeHours: 1 } };
  const jobs = { [CAMPAIGN]: { options }, repair: { armed: true } };
  const repair = {
    summary: 'Repair a host',
    targets: { from: 'hypervisors', where: { name: ['hv1', 'hv2'] } },
    steps: [{ drain: { reason: 'Fan', until: '3h', stopServers: true } }],
  };
  const site = await openDaemonSite({ jobs, ownJobs: { repair } });
  site.world.server('web-hv1-0')!.metadata['nightshift:drain'] = 'stop';
  // The first run only notifies the owner.
  await start(site, 'repair');
  await site.pass(70 * MINUTE_MS);
  await site.engine.create({ job: 'repair', options: {}, trigger: KIM, acting: true });
  await site.pass(20 * MINUTE_MS);
  return { site, jobs };
}

it('the end of a maintenance has the arming of the job that began it, and so tells the owner', async () => {
  const { site } = await beginMaintenance();

  await site.pass(3 * HOUR_MS);

  expect(site.mailsToOwners().map(({ text }) => text)).toContainEqual(expect.stringMatching(/Running again/));
});

describe.for(WAYS)('after a reload with %s', ([, withdraw]) => {
  it('a campaign finishes the hypervisor that is rebooting, starts its server, and takes no other', async () => {
    const jobs = { [CAMPAIGN]: { armed: true } };
    const site = await openDaemonSite({ jobs });
    for (const server of Object.values(site.world.state.servers))
      server.metadata['nightshift:drain'] = 'stop';
    const run = await start(site, CAMPAIGN, { allow: { stop: true }, owners: false, rings: [] });
    await skipUntil(site, () => rebooted(site).length > 0);
    expect(serversOff(site)).toHaveLength(1);

    await site.reload(withdraw(jobs));
    expect(await overviewOf(site)).toContainEqual(
      expect.stringMatching(/^Stopping: reboot-hypervisors will/),
    );
    await site.pass(HOUR_MS);

    expect([site.patched().length, rebooted(site).length, site.disabled(), serversOff(site)]).toEqual([
      1,
      1,
      [],
      [],
    ]);
    expect([await site.engine.runs.state(run), await site.openBreakers()]).toEqual(['cancelled', []]);
  });

  it('a campaign follows the migration in progress, and gives the hypervisor back', async () => {
    const jobs = { [CAMPAIGN]: { armed: true } };
    const site = await openDaemonSite({ jobs, serversPerHost: 3 });
    const servers = () => Object.values(site.world.state.servers);
    const moved = () => servers().filter(({ id, host }) => !id.includes(host ?? ''));
    const run = await start(site, CAMPAIGN, { parallel: { servers: 1 }, rings: [] });
    await skipUntil(site, () => servers().some(({ task }) => task === 'migrating'));

    await site.reload(withdraw(jobs));
    await site.pass(HOUR_MS);

    expect([moved().length, rebooted(site), site.disabled(), serversOff(site)]).toEqual([1, [], [], []]);
    expect(await site.engine.control.row('watched-servers', moved()[0]!.id)).toBeDefined();
    expect([await site.engine.runs.state(run), await site.openBreakers()]).toEqual(['cancelled', []]);
  });

  it('a YAML job touches no further target, not even with its cleanup', async () => {
    const jobs = { rack: { armed: true } };
    const mail = { to: 'operators', subject: 'Cleaned {{ target.name }}', text: 'Done' };
    const rack = {
      summary: 'Reboot a rack',
      targets: { from: 'hypervisors', where: { name: ['hv1', 'hv2', 'hv3'] } },
      steps: [{ reboot: {} }],
      finally: [{ mail }],
    };
    const site = await openDaemonSite({ jobs, ownJobs: { rack } });
    const run = await start(site, 'rack');
    await skipUntil(site, () => rebooted(site).length > 0);

    await site.reload(withdraw(jobs));
    await site.pass(HOUR_MS);

    const cleaned = site.mailsToOperators().flatMap(({ subject }) => /Cleaned (.*)/.exec(subject)?.[1] ?? []);
    expect([rebooted(site), cleaned, site.disabled()]).toEqual([['hv1'], ['hv1'], []]);
    expect(await site.engine.runs.state(run)).toBe('cancelled');
  });

  it('a maintenance keeps its host and its stopped server until its end, and then returns both', async () => {
    const { site, jobs } = await beginMaintenance();

    await site.reload(withdraw(jobs));
    const mailsBefore = site.mailsToOwners().length;
    await site.pass(2 * HOUR_MS);
    expect([site.disabled(), serversOff(site)]).toEqual([['hv1'], ['web-hv1-0']]);

    await site.pass(HOUR_MS);
    expect([site.disabled(), serversOff(site), await site.engine.runs.open()]).toEqual([[], [], []]);
    expect(site.mailsToOwners().slice(mailsBefore)).toMatchObject([
      { text: expect.stringMatching(/Running again/) },
    ]);
  });

  it('an outage that was planned earlier announces no shutdown to the owner of a new server', async () => {
    const jobs = { 'drain-hypervisor': { armed: true } };
    const site = await openDaemonSite({ jobs });
    const dates = { from: '2027-01-18T12:00', until: '2027-01-18T13:00' };
    await start(site, 'drain-hypervisor', {
      hypervisor: 'hv1',
      reason: 'Power',
      stopServers: true,
      ...dates,
    });
    await site.skip(1000);
    site.world.server('web-hv1-0')!.metadata['nightshift:drain'] = 'never';

    await site.reload(withdraw(jobs));
    await site.skip(25 * HOUR_MS);
    await site.pass(10 * MINUTE_MS);
    expect(site.mailsToOwners()).toEqual([]);

    await site.reload({ jobs, dryRun: false });
    await site.skip(25 * HOUR_MS);
    await site.pass(10 * MINUTE_MS);
    expect(site.mailsToOwners()).toHaveLength(1);
  });

  it('an outage that was planned earlier closes no host, and moves or stops no server', async () => {
    const jobs = { 'drain-hypervisor': { armed: true } };
    const site = await openDaemonSite({ jobs });
    const dates = { from: '2027-01-13T02:00', until: '2027-01-13T03:00' };
    const outage = { hypervisor: 'hv1', reason: 'Power', stopServers: true, ignoreLimits: true, ...dates };
    const run = await start(site, 'drain-hypervisor', outage);
    await site.skip(1000);
    expect(await site.engine.runs.state(run)).toBe('succeeded');

    await site.reload(withdraw(jobs));
    await site.pass(3.9 * HOUR_MS);

    expect([site.disabled(), serversOff(site), site.world.server('web-hv1-0')!.host]).toEqual([
      [],
      [],
      'hv1',
    ]);
    expect(JSON.stringify(await site.status())).toMatch(/dryRun: true|is not armed/);
  });

  it('an upgrade is held, and goes on when it is armed again', async () => {
    const done: string[] = [];
    const upgrade = defineJob({
      summary: 'Upgrade',
      holdsIfDisarmed: true,
      async run(ctx) {
        for (const part of ['first', 'second']) {
          await ctx.step(part, { effect: 'once', disruptive: true }, async () => void done.push(part));
          await ctx.sleep(`settle after ${part}`, 10 * MINUTE_MS);
        }
      },
    });
    const jobs = { upgrade: { armed: true } };
    const site = await openDaemonSite({ jobs, codedJobs: { upgrade } });
    const run = await start(site, 'upgrade');
    await site.skip(MINUTE_MS);

    await site.reload(withdraw(jobs));
    await site.skip(30 * MINUTE_MS);
    expect(done).toEqual(['first']);
    expect(await overviewOf(site)).toContainEqual(expect.stringMatching(/^Held: upgrade is held, because/));

    await site.reload({ dryRun: false, jobs });
    await site.skip(30 * MINUTE_MS);
    expect([done, await site.engine.runs.state(run)]).toEqual([['first', 'second'], 'succeeded']);
  });
});

it('a defragmentation that is disarmed makes no further move, and enables the hypervisors', async () => {
  const job = 'defragment-hypervisors';
  const site = await openDaemonSite({ jobs: { [job]: { armed: true } }, serversPerHost: 3 });
  const servers = () => Object.values(site.world.state.servers);
  const countMoved = () => servers().filter(({ id, host, task }) => task || !id.includes(host ?? '')).length;
  const run = await start(site, job);
  await skipUntil(site, () => countMoved() > 0);
  const begun = countMoved();

  await site.reload({ jobs: {} });
  await site.pass(HOUR_MS);

  expect([countMoved(), site.disabled(), await site.engine.runs.state(run)]).toEqual([
    begun,
    [],
    'cancelled',
  ]);
});

it('an EDPM update that is disarmed deploys nothing more, and is finished once it is armed again', async () => {
  const operators = new OpenStackOperators();
  const jobs = { 'update-edpm': { armed: true } };
  const site = await openDaemonSite({ hosts: 1, jobs, clients: { kubernetes: operators } });
  const run = await start(site, 'update-edpm');
  await skipUntil(site, () => operators.actions.length > 0);
  const begun = operators.actions.length;
  expect(begun).toBeLessThan(3);

  await site.reload({ jobs: {} });
  await site.pass(30 * MINUTE_MS);
  expect([operators.actions.length, await site.engine.runs.state(run)]).toEqual([begun, 'waiting']);
  expect(await overviewOf(site)).toContainEqual(expect.stringMatching(/^Held: update-edpm is held, because/));

  await site.reload({ jobs });
  await site.pass(30 * MINUTE_MS);
  expect([operators.actions.length, await site.engine.runs.state(run)]).toEqual([3, 'succeeded']);
});

it('every platform upgrade is held, and no other job is', async () => {
  const held = (await declaredJobs()).values().filter(({ job }) => job.holdsIfDisarmed);

  expect(Array.from(held, ({ name }) => name)).toEqual([
    'scale-osism',
    'update-ai-factory',
    'update-edpm',
    'upgrade-backend-ai',
    'upgrade-osism',
  ]);
});

it('disarming between the commands of a maintenance does not end it', async () => {
  const jobs = { repair: { armed: true } };
  const whileEmpty = [{ ssh: ['true'] }, { ssh: ['true'] }];
  const repair = {
    summary: 'Repair a host',
    targets: { from: 'hypervisors', where: { name: ['hv1'] } },
    steps: [{ drain: { reason: 'Firmware', until: '3h', whileEmpty } }],
  };
  const site = await openDaemonSite({ jobs, ownJobs: { repair } });
  const { control } = site.engine;
  site.beforeStep(/^command 1/, () => void control.setMode('freeze', { by: 'kim', why: 'a pause' }));
  await start(site, 'repair');
  await site.pass(20 * MINUTE_MS);

  await site.reload({ dryRun: true });
  await site.engine.control.setMode('', { by: 'kim', why: 'over' });
  await site.pass(HOUR_MS);

  expect([site.disabled(), await site.engine.runs.state('repair~1')]).toEqual([['hv1'], 'waiting']);
});

it('disarming during a command of a maintenance lets it end, starts no other, and holds the host for an operator', async () => {
  const whileEmpty = [{ ssh: ['sleep', '600'] }, { ssh: ['sudo', 'reboot'] }];
  const repair = {
    summary: 'Repair a host',
    targets: { from: 'hypervisors', where: { name: ['hv1'] } },
    steps: [{ drain: { reason: 'Firmware', whileEmpty } }],
  };
  const site = await openDaemonSite({ hosts: 2, jobs: { repair: { armed: true } }, ownJobs: { repair } });
  let hasBegun = false;
  site.beforeStep(/^command 1/, () => void (hasBegun = true));
  await start(site, 'repair');
  await skipUntil(site, () => hasBegun);
  await site.skip(MINUTE_MS);

  await site.reload({ dryRun: true });
  await site.pass(HOUR_MS);

  expect([site.disabled(), rebooted(site)]).toEqual([['hv1'], []]);
  expect(JSON.stringify((await site.status()).needs)).toMatch(
    /hv1 needs attention.*2 of 2, `sudo reboot` on hv1, was not started.*dryRun: true/,
  );
});

describe('a run that has not begun', () => {
  const token = (may: Json) => ({ http: { tokens: [{ name: 'portal', may, sha256: hash('sha256', 'x') }] } });

  it.for([
    ['its job is disarmed while it is queued', false, { jobs: {} }, 'failed'],
    ['its token is removed', true, { http: { tokens: [] } }, 'failed'],
    ['its token may only read', true, token('read'), 'failed'],
    ['its token still may start it', true, token({ operate: ['own'] }), 'succeeded'],
  ] as const)('asks again if %s', async ([, isDeferred, edit, state]) => {
    let hasActed = false;
    const own = defineJob({
      summary: 'Act',
      run: (ctx) => ctx.step('act', { effect: 'once' }, async () => void (hasActed = true)),
    });
    const site = await openDaemonSite({
      jobs: { own: { armed: true } },
      codedJobs: { own },
      more: token('operate'),
    });
    // Redis judges the start time by the real clock.
    const startsAt = isDeferred ? new Date() : undefined;
    const run = await start(site, 'own', {}, { startsAt, trigger: { kind: 'http', by: 'portal' } });

    await site.reload(edit);
    await site.skip(MINUTE_MS);

    expect([await site.engine.runs.state(run), hasActed]).toEqual([state, state === 'succeeded']);
  });
});
