/** A rehearsal takes its jobs from the site's configuration or the example, without reading secrets. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { armedEverywhere, missingScope, readSite } from '../../../src/simulation/rehearse/site.ts';
import { fleetFile } from '../../support/fleet-file.ts';

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'ns-site-'));
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

function write(text: string): string {
  const file = join(dir, 'nightshift.yaml');
  writeFileSync(file, text);
  return file;
}

it('a rehearsal uses the jobs of the example configuration if nothing is configured', async () => {
  const { schedules, clientsOf } = await readSite(write(''), ['reboot-hypervisors']);

  expect(schedules).toMatchObject([
    { job: 'reboot-hypervisors', cron: '30 22 * * mon-thu', options: { limit: 12 }, acting: true },
  ]);
  expect(clientsOf('reboot-hypervisors')).toMatchObject({
    armed: true,
    window: { name: 'nightly', times: { open: '22:00', backBy: '05:00' } },
  });
});

it('a rehearsal uses the configured jobs without reading any secrets', async () => {
  const file = write(`
timezone: Europe/Paris
redis: { url: env:NOT_THERE }
mail: { smtp: 'smtps://relay.example.org', from: a@example.org, password: 'file:/not/there', user: env:NOT_THERE }
windows: { long: { open: '20:00', startBy: '03:00', backBy: '06:00' } }
jobs:
  reboot-hypervisors: { schedule: '0 21 * * *', window: long, armed: { aggregates: [canary] }, options: { limit: 3 } }
`);
  const { schedules, timezone, clientsOf } = await readSite(file, ['reboot-hypervisors']);

  expect(timezone).toBe('Europe/Paris');
  expect(schedules).toMatchObject([{ cron: '0 21 * * *', zone: 'Europe/Paris', options: { limit: 3 } }]);
  expect(clientsOf('reboot-hypervisors')).toMatchObject({
    armed: { aggregates: ['canary'] },
    window: { name: 'long', zone: 'Europe/Paris' },
  });
});

it('a rehearsal starts a job in the time zone of that job', async () => {
  const file = write('jobs: { reboot-hypervisors: { schedule: "0 21 * * *", timezone: Asia/Tokyo } }');

  expect((await readSite(file, ['reboot-hypervisors'])).schedules).toMatchObject([{ zone: 'Asia/Tokyo' }]);
});

it('a rehearsal combines the configured options with the example schedule if no schedule is configured', async () => {
  const file = write('jobs: { reboot-hypervisors: { options: { limit: 3 } } }');

  const { schedules } = await readSite(file, ['reboot-hypervisors']);

  expect(schedules).toMatchObject([{ cron: '30 22 * * mon-thu', options: { limit: 3 } }]);
});

it.each([
  ['nothing is configured', '', ['defragment-hypervisors', 'reboot-hypervisors']],
  [
    'only the campaign is configured',
    'jobs: { reboot-hypervisors: { options: { limit: 3 } } }',
    ['reboot-hypervisors'],
  ],
])('a rehearsal chooses its jobs if %s', async (_, text, jobs) => {
  expect((await readSite(write(text))).schedules.map(({ job }) => job)).toEqual(jobs);
});

it('notices that a fleet file lacks the aggregate for which the campaign is armed', async () => {
  const site = await readSite(write('jobs: { reboot-hypervisors: { armed: { aggregates: [canary] } } }'));
  const fleetWith = (aggregate: string) =>
    fleetFile({ hypervisors: { hv1: { aggregates: [aggregate] } }, servers: {} });

  expect(missingScope(site, fleetWith('canary'))).toBeUndefined();
  expect(missingScope(site, fleetWith('agg1'))).toEqual(['canary']);
  expect(missingScope(armedEverywhere(site), fleetWith('agg1'))).toBeUndefined();
});

it.each([
  { what: 'an unknown job', jobs: ['reboot-hypervisr'], says: /"reboot-hypervisr". Did you mean/ },
  {
    what: 'jobs that have no schedule',
    jobs: ['shadow-report', 'reboot-hypervisor'],
    says: /shadow-report and reboot-hypervisor cannot be rehearsed without a schedule/,
  },
])('refuses to rehearse $what', async ({ jobs, says }) => {
  await expect(readSite(write(''), jobs)).rejects.toThrow(says);
});

it('rejects a configuration that has invalid jobs, and gives the line number', async () => {
  const file = write('jobs:\n  reboot-hypervisors: { schedule: never, options: { limt: 3 } }\n');

  await expect(readSite(file, ['reboot-hypervisors'])).rejects.toThrow(
    /line 2 .*schedule[^]*line 2 .*limt[^]*2 errors/,
  );
});
