/** Campaigns on a real OpenStack, started from the command line: drain, reboot, verify and give back. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hostsBySection, type Night, plannedHosts, runCampaign, watched } from './support/campaign.ts';
import { cloud, createServers, disabled, standing } from './support/cloud.ts';
import {
  bootIdOf,
  domainsOn,
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  OLD_KERNEL,
  resetLab,
} from './support/lab.ts';
import { kindOf } from './support/mail-kinds.ts';
import { Site } from './support/site.ts';
import type { Seen } from './support/watch.ts';

const [HV01, HV02, HV03, HV04] = HYPERVISORS;
const ALL = [...HYPERVISORS];

/** Everything that a reboot or a drain changes. */
async function everything(): Promise<object> {
  return {
    boots: ALL.map(bootIdOf),
    kernels: ALL.map(kernelOf),
    servers: await standing(),
    out: await disabled(),
  };
}

describe('five hypervisors that need a new kernel', () => {
  let site: Site;
  let servers: Record<'web-1' | 'web-2' | 'frozen' | 'db-1' | 'batch-1' | 'asleep', string>;
  let night: Night & Seen;
  beforeAll(async () => {
    resetLab();
    servers = await createServers({
      'web-1': { on: HV01 },
      'web-2': { on: HV01 },
      frozen: { on: HV02, is: 'PAUSED' },
      'db-1': { on: HV03 },
      asleep: { on: HV03, is: 'SHUTOFF' },
      'batch-1': { on: HV04 },
    });
    site = new Site();
  });
  afterAll(() => site.close());

  it('a dry run of a reboot campaign changes nothing, and shows what it would do', async () => {
    const before = await everything();

    const { exit, run } = await runCampaign(site);

    expect([exit, run.acting]).toEqual([0, false]);
    expect(plannedHosts(run)).toEqual(ALL);
    expect(await site.ask('hypervisor', 'list')).toMatchObject(
      ALL.map(() => ({
        state: 'needs-reboot',
        kernel: OLD_KERNEL,
        why: expect.stringContaining(NEW_KERNEL),
      })),
    );
    expect(await everything()).toEqual(before);
    expect(site.mails()).toEqual([]);
  });

  it('drains, reboots, verifies and enables all hypervisors', async () => {
    const before = ALL.map(bootIdOf);

    night = await watched(site);

    expect(night).toMatchObject({ exit: 0, err: '' });
    expect(night.rebooted.toSorted()).toEqual(ALL);
    expect(ALL.map(bootIdOf).filter((boot) => before.includes(boot))).toEqual([]);
    expect(ALL.map(kernelOf)).toEqual(ALL.map(() => NEW_KERNEL));
    expect(await disabled()).toEqual({});
    expect(site.handback()).toEqual([]);
  });

  it('never takes two hypervisors out of service at the same time', () => {
    expect(night.mostOut).toBe(1);
  });

  it('a reboot campaign keeps running servers running and paused servers paused, and does not move stopped servers', async () => {
    const { asleep, frozen, ...others } = await standing();

    expect(night.cutOff).toEqual([]);
    expect(Object.values(others).map((said) => said.split(' ')[0])).toEqual(Array(4).fill('ACTIVE'));
    expect(frozen).toMatch(/^PAUSED on /);
    expect((await cloud.migrations(servers.frozen)).at(-1)).toMatchObject({
      from: HV02,
      status: 'completed',
    });
    expect(asleep).toBe(`SHUTOFF on ${HV03}`);
    const { asleep: _, ...awake } = servers;
    expect(new Set(ALL.flatMap((name) => domainsOn(name).running))).toEqual(new Set(Object.values(awake)));
  });

  it('a reboot campaign mails one report, and its run lists every hypervisor', () => {
    expect(site.mails().map(kindOf)).toEqual(['report']);
    expect(hostsBySection(night.run)).toEqual({ rebooted: ALL });
  });

  it('a second campaign reboots nothing if all hypervisors are up to date', async () => {
    const before = await everything();

    const again = await watched(site);

    expect(again).toMatchObject({ exit: 0, err: '', mostOut: 0, rebooted: [] });
    expect([again.run.children, hostsBySection(again.run)]).toEqual([[], {}]);
    expect(await everything()).toEqual(before);
    expect(site.mails()).toHaveLength(1);
  });
});
