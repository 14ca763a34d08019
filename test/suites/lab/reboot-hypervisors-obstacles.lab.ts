/** A night on a real OpenStack in which four of five hypervisors cannot be rebooted, and the report of that night. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hostsBySection, itemsAbout, type Night, watched } from './support/campaign.ts';
import { cloud, createServers, disabled, standing } from './support/cloud.ts';
import {
  ADDRESSES,
  HYPERVISORS,
  kernelOf,
  labDir,
  NEW_KERNEL,
  OLD_KERNEL,
  resetLab,
  serviceHost,
  setMigrations,
} from './support/lab.ts';
import { kindOf } from './support/mail-kinds.ts';
import { Site } from './support/site.ts';
import type { Seen } from './support/watch.ts';

const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;

describe('a night with many failures', () => {
  const THEIRS = 'disk swap, ask Kim';
  let site: Site;
  let servers: Record<'stubborn' | 'willing' | 'theirs' | 'refusing', string>;
  let night: Night & Seen;
  beforeAll(async () => {
    resetLab();
    servers = await createServers({
      // As on Zed, so that the first drain uses up its targets, and is not repeated tonight.
      stubborn: { on: HV01, zone: 'az1' },
      willing: { on: HV01 },
      theirs: { on: HV02 },
      refusing: { on: HV04 },
    });
    setMigrations({ [servers.stubborn]: 'fail', [servers.refusing]: 'refuse' });
    await cloud.cordon(HV02, THEIRS);
    site = new Site({ knownHosts: withChangedKey(HV03), options: { maxWaiting: 0 } });
    night = await watched(site);
  });
  afterAll(() => site.close());

  it('reboots a healthy hypervisor even if the other hypervisors have problems', () => {
    expect(night).toMatchObject({ exit: 0, err: '', mostOut: 1, cutOff: [], rebooted: [HV05] });
    expect(kernelOf(HV05)).toBe(NEW_KERNEL);
  });

  it('returns a hypervisor to service with all its guests running if a migration fails', async () => {
    const { stubborn, willing } = await standing();

    expect(kernelOf(HV01)).toBe(OLD_KERNEL);
    expect(await disabled()).not.toHaveProperty(serviceHost(HV01));
    expect(stubborn).toBe(`ACTIVE on ${HV01}`);
    expect(willing).toMatch(/^ACTIVE on /);
    const ends = (await cloud.migrations(servers.stubborn)).map(({ status }) => status);
    expect(new Set(ends)).toEqual(new Set(['failed']));
    expect(site.handback()).toEqual([]);
  });

  it('returns a hypervisor to service if Nova refuses to migrate one of its guests', async () => {
    const { refusing } = await standing();

    expect(kernelOf(HV04)).toBe(OLD_KERNEL);
    expect(await disabled()).not.toHaveProperty(serviceHost(HV04));
    expect(refusing).toBe(`ACTIVE on ${HV04}`);
    // Once for the named target, and once for any.
    const ends = (await cloud.migrations(servers.refusing)).map(({ status }) => status);
    expect(new Set(ends)).toEqual(new Set(['error']));
  });

  it('does not touch a hypervisor that an operator has disabled, or the servers on it', async () => {
    const { theirs } = await standing();

    expect(await disabled()).toEqual({ [serviceHost(HV02)]: THEIRS });
    expect(theirs).toBe(`ACTIVE on ${HV02}`);
    expect(kernelOf(HV02)).toBe(OLD_KERNEL);
  });

  it('does not touch a hypervisor whose host key has changed', async () => {
    expect(kernelOf(HV03)).toBe(OLD_KERNEL);
    expect(await disabled()).not.toHaveProperty(serviceHost(HV03));
  });

  it('mails one report, which names the hypervisor that only an operator can repair', () => {
    expect(site.mails().map(kindOf)).toEqual(['report']);
    expect(site.mails()[0]?.text).toContain(HV03);
  });

  it('lists every hypervisor once in the report of its run, with the reason for its state', () => {
    expect(hostsBySection(night.run)).toEqual({
      rebooted: [HV05],
      returned: [HV01, HV04],
      disabled: [HV02],
      unchecked: [HV03],
    });
    expect([HV01, HV02, HV03, HV04].map((name) => itemsAbout(name, night.run))).toMatchObject([
      [{ code: 'migration-failed', text: expect.stringContaining('stubborn') }],
      [{ code: 'disabled', text: expect.stringContaining(THEIRS) }],
      [{ code: 'need-unclear', text: expect.stringContaining('other_host_key') }],
      [{ code: 'migration-refused', text: expect.stringContaining('refusing') }],
    ]);
  });

  it.each([
    [HV01, 'given back'],
    [HV02, 'held'],
    [HV03, 'not checked'],
    [HV05, 'done'],
  ])('nightshift why reports the hypervisor %s as %s', async (name, verdict) => {
    const { exit, out } = await site.nightshift('why', 'hypervisor', name, '--json');

    expect(exit).toBe(0);
    expect(JSON.parse(out)).toMatchObject({ note: { subject: `hypervisor ${name}`, verdict } });
  });
});

/** The lab's known_hosts, with a wrong key for one hypervisor. */
function withChangedKey(hypervisor: string): string {
  const other = join(labDir, 'ssh/other_host_key');
  execFileSync('sh', ['-c', `rm -f "$0" && ssh-keygen -q -t ed25519 -N '' -f "$0"`, other]);
  const [type, key] = readFileSync(`${other}.pub`, 'utf8').split(' ');
  const [ip, port] = ADDRESSES[hypervisor]?.split(':') ?? [];
  const lines = readFileSync(join(labDir, 'ssh/known_hosts'), 'utf8').split('\n');
  const changed = lines.map((line) =>
    line.startsWith(`[${ip}]:${port} `) ? `[${ip}]:${port} ${type} ${key}` : line,
  );
  writeFileSync(`${other}.known_hosts`, changed.join('\n'));
  return `${other}.known_hosts`;
}
