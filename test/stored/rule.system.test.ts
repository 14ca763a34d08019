/** Whether this version keeps the deadline and the promises to owners that a released version has stored. */
import { expect, it, onTestFinished } from 'vitest';
import { BREAKERS } from '../../src/core/breakers/breakers.ts';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { harmWatch } from '../../src/modules/hypervisors/watch/watch-between-runs.ts';
import { failedRebootWatch } from '../../src/modules/hypervisors/watch/watch-failed-reboots.ts';
import { keepWatch } from '../../src/modules/hypervisors/watch/watch-loop.ts';
import { powerOn } from '../../src/simulation/cloud/power.ts';
import { FIXED_KERNEL } from '../support/campaigns/fix-site.ts';
import { clientsOver } from '../support/clients.ts';
import { openTestBed } from '../support/engine.ts';
import { type Installation, OPERATORS, openInstallation, PREFIX } from './installation.ts';
import {
  type Amend,
  answerUntil,
  expectMailsOnce,
  HOUR_MS,
  KIM,
  LAST_OF_FORMAT_1,
  load,
  REPLAYED,
  releasesWith,
  tendRetiredRuns,
  unfinished,
} from './next-release.ts';
import { openRuleSite, type RuleSite } from './rule-site.ts';

const NEXT_MORNING = Date.UTC(2026, 10, 26, 12);

/** Continues a stored installation, by default until the morning of 27 November. */
async function continueSample(
  release: string,
  part: string,
  first?: (installation: Installation, site: RuleSite) => Promise<void>,
  { until = Date.UTC(2026, 10, 27, 12), amend }: { until?: number; amend?: Amend } = {},
) {
  const testBed = await openTestBed();
  const before = await load(testBed, release, part, amend);
  const site = await openRuleSite(before.site);
  const installation = await openInstallation(testBed, site, await ownJobs());
  onTestFinished(async () => {
    await installation.engine.close();
    await testBed.close();
    await site.close();
  });

  await tendRetiredRuns(installation, testBed.stateDir);
  await first?.(installation, site);
  await answerUntil(installation, until);

  expect(await unfinished(installation, before)).toEqual([]);
  expectMailsOnce(installation, before);
  const timesOf = (what: string) => site.cloud.log.filter((event) => event.what === what).map(({ at }) => at);
  return { ...installation, world: site.world, timesOf };
}

const RUNNING = { subject: expect.stringMatching(/^Your server .* is running again$/) };

/** The campaign of the previous release is retired, so its night has none. */
function morningMailAfter(release: string) {
  return release === LAST_OF_FORMAT_1
    ? []
    : [{ to: OPERATORS, text: expect.stringContaining('hv12 got kernel') }];
}

it.each(releasesWith('rule'))('restarts servers once, on the night that %s announced', async (release) => {
  const { mails, timesOf } = await continueSample(release, 'rule');

  const nightsOf = (what: string) => timesOf(what).map((at) => new Date(at).getUTCDate());
  expect(['booted', 'guest stopped', 'guest started'].map(nightsOf)).toEqual([
    [23, 25],
    [25, 25],
    [25, 25],
  ]);
  // A person has started this check, and its steps have changed since 0.8.0.
  const retired = { subject: '[nightshift] check-moved-servers was retired by an upgrade', to: OPERATORS };
  const first = ['0.5.0', '0.6.0', '0.7.0', '0.8.0'].includes(release) ? [retired] : [];
  // The owners were told before the upgrade, and get no second notice.
  expect(mails).toMatchObject([...first, RUNNING, RUNNING, { to: OPERATORS }]);
});

it.each(releasesWith('shutdown').filter((release) => !REPLAYED.includes(release)))(
  'starts the servers that %s has shut down, and returns their host without a person',
  async (release) => {
    const { engine, world, mails, timesOf } = await continueSample(release, 'shutdown', undefined, {
      until: NEXT_MORNING,
    });

    const [stops, starts] = [timesOf('guest stopped'), timesOf('guest started')];
    expect([stops.length, starts.length]).toEqual([2, 2]);
    expect(Math.max(...starts) - Math.min(...stops)).toBeLessThan(HOUR_MS / 2);
    expect(world.named('hv12').disabled).toBeFalsy();
    expect(await engine.runs.latest('return-orphan', 2)).toMatchObject([{ state: 'succeeded' }]);
    expect(mails.filter(({ subject }) => subject.includes('orphan'))).toEqual([]);
  },
);

it.each(REPLAYED)('reboots the host and starts the servers that %s has shut down', async (release) => {
  const { mails, timesOf } = await continueSample(release, 'shutdown');

  const [stops, starts] = [timesOf('guest stopped'), timesOf('guest started')];
  expect([timesOf('booted').length, stops.length, starts.length]).toEqual([2, 2, 2]);
  expect(Math.max(...starts) - Math.min(...stops)).toBeLessThan(HOUR_MS / 2);
  expect(mails).toMatchObject([RUNNING, RUNNING, ...morningMailAfter(release)]);
});

