/** A repair ends a failure, and nothing else does. `way-back-crash.test.ts` plays the whole table of repairs. */

import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { listHypervisors } from '../../../../src/modules/hypervisors/actions/hypervisors.ts';
import { ACCEPT_DIFFERENCES } from '../../../../src/modules/hypervisors/actions/reboot-requests.ts';
import { causedBy, kernelFailureCause } from '../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { explain } from '../support/explain.ts';
import {
  KERNEL,
  KIM,
  NEWER_KERNEL,
  openFailedSite,
  openRepairSite,
  playRepair,
  REPAIRS,
  STORY_TITLE,
  type Story,
} from '../support/repair-stories.ts';

it.for<Story>([
  ['does not boot', 'is mended', 'enable'],
  ['does not boot', 'is given a newer kernel', 'resume'],
  ['loses memory', 'is taken back', 'resume'],
  ['fails in dpkg', 'is not repaired', 'enable'],
  ['fails in dpkg', 'is mended after eight days', 'enable'],
  ['fails in dpkg', 'is rebooted by hand', 'resume'],
  ['keeps its default kernel', 'is not repaired', 'enable'],
])(STORY_TITLE, (story) => playRepair(story));

function stopKernel(
  { engine, world }: Awaited<ReturnType<typeof openRepairSite>>,
  kernel: string,
  causes?: ReturnType<typeof causedBy>,
) {
  const value = { state: 'open', since: world.now, why: 'hv9 has crashed', causes } as const;
  return engine.control.setRow({ table: BREAKERS, key: `kernel ${kernel}`, value }, KIM);
}

it.for([
  ['its own failure and that of one other host', false, 1],
  ['a crash', true, 0],
] as const)(
  'decides whether a resume finishes an update whose kernel %s has stopped',
  async ([, hasCrashed, reboots]) => {
    const site = await openFailedSite('fails in dpkg');
    REPAIRS['is mended'](site);
    const faults = ['hv1', 'hv9'].map((name) => kernelFailureCause(name, KERNEL));
    await stopKernel(site, KERNEL, hasCrashed ? undefined : causedBy(faults, 1));

    await site.resume();
    await site.skip(HOUR_MS);

    expect([site.events('reboot asked').length, site.disabled()]).toEqual([reboots, []]);
    expect(await site.openBreakers()).toEqual(hasCrashed ? [`kernel ${KERNEL}`] : []);
  },
);

it('refuses a host on a newer kernel that is stopped, and does not advise the same command', async () => {
  const site = await openFailedSite('loses memory');
  await REPAIRS['is given a newer kernel'](site);
  await stopKernel(site, NEWER_KERNEL);

  await site.resume();
  await site.skip(HOUR_MS);

  const report = JSON.stringify((await site.run()).report);
  expect([site.disabled(), site.countRunning()]).toEqual([['hv1'], 0]);
  expect(report).toContain(`${NEWER_KERNEL}, which is stopped`);
  expect(report).not.toContain('nightshift resume');
});

/** No server is down on hv1, so its failure alone does not stop the kernel. */
async function openFailedSiteWithoutRings(maxFailed: number) {
  const site = await openRepairSite({ rings: [], maxFailed });
  for (const { id } of site.servers) purgeServer(site.world, id);
  site.world.state.faults.reboots.hv1 = 'less memory';
  await site.skip(11 * HOUR_MS);
  await site.includeAllHosts();
  await site.pass(MINUTE_MS);
  return site;
}

it('keeps a kernel stopped at a site without rings, once the host that fell back has returned', async () => {
  const site = await openFailedSiteWithoutRings(0);
  expect(await site.openBreakers()).toEqual(['reboot-hypervisors']);
  REPAIRS['is taken back'](site);
  await site.pass(15 * MINUTE_MS);

  await site.resume();
  await site.skip(HOUR_MS);

  expect([site.disabled(), await site.openBreakers()]).toEqual([[], [`kernel ${KERNEL}`]]);
});

it('stops no kernel for a host whose boot loader has never started it, even once that host has returned', async () => {
  const site = await openFailedSite('boots its old kernel');
  expect(await site.openBreakers()).toEqual(['reboot-hypervisors']);

  await site.resume();
  await site.skip(HOUR_MS);

  expect([site.disabled(), await site.openBreakers()]).toEqual([[], []]);
});

it('starts the servers of a slow host that has fallen back, and leaves the host to a person', async () => {
  const site = await openRepairSite();
  site.world.state.faults.reboots.hv1 = 'never back';
  await site.skip(80 * MINUTE_MS);

  site.boot('old kernel');
  await site.pass(30 * MINUTE_MS);

  expect([site.disabled(), site.countRunning()]).toEqual([['hv1'], 2]);
  expect(await site.openBreakers()).toContain(`kernel ${KERNEL}`);
});

it('ends the failure of an enabled host once it is repaired, even if its run has been deleted', async () => {
  const site = await openFailedSite('loses memory');
  const redis = site.redis.connect();
  await redis.del(await redis.keys(`*:run:${(await site.run()).parent}*`));
  redis.disconnect();
  await site.enable();
  await site.pass(10 * MINUTE_MS);
  expect(await site.statusText()).toContain('hv1 failed and has been enabled');
  expect(site.countRunning()).toBe(0);

  site.boot();
  await site.pass(25 * MINUTE_MS);

  expect([await site.openBreakers(), site.countRunning(), (await site.status()).needs]).toEqual([[], 2, []]);
});

