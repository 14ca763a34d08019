/** What the hosts of a maintenance boot, on the daemon of a site with eight hypervisors. The last one has GPUs. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../../src/common/time/duration.ts';
import { HostPackageState } from '../../../../../src/simulation/cloud/hosts/packages.ts';
import { cutPower, powerOn } from '../../../../../src/simulation/cloud/power.ts';
import { fleetOf, kernelRelease } from '../../../../suites/promises/site/layout.ts';
import { OPERATORS } from '../../../../suites/promises/site/settings.ts';
import { openSite } from '../../../../suites/promises/site/site.ts';
import { START } from '../../../../suites/promises/site/start.ts';

const [OLD, NEW] = [kernelRelease(50), kernelRelease(51)];
const LAYOUT = {
  seed: 7,
  hypervisors: 8,
  gpuNodes: 1,
  percentFull: 25,
  repairs: 'nothing',
  hasAttentiveOperators: false,
} as const;
const [MON, TUE, SAT, SUN] = [0, 1, 5, 6];
const at = (day: number, hour: number) => START + day * DAY_MS + (hour - 12) * HOUR_MS;

async function openRack() {
  const site = await openSite(
    LAYOUT,
    (text) => process.env.TRACE && console.log(new Date().toISOString(), text),
    fleetOf(LAYOUT),
  );
  const { world } = site;
  site.settings.jobs['drain-hypervisor'] = { armed: true };
  await site.reload();
  const gpuHost = world.named('hv08');
  /** The simulated daemon keeps house only every two hours, unless it is woken. */
  async function passClosely(end: number): Promise<void> {
    while (world.now < end) await site.passUntil(Math.min(end, world.now + 20 * MINUTE_MS));
  }
  async function drain(options: object): Promise<void> {
    await site.ask('POST', '/jobs/drain-hypervisor/runs', {
      go: true,
      options: { reason: 'The power is cut', ...options },
    });
    await passClosely(world.now + HOUR_MS);
  }
  return {
    site,
    gpuHost,
    drain,
    passClosely,
    planOutage: () =>
      drain({
        hypervisor: 'hv07,hv08',
        from: '2027-01-16T05:00',
        until: '2027-01-16T18:00',
        stopServers: true,
      }),
    publishKernel: () => site.publish({ kernel: site.archive.nextKernel }),
    async stopKernel(): Promise<void> {
      world.state.faults.kernels = { [NEW]: { what: 'guests die', seconds: 3600 } };
      await site.publish({ kernel: site.archive.nextKernel });
      await site.passUntil(at(TUE, 10));
      expect(await site.show(['status'])).toMatch(/6\.1\.0-51 is stopped/);
    },
    /** As unattended-upgrades would. */
    installOn(name: string): void {
      const packages = new HostPackageState(world, world.named(name));
      packages.install(packages.pending());
    },
    async playOutage(justBeforeCut = () => {}): Promise<void> {
      await site.passUntil(at(SAT, 0));
      await passClosely(at(SAT, 5));
      justBeforeCut();
      for (const name of ['hv07', 'hv08']) cutPower(world, world.named(name));
      await site.passUntil(at(SAT, 17.5));
      for (const name of ['hv07', 'hv08']) powerOn(world, world.named(name));
      await passClosely(at(SAT, 20));
    },
    gpuServersRun: () => world.aboard(gpuHost.host).map(({ domain }) => domain?.running === true),
    mailsToOperators: () => site.relay.mails.filter(({ to }) => to === OPERATORS),
    [Symbol.asyncDispose]: () => site[Symbol.asyncDispose](),
  };
}

it('restarts GPU servers only once for a kernel that appears in the week of their outage', async () => {
  await using rack = await openRack();
  const { site } = rack;
  await rack.planOutage();
  await site.passUntil(at(TUE, 12));
  await rack.publishKernel();

  await rack.playOutage();

  expect(rack.gpuHost).toMatchObject({ boot: { kernel: NEW } });
  expect(rack.gpuHost.disabled).toBe(false);
  expect(rack.gpuServersRun()).toEqual([true, true]);
  expect(await site.show(['why', 'hv08'])).toMatch(/during a maintenance/);

  await site.passUntil(at(SUN + 3, 9));

  expect(site.hosts().map(({ boot }) => boot.kernel)).toEqual(Array(8).fill(NEW));
  expect(site.nova.actions.filter(({ action }) => action === 'os-stop')).toHaveLength(2);
  const toOwners = site.relay.mails.filter(({ to }) => to !== OPERATORS);
  expect(toOwners.filter(({ subject }) => /restart|agree/i.test(subject))).toEqual([]);
  expect(
    Math.max(
      0,
      ...Map.groupBy(toOwners, ({ to }) => to)
        .values()
        .map(({ length }) => length),
    ),
  ).toBeLessThanOrEqual(2);
  expect(
    rack.mailsToOperators().filter(({ subject, text }) => /will be missed|at risk|with restarts/i.test(subject + text)),
  ).toEqual([]);
});

it('pins a host that would boot a stopped kernel, and starts its servers on the old one', async () => {
  await using rack = await openRack();
  await rack.planOutage();
  await rack.stopKernel();
  rack.installOn('hv08');

  await rack.playOutage();

  expect(rack.mailsToOperators().map(({ text }) => text.replaceAll(/\s+/g, ' '))).toContainEqual(
    expect.stringContaining('hv08 would get kernel 6.1.0-51 with this boot. That kernel is stopped'),
  );
  expect(rack.gpuHost.boot.kernel).toBe(OLD);
  expect(rack.gpuHost.disabled).toBe(false);
  expect(rack.gpuServersRun()).toEqual([true, true]);
});

it('leaves servers off if a stopped kernel boots anyway, until an operator types the command of the alarm', async () => {
  await using rack = await openRack();
  await rack.planOutage();
  await rack.stopKernel();

  await rack.playOutage(() => rack.installOn('hv08'));

  expect(rack.gpuHost).toMatchObject({ boot: { kernel: NEW }, disabled: true });
  expect(rack.gpuServersRun()).toEqual([false, false]);
  const alarm = rack.mailsToOperators().at(-1)!.text.replaceAll(/\s+/g, ' ');
  expect(alarm).toContain('kernel 6.1.0-51, which is stopped');
  expect(alarm).toContain('nightshift undrain hv08 --accept-changes');

  await rack.site.ask('POST', '/drains/hv08/end', { acceptChanges: true });
  await rack.passClosely(rack.site.world.now + 20 * MINUTE_MS);

  expect(rack.gpuServersRun()).toEqual([true, true]);
});

it('keeps a drained host disabled if it comes back on a stopped kernel', async () => {
  await using rack = await openRack();
  const { site } = rack;
  const { world } = site;
  await site.passUntil(at(MON, 13));
  await rack.stopKernel();
  const host = site.hosts().findLast((one) => one !== rack.gpuHost && one.boot.kernel === OLD)!;
  rack.installOn(host.name);
  await rack.drain({ hypervisor: host.name, until: '3h', outsideWindow: true, ignoreLimits: true });

  cutPower(world, host);
  powerOn(world, host);
  await rack.passClosely(world.now + 4 * HOUR_MS);

  expect(host).toMatchObject({ boot: { kernel: NEW }, disabled: true });
  expect(await site.show(['why', host.name])).toMatch(/kernel\s+6\.1\.0-51,\s+which\s+is\s+stopped/);
});