async function listOpenBreakers({ control }: Installation['engine']) {
  return [...(await control.rows(BREAKERS))].flatMap(([name, { state }]) => (state === 'open' ? name : []));
}

/** What a watch needs of its daemon. */
function daemonOf({ engine }: Installation, { clients }: RuleSite) {
  return {
    config: { dryRun: false, jobs: { 'reboot-hypervisors': { armed: true } } },
    clientsOf: (job: string) => clientsOver(clients(job, (work) => work)),
    engine: () => engine,
  } as never;
}

async function bootAndLookAgain(installation: Installation, site: RuleSite) {
  const { world } = site;
  expect(await listOpenBreakers(installation.engine)).not.toEqual([]);
  delete world.state.faults.reboots.hv12;
  powerOn(world, world.named('hv12'));
  await installation.play({ upTo: world.now + HOUR_MS / 4 });
  await keepWatch(daemonOf(installation, site), failedRebootWatch).work();
}

it.each(releasesWith('slow-boot'))(
  'needs no person for a slow host that %s was waiting for',
  async (release) => {
    const { engine, world, mails, timesOf } = await continueSample(release, 'slow-boot', bootAndLookAgain);

    expect([timesOf('reboot asked').length, timesOf('guest started').length]).toEqual([2, 2]);
    expect(world.named('hv12').disabled).toBeFalsy();
    expect(await listOpenBreakers(engine)).toEqual([]);
    const allClear = { subject: expect.stringContaining('hv12 is back in service') };
    const toOperators = mails.filter(({ to }) => to.includes(OPERATORS[0]!));
    if (REPLAYED.includes(release))
      expect(toOperators).toMatchObject([allClear, ...morningMailAfter(release)]);
    else expect(toOperators).toContainEqual(expect.objectContaining(allClear));
    expect(mails.filter(({ to }) => !to.includes(OPERATORS[0]!))).toMatchObject([RUNNING, RUNNING]);
  },
);

/** Releases up to 0.6.0 recorded only the reason. */
const asOutageOfOlderRelease: Amend = async (redis) => {
  const table = `${PREFIX}:table:reboots`;
  const {
    unansweredStep: _,
    awaitsSecondLook: __,
    ...record
  } = JSON.parse((await redis.hget(table, 'hv12'))!);
  const reason = { ...record.reason, code: 'cloud-unavailable' };
  await redis.hset(table, 'hv12', JSON.stringify({ ...record, reason }));
};

it('starts the servers that an outage has left off under a release before 0.7.0', async () => {
  const { world, timesOf } = await continueSample('0.7.0', 'slow-boot', bootAndLookAgain, {
    amend: asOutageOfOlderRelease,
  });

  expect([timesOf('reboot asked').length, timesOf('guest started').length]).toEqual([2, 2]);
  expect(world.named('hv12').disabled).toBeFalsy();
});

async function watchUntilPortsReturn(installation: Installation, site: RuleSite, stop: string) {
  const watch = keepWatch(daemonOf(installation, site), harmWatch);
  const listStopsAfter = async (hours: number) => {
    await installation.play({ upTo: site.world.now + hours * HOUR_MS });
    await watch.work();
    await installation.play({ upTo: site.world.now + HOUR_MS / 4 });
    return listOpenBreakers(installation.engine);
  };
  const stored = await listOpenBreakers(installation.engine);

  expect(stored).toContain(stop);
  expect(await listStopsAfter(1)).toEqual(stored);
  expect(await listStopsAfter(12)).toEqual([]);
}

it.each(releasesWith('lost-port'))(
  'keeps the stops that %s has stored for guests without signs of life, until the signs return',
  async (release) => {
    const stop = release === '0.8.0' ? 'reboot-hypervisors' : 'migrations to hv03';
    const { mails, timesOf } = await continueSample(release, 'lost-port', (installation, site) =>
      watchUntilPortsReturn(installation, site, stop),
    );

    expect(timesOf('booted')).toHaveLength(2);
    const allClears = mails.filter(({ subject }) => subject.includes('signs of life again'));
    expect(allClears.filter(({ to }) => to.includes(OPERATORS[0]!))).toHaveLength(1);
  },
);

async function startRetiredAgain({ engine }: Installation): Promise<void> {
  for (const { id, retired } of await engine.runs.list({ topLevel: true }))
    if (retired !== undefined) await engine.control.resume(id, KIM);
}

it.each(releasesWith('rejected'))(
  'takes a host back from the kernel that %s has rejected, and gives that kernel to no other',
  async (release) => {
    const { engine, world, timesOf } = await continueSample(release, 'rejected', startRetiredAgain);

    // hv06 returns to the kernel that it ran before. hv12 boots one that it had installed, on the announced night.
    expect(timesOf('booted').map((at) => new Date(at).getUTCDate())).toEqual([23, 24, 25]);
    expect(['hv06', 'hv12'].map((name) => world.named(name).boot.kernel)).toEqual([
      '6.1.0-18-amd64',
      '6.1.0-28-amd64',
    ]);
    expect(await listOpenBreakers(engine)).toEqual([`kernel ${FIXED_KERNEL}`]);
  },
);