it('moves no server to a host that was enabled without a repair, until it is repaired', async () => {
  const site = await openFailedSiteWithoutRings(2);
  await site.enable();
  await site.pass(5 * MINUTE_MS);
  await site.skip(DAY_MS);
  expect(site.events('moved')).toEqual([]);
  const readReasons = async () =>
    JSON.stringify(await listHypervisors(site.engine, new Date(site.world.now)));
  expect(await readReasons()).toContain('No server is migrated to hv1');

  site.boot();
  await site.pass(20 * MINUTE_MS);
  expect(await readReasons()).not.toContain('No server is migrated to hv1');
  await site.skip(DAY_MS);

  expect([await site.openBreakers(), site.hv2.boot.kernel]).toEqual([[], KERNEL]);
});

it('shows the present reason of a failed host, and then that it is sound, but does not enable it', async () => {
  const site = await openFailedSite('does not boot');
  site.boot('failed unit');
  await site.pass(15 * MINUTE_MS);
  expect(await site.statusText()).toMatch(/unit \S+ has failed/);

  site.hv1.boot = { ...site.hv1.boot, fault: undefined };
  await site.pass(10 * MINUTE_MS);

  expect(await site.statusText()).toMatch(/passes its checks now.*nightshift resume hv1/);
  expect(await site.statusText()).not.toMatch(/unit \S+ has failed|After fixing/);
  expect(site.disabled()).toEqual(['hv1']);
  await site.resume();
  await site.pass(10 * MINUTE_MS);
  expect([site.disabled(), site.countRunning(), (await site.status()).needs]).toEqual([[], 2, []]);
});

it('gets past a wrong check of the site only once an operator has accepted it by its name', async () => {
  const site = await openRepairSite({ checks: { multipath: 'false' } });
  async function acceptAndResume(...differences: string[]) {
    const accepted = await ACCEPT_DIFFERENCES.run(
      { hypervisor: 'hv1', differences, why: '' },
      site.asOperator(),
    );
    const warning = await ACCEPT_DIFFERENCES.warn?.(accepted, site.asOperator());
    await site.resume();
    await site.skip(2 * HOUR_MS);
    return [warning, site.disabled()];
  }
  await site.skip(2 * HOUR_MS);
  expect(await site.statusText()).toContain('nightshift why hv1');
  expect(await explain(site, 'hv1')).toContain("reboot accept hv1 --difference 'check:multipath'");

  expect(await acceptAndResume('multipath', '*')).toEqual([
    expect.stringContaining('check:multipath'),
    ['hv1'],
  ]);
  expect(await acceptAndResume('check:multipath')).toEqual([undefined, []]);
  expect([await site.openBreakers(), site.countRunning()]).toEqual([[], 2]);
});

describe('servers that do not start after the reboot', () => {
  const NO_CINDER = 'Connection to cinder host failed: 503 Service Unavailable';
  const NO_DEVICE = 'libvirtError';

  async function failStarts(fault: string) {
    const site = await openRepairSite({ owners: {} });
    const { faults, actions } = site.world.state;
    faults.starts = Object.fromEntries(site.servers.map(({ id }) => [id, fault]));
    await site.skip(50 * MINUTE_MS);
    // The owner gets her notice first.
    for (let day = 0; day < 9 && site.events('booted').length === 0; day++) await site.skip(DAY_MS);
    expect([site.events('booted').length, site.countRunning()]).toEqual([1, 0]);
    return Object.assign(site, {
      cure: () => Object.assign(faults, { starts: {} }),
      countTries: () =>
        site.servers.map(
          ({ id }) => actions.filter(({ server, action }) => server === id && action === 'start').length,
        ),
      countMails: () => [site.mailsToOperators().length, site.mailsToOwners().length],
    });
  }

  it('run again once Cinder is back, and do not accuse the kernel', async () => {
    const site = await failStarts(NO_CINDER);
    expect(site.mailsToOperators().at(-1)?.text).toContain('cinder');
    expect(site.mailsToOwners().at(-1)?.subject).toMatch(/not|down/);
    await site.pass(15 * MINUTE_MS);
    expect(await site.openBreakers()).not.toContain(`kernel ${KERNEL}`);

    site.cure();
    await site.pass(30 * MINUTE_MS);

    expect([
      site.countRunning(),
      site.disabled(),
      await site.openBreakers(),
      (await site.status()).needs,
    ]).toEqual([2, [], [], []]);
    expect(site.mailsToOwners().at(-1)?.subject).toContain('running again');
  });

  it('are each tried again without further mails, but not after a day', async () => {
    const site = await failStarts(NO_DEVICE);
    await site.pass(10 * MINUTE_MS);
    const mails = site.countMails();
    await site.pass(65 * MINUTE_MS);
    expect([site.countTries(), site.countMails()]).toEqual([[5, 5], mails]);
    expect(await site.openBreakers()).toContain(`kernel ${KERNEL}`);

    await site.skip(DAY_MS);
    await site.pass(10 * MINUTE_MS);

    expect(site.countTries()).toEqual([5, 5]);
  });

  it('wait while their host fails a check, and stay off if their owner has acted', async () => {
    const site = await failStarts(NO_DEVICE);
    site.cure();
    site.hv1.boot = { ...site.hv1.boot, fault: 'failed unit' };
    for (const action of ['start', 'stop'] as const) {
      actAsOwner(site.world, 'web-hv1-0', action);
      await site.pass(10 * MINUTE_MS);
    }
    expect(site.countRunning()).toBe(0);

    site.hv1.boot = { ...site.hv1.boot, fault: undefined };
    await site.pass(15 * MINUTE_MS);

    expect(site.servers.map(({ domain }) => domain?.running === true)).toEqual([false, true]);
  });
});
