/** A night on a real OpenStack in which four of five hypervisors cannot be rebooted, and the report of that night. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { countsIn, watched } from './support/campaign.ts';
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
import { type Said, Site, unwrapped } from './support/site.ts';
import type { Seen } from './support/watch.ts';

const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;

describe('a night with many failures', () => {
  const THEIRS = 'disk swap, ask Kim';
  let site: Site;
  let servers: Record<'stubborn' | 'willing' | 'theirs' | 'refusing', string>;
  let night: Said & Seen;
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

  it('sends a report that lists every hypervisor once, with the reason for its state', () => {
    const [mail] = site.mails();

    // A long header is folded.
    expect(mail?.subject.replaceAll(/\s+/g, ' ')).toMatch(
      /] 1 hypervisor rebooted, 2 could not be drained, 1 disabled, 1 not checked \(/,
    );
    expect(countsIn(unwrapped(mail?.text))).toEqual({
      all: 4,
      parts: {
        'was rebooted': 1,
        'were returned to service without a reboot': 2,
        'is disabled': 1,
        'could not be checked': 1,
      },
    });
    expect(unwrapped(mail?.text)).toMatch(
      new RegExp(`^Returned to service.* ${HV01} .*stubborn .*ended as failed`, 'm'),
    );
    expect(unwrapped(mail?.text)).toMatch(
      new RegExp(`^Returned to service.* ${HV04} .*refusing .*ended as error`, 'm'),
    );
    expect(unwrapped(mail?.text)).toMatch(
      new RegExp(`^Disabled ${HV02} Disabled by somebody else: "${THEIRS}"`, 'm'),
    );
    expect(unwrapped(mail?.text)).toMatch(new RegExp(`^Not checked ${HV03} .*host key`, 'm'));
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
