/** What a real site adds to a reinstallation: old images, renamed cards, new IDs, alerts, and hosts that are left out. */
import { describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import type { Clients } from '../../../../src/core/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { startAgent } from '../../../../src/simulation/cloud/power.ts';
import {
  KIM,
  NEXT_KERNEL,
  openReinstallSite,
  REINSTALL,
  RUN_OF_HV1,
  STOP,
} from '../support/reinstall-site.ts';

const IMAGE_KERNEL = '6.1.0-18-amd64';
const FIX = {
  'CVE-2027-1111': {
    by: '2027-02-01',
    fixedIn: { 'debian 12': { kernel: '6.1.76-1' }, 'debian 13': { kernel: '6.1.120-1' } },
  },
};

/** The mirror of the new system offers `mirror`. */
async function open(
  mirror: Record<string, string> = {},
  options: Record<string, Json> = {},
  clients?: Partial<Clients>,
) {
  const site = await openReinstallSite({ hosts: 2, options: { hosts: ['hv1'], ...options }, clients });
  site.onEvent('erased', () => (site.hv1.packages = { mirror }));
  const stop = (key: string) =>
    site.engine.control.setRow(
      { table: BREAKERS, key, value: { state: 'open', since: site.world.now, why: 'it is bad' } },
      KIM,
    );
  return Object.assign(site, { stop, play: () => site.skip(2 * HOUR_MS) });
}

describe('an image that is older than its mirror', () => {
  it('costs a patched host neither its kernel nor another drain', async () => {
    const site = await openReinstallSite({ hosts: 2, options: { hosts: ['hv1'] } });
    site.offerKernel();
    await site.night();
    await site.night();
    expect(site.events('booted').map(({ kernel }) => kernel)).toEqual([
      NEXT_KERNEL,
      IMAGE_KERNEL,
      NEXT_KERNEL,
    ]);
    expect([site.erased(), site.disabled()]).toEqual([['hv1'], []]);
  });

  it.for([
    ['a stopped kernel', `kernel ${NEXT_KERNEL}`, IMAGE_KERNEL, ['qemu-system-x86']],
    ['a stopped QEMU', 'update qemu 1:7.2+dfsg-7+deb12u19', NEXT_KERNEL, []],
  ] as const)('gets its updates except %s', async ([, breaker, kernel, updated]) => {
    const site = await open({ kernel: NEXT_KERNEL, 'qemu-system-x86': '1:7.2+dfsg-7+deb12u19' });
    site.beforeStep(/^new system of hv1$/, () => site.stop(breaker));
    await site.play();
    expect([site.disabled(), site.hv1.boot.kernel, Object.keys(site.hv1.packages?.updated ?? {})]).toEqual([
      [],
      kernel,
      updated,
    ]);
  });

  it('is also updated by the return of a killed run', async () => {
    const site = await open({ kernel: NEXT_KERNEL });
    site.beforeStep(/^new system of hv1$/, () => site.engine.control.kill(RUN_OF_HV1, KIM));
    await site.play();
    await site.returnOrphan();
    expect([site.disabled(), site.hv1.boot.kernel]).toEqual([[], NEXT_KERNEL]);
  });

  it('names the installer if its second reboot brings the old kernel back', async () => {
    const site = await open({ kernel: NEXT_KERNEL });
    site.hv1.reinstallFault = 'stays armed';
    await site.play();
    expect((await site.record()).why).toContain('its reboot has installed it again');
    expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], [STOP]]);
  });

  it('accuses the new system, and not its kernel', async () => {
    const site = await open({ kernel: NEXT_KERNEL });
    site.onEvent('reboot asked', () => (site.world.state.faults.reboots.hv1 = 'failed unit'));
    await site.play();
    expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], [STOP]]);
  });

  it.for(['the mirror gets it', 'a person installs it'])(
    'stays disabled without a required fix, until %s',
    async (how) => {
      const site = await open();
      await site.reload({ fixes: FIX });
      await site.play();
      await site.resume();
      expect([site.disabled(), site.events('reboot asked')]).toEqual([['hv1'], []]);
      expect((await site.record()).why).toContain('CVE-2027-1111');

      site.offerKernel();
      if (how === 'a person installs it') site.hv1.kernels = [...site.hv1.kernels, NEXT_KERNEL];
      await site.resume();
      expect([site.disabled(), site.hv1.boot.kernel, site.erased(), await site.openBreakers()]).toEqual([
        [],
        NEXT_KERNEL,
        ['hv1'],
        [],
      ]);
    },
  );
});

