/** `nightshift rehearse`: its forecast, progress display and JSON output, reproducible by seed. */
import { existsSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Forecast } from '../../../src/simulation/rehearse/forecast.ts';
import { gone, lives, privatePid } from '../../core/engine/support/redis-server.ts';
import { eventually } from '../../support/engine.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { openSite, type Site } from '../../support/nightshift.ts';

/** Folder of its private Redis. */
const temporary = mkdtempSync(join(tmpdir(), 'ns-rehearse-'));
let site: Site;
beforeAll(async () => {
  site = await openSite({ env: { TMPDIR: temporary } });
  const fleet = fleetFile({
    name: 'three',
    hypervisors: { hv1: {}, hv2: {}, hv3: { enabled: false, disabledReason: 'disk swap' } },
    servers: { a: {}, b: {} },
  });
  site.write('fleet.json', JSON.stringify(fleet));
  writeFileSync(join(site.dir, 'fleet.json.gz'), gzipSync(JSON.stringify(fleet)));
  site.write(
    'broken.json',
    JSON.stringify({
      ...fleet,
      servers: [
        { ...fleet.servers[0], hypervisor: 'hv9' },
        { id: 'b', hypervisor: 'hv1', vcpus: -1 },
      ],
    }),
  );
});
afterAll(async () => {
  await site.close();
  rmSync(temporary, { recursive: true });
});

const WISH = ['--jobs', 'reboot-hypervisors', '--from', '2026-11-23', '--faults', 'none'] as const;

describe('nightshift rehearse', () => {
  it('nightshift rehearse shows when the campaign finishes, what it costs, and which hypervisors are blocked and why', async () => {
    const { exit, out, err } = await site.nightshift('rehearse', '--fleet', 'fleet.json', ...WISH);

    // On a slow machine it reports its progress.
    expect(err.replaceAll(/^.*\bnight \d+.*\n/gim, '')).toMatch(/^[^\n]*nightshift\.example\.yaml\.\n$/);
    expect(out).toContain(
      'three: 3 hypervisors, 2 servers; from Mon 23 Nov 2026 00:00 UTC; faults: none; seed 1\n' +
        '  reboot-hypervisors  30 22 * * mon-thu (UTC)\n\n' +
        '3 hypervisors need a reboot. The rehearsal rebooted 2 in 1 night. The campaign finishes on Mon 23 Nov 2026, but 1 hypervisor remains disabled.\n',
    );
    expect(out).toMatch(/\nGiB moved +\d+\n/);
    expect(out).toMatch(/\nhv3 +Disabled by somebody else: "disk swap"/);
    expect(exit).toBe(0);
  });

  it('nightshift rehearse shows the median and the 90th percentile across simulations with several seeds', async () => {
    const wish = ['--fleet', 'fleet.json.gz', '--seeds', '2', '--nights', '1', ...WISH];
    const { exit, out } = await site.nightshift('rehearse', ...wish);

    expect(out).toContain('faults: none; seeds 1 to 2\n');
    expect(out).toMatch(/median +90th percentile\n/);
    expect(out).toMatch(/\nseed +finished +nights/);
    expect(exit).toBe(0);
  });

  it('nightshift rehearse --json prints every simulation, and gives the same result for the same seed', async () => {
    const wish = ['rehearse', '--fleet', 'fleet.json', '--seed', '7', '--nights', '1', ...WISH];
    const found = await site.json<Forecast>(...wish);

    expect(found.courses).toMatchObject([{ seed: 7, nights: 1, needed: 3, done: 2 }]);
    expect(await site.json<Forecast>(...wish)).toEqual(found);
  });

  it('nightshift rehearse shows its progress on a terminal', async () => {
    const wish = ['rehearse', '--fleet', 'fleet.json', '--nights', '1', ...WISH];

    expect(await site.onTerminal(...wish)).toContain('night 1: 2 of 3 rebooted');
  });

  it.each<{ what: string; args: string[]; says: RegExp }>([
    {
      what: 'an invalid file, with all errors and their places',
      args: ['--fleet', 'broken.json'],
      says: /servers\[1\]\.vcpus: -1[^]*servers\[0\]\.hypervisor: .*hv9/,
    },
    { what: 'a missing file', args: ['--fleet', 'none.json'], says: /none\.json/ },
    {
      what: 'an unknown job',
      args: ['--fleet', 'fleet.json', '--jobs', 'reboot'],
      says: /There is no job "reboot"/,
    },
    {
      what: 'an invalid day',
      args: ['--fleet', 'fleet.json', '--from', '2026-11-31'],
      says: /Must be a date/,
    },
    {
      what: 'a seed together with a number of seeds',
      args: ['--fleet', 'fleet.json', '--seed', '1', '--seeds', '2'],
      says: /cannot be used with/,
    },
  ])('nightshift rehearse rejects $what', async ({ args, says }) => {
    const { exit, out, err } = await site.nightshift('rehearse', ...args);

    expect(err).toMatch(says);
    expect(out).toBe('');
    expect(exit).toBe(2);
  });

  it('nightshift rehearse stops its private Redis when the command is killed', async () => {
    const wish = ['rehearse', '--fleet', 'fleet.json', '--seeds', '200', ...WISH];
    const { child, ended } = site.start(...wish);
    const server = await eventually('its Redis', async () => {
      const [folder = ''] = globSync(join(temporary, 'nightshift-rehearsal-*'));
      const pid = existsSync(join(folder, 'redis', 'redis.pid')) ? privatePid(folder) : 0;
      return pid > 0 && pid;
    });
    expect(lives(server)).toBe(true);

    child.kill('SIGKILL');
    await ended;

    await gone(server);
  });
});
