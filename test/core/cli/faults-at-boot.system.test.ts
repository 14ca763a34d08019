/** A fault that passes, or that concerns one job, keeps neither the daemon nor `status` from working. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Status } from '../../../src/core/actions/status-schema.ts';
import { openSite, type Site } from '../../support/nightshift.ts';

const BASE = "dryRun: false\nstateDir: state\nhttp: { listen: '127.0.0.1:0' }\n";
const MAIL =
  "mail: { smtp: 'smtp://127.0.0.1:1', from: a@example.org, user: me, password: 'cmd:cat store' }\n";

let site: Site;
beforeEach(async () => {
  site = await openSite();
});
afterEach(() => site.close());

it('lets systemd start the daemon again while the secret store is down, but not if the file has an error too', async () => {
  site.write('nightshift.yaml', BASE + MAIL);
  expect(await site.start('daemon').ended).toMatchObject({
    exit: 75,
    err: expect.stringContaining('mail.password: `cat store` failed'),
  });
  expect((await site.nightshift('check-config')).exit).toBe(78);

  site.write('nightshift.yaml', `${BASE}${MAIL}timezon: UTC\n`);
  expect((await site.start('daemon').ended).exit).toBe(78);

  site.write('nightshift.yaml', BASE + MAIL);
  site.write('store', 'hunter2');
  await site.start('daemon').says('nightshift is ready');
});

it('disables only the job whose file is missing, and tells operators', async () => {
  mkdirSync(join(site.dir, 'jobs'));
  const config = `${BASE}jobsDir: jobs\njobs:\n  clean-up: { armed: true, schedule: '0 3 * * *', options: { days: 3 } }\n`;
  site.write('nightshift.yaml', config);

  await site.start('daemon').says('nightshift is ready');

  await expect
    .poll(async () => (await site.json<Status>('status')).needs, { interval: 1000 })
    .toMatchObject([
      { lines: [expect.stringMatching(/The job clean-up is disabled.*neither clean-up\.yaml nor/)] },
    ]);
  expect((await site.nightshift('check-config')).exit).toBe(78);

  // Other jobs would lose the restrictions in a misspelt entry of a shipped job.
  site.write('nightshift.yaml', `${config}  reboot-hypervisorz: {}\n`);
  expect(await site.nightshift('job', 'list')).toMatchObject({
    exit: 78,
    err: expect.stringContaining('reboot-hypervisorz'),
  });
});

it('shows the status while the configuration has a typing error', async () => {
  const window = "windows: { nights: { days: [mon], open: '22:00', startBy: '23:00', backBy: '23:30' } }\n";
  site.write('nightshift.yaml', BASE + window);
  await site.start('daemon').says('nightshift is ready');

  for (const typo of ['timezon: UTC', 'jobs: [unclosed']) {
    site.write('nightshift.yaml', `${BASE}${window}${typo}\n`);
    expect(await site.json<Status>('status')).toMatchObject({
      daemons: 1,
      dryRun: false,
      window: {},
      needs: [{ headline: 'The configuration has 1 error', command: 'nightshift check-config' }],
    });
  }

  rmSync(join(site.dir, 'state/last-configuration.yaml'));
  const { exit, out } = await site.nightshift('status');
  expect(exit).toBe(0);
  expect(out).toMatch(/shows only\s+the\s+daemons\s+and\s+the\s+runs/);
  expect(out).not.toMatch(/No daemon is running|Hypervisors|dryRun: true/);
  expect(await site.json<Status>('status')).toMatchObject({ daemons: 1 });
});

it('checks the options of jobs in `status`, also while a daemon runs with other ones', async () => {
  const withLimit = (limit: string) =>
    `${BASE}jobs: { reboot-hypervisors: { options: { limit: ${limit} } } }\n`;
  site.write('nightshift.yaml', withLimit('3'));
  await site.start('daemon').says('nightshift is ready');
  const before = await site.json<Status>('status');

  site.write('nightshift.yaml', withLimit('many'));
  expect((await site.json<Status>('status')).needs).toMatchObject([
    { headline: 'The configuration has 1 error' },
  ]);

  site.write('nightshift.yaml', withLimit('3'));
  expect(await site.json<Status>('status')).toEqual(before);
});