it.for([
  ['returns a host whose card has a new name', undefined, []],
  ['keeps a host out whose renamed card has left its bridge', 'no uplink', ['hv1']],
] as const)('%s', async ([, fault, disabled]) => {
  const site = await open();
  site.hv1.renamedCard = 'eno1np0';
  if (fault) site.world.state.faults.reboots.hv1 = fault;
  await site.play();
  expect([site.erased(), site.disabled(), (await site.record()).findings?.acceptable]).toEqual([
    ['hv1'],
    disabled,
    fault && ['link:eno1'],
  ]);
});

it('names compute_id if the service is lost, and lets a person accept its new ID', async () => {
  const site = await open();
  site.hv1.reinstallFault = 'loses compute_id';
  await site.night();
  expect(site.mailsToOperators().at(-1)?.text).toContain('compute_id');

  delete site.world.state.faults.reboots.hv1;
  site.hv1.serviceId = '5b4c0a7e-3f1d-4c59-9a52-0d6e8f7b1c23';
  startAgent(site.world, site.hv1);
  await site.resume();
  expect((await site.record()).findings).toEqual({
    faults: expect.stringMatching(/compute_id.*aggregates/),
    acceptable: ['nova:service'],
  });

  await site.accept('nova:service');
  await site.resume();
  expect([site.disabled(), await site.openBreakers()]).toEqual([[], []]);
});

it('keeps the alerts silenced for as long as the command may take', async () => {
  const lapses: number[] = [];
  let until: number | undefined;
  const lookAtLapse = () =>
    until !== undefined && site.world.now > until && lapses.push(site.world.now - until);
  const alertmanager = {
    alerts: async () => [],
    expireCommands: async () => [],
    expire: async () => void lookAtLapse(),
    async silence(silence: { until: Date }) {
      lookAtLapse();
      until = Math.max(until ?? 0, silence.until.getTime());
      return new Date(until);
    },
  } as unknown as Clients['alertmanager'];
  const options = {
    reinstall: { ...REINSTALL, withinMinutes: 120 },
    silences: [{ matchers: { instance: '{{ hypervisor }}' } }],
  };
  const site = await open({}, options, { alertmanager });
  await site.reload({ alertmanager: { url: 'http://alertmanager.invalid' } });
  site.hv1.reinstallWaitMs = 80 * MINUTE_MS;
  await site.skip(4 * HOUR_MS);
  expect([site.erased(), site.disabled(), until === undefined, lapses]).toEqual([['hv1'], [], false, []]);
});

describe('reinstall.hosts', () => {
  it('erases only what it names, reports a name that matches nothing, and lets patching go on', async () => {
    const site = await openReinstallSite({
      options: { rings: [], reinstall: { ...REINSTALL, hosts: ['hv2', 'gen2081'] } },
    });
    site.hv1.packages = { mirror: { kernel: NEXT_KERNEL } };
    site.world.changed();
    await site.night();
    expect([site.erased(), site.hv1.boot.kernel]).toEqual([['hv2'], NEXT_KERNEL]);
    expect(await site.progress()).toBe('1 of 1 is reinstalled.');
    const { report } = (await site.engine.runs.get('reboot-hypervisors~20270112T223000Z'))!;
    expect(JSON.stringify(report)).toMatch(/reinstall\.hosts names the hypervisor or aggregate \W+gen2081/);
  });

  it('erases nothing if it is empty', async () => {
    const site = await open({}, { reinstall: { ...REINSTALL, hosts: [] } });
    await site.play();
    expect(site.events('cordoned')).toEqual([]);
  });

  it('spares a host that leaves its aggregate during the drain', async () => {
    const site = await open({}, { reinstall: { ...REINSTALL, hosts: ['old'] } });
    const old = { number: 99, uuid: 'old', name: 'old', zone: null, hosts: ['hv1'], createdAt: 0 };
    Object.assign(site.world.state, { aggregates: [...site.world.state.aggregates, old] });
    site.world.changed();
    site.beforeStep(/^end the watch of hv1$/, () => {
      old.hosts = [];
      site.world.changed();
    });
    await site.play();
    expect([site.events('moved').length, site.erased(), site.disabled()]).toEqual([2, [], []]);
  });
});
