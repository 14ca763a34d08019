/** What the service desk learns from a server's name, its address or its project. */
// @module-tag slow

import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { explainSubject } from '../../../../../src/core/actions/explain.ts';
import { PAUSED_SCHEDULES } from '../../../../../src/core/engine/schedule-pauses.ts';
import { SERVER_LISTS, SERVER_MOVES } from '../../../../../src/modules/hypervisors/tables/servers.ts';
import { OWNER_REPLIES } from '../../../../../src/modules/openstack/owners/tables.ts';
import { ConsoleClient } from '../../../../core/console/support/client.ts';
import { KIM } from '../../../../core/engine/support/jobs.ts';
import { openTestServer, READ, type TestServer } from '../../../../core/http/support/server.ts';
import { REBOOT_JOBS } from '../../../../support/reboot-jobs.ts';
import { LARGE_SITE, storeLargeRound } from '../../support/large-round.ts';

async function openSite(settings: string) {
  const opened = await openTestServer({ jobs: REBOOT_JOBS, settings });
  await storeLargeRound(opened.engine, Date.now(), 1);
  const { control } = opened.engine;
  const usual = { projectId: 'p1', project: 'alpha', status: 'ACTIVE', ramMb: 1024, vcpus: 1 };
  const lists = {
    hv0: [{ ...usual, id: 'a', name: 'web-1', addresses: ['10.0.0.7'] }],
    hv5: [{ ...usual, id: 'b', name: 'db-241', addresses: ['172.16.1.52', '10.0.0.7'] }],
  };
  for (const [key, value] of Object.entries(lists))
    await control.setRow({ table: SERVER_LISTS, key, value }, KIM);
  const move = {
    name: 'web-1',
    how: 'live',
    from: 'hv1',
    to: 'hv0',
    startedAt: 1,
    endedAt: 2,
    run: 'defragment-hypervisors~1',
    purpose: { work: 'defragmentation', of: 'defragment-hypervisors' },
  } as const;
  await control.setRow({ table: SERVER_MOVES, key: 'a', value: [move] }, KIM);
  return opened;
}

let site: TestServer;
beforeAll(async () => {
  site = await openSite(LARGE_SITE);
});
afterAll(() => site.close());

const why = (words: string, { engine, config } = site) =>
  explainSubject(engine, words, { config, now: new Date() });
const MIGRATION = /hv5 should be rebooted by .* A live migration is planned before that/;

it.each(['db-241', '172.16.1.52', 'server 172.16.1.52'])('says what is planned for %s', async (words) => {
  expect((await why(words))?.present?.join(' ')).toMatch(MIGRATION);
});

it('says that a pause postpones the work on a server, unless its hypervisor is patched', async () => {
  const job = 'reboot-hypervisors';
  const pause = { table: PAUSED_SCHEDULES, key: job };
  const value = { job, by: 'kim', why: 'holiday', since: new Date().toISOString() };
  await site.engine.control.setRow({ ...pause, value }, KIM);
  onTestFinished(() => site.engine.control.setRow({ ...pause, value: undefined }, KIM));

  expect((await why('db-241'))?.present?.join(' ')).toMatch(
    /hv5 will not be rebooted until .* kim paused it/,
  );
  expect((await why('web-1'))?.present?.join(' ')).not.toContain('paused');
});

it.each([
  ['has no schedule', LARGE_SITE.replace(/, schedule: ".*"/, ''), /that a campaign is started every day/],
  ['is not armed', LARGE_SITE.replace('armed: true', 'armed: false'), /only dry runs/],
  ['is overruled by dryRun', LARGE_SITE.replace('dryRun: false', ''), /only dry runs/],
  ['runs by itself', LARGE_SITE, /^(?!.*assumes).*(?: by |should get kernel \S+ on )/],
])('says what a date depends on if the campaign %s', async (_, settings, condition) => {
  const other = await openSite(settings);
  onTestFinished(() => other.close());

  for (const words of ['hv5', 'db-241', 'alpha'])
    expect((await why(words, other))?.present?.join(' ')).toMatch(condition);
});

it("quotes the owner's answer about a restart", async () => {
  const at = Date.now();
  const server = { id: 'a', name: 'web-1', deadline: '2030-01-15T22:00:00Z' };
  const reply = { id: 'r', from: 'ann@example.org', at, askedAt: at, server, comment: '' };
  const value = { ...reply, topic: 'reboot', answer: 'may-stop', time: Date.UTC(2030, 0, 8, 22) } as const;
  await site.engine.control.setRow({ table: OWNER_REPLIES, key: 'r', value }, KIM);

  expect((await why('web-1'))?.present?.join(' ')).toContain(
    'its owner answered: "You may stop and restart it from Tue 8 Jan 2030',
  );
});

it('names every server that has an address, because private networks may overlap', async () => {
  expect((await why('10.0.0.7'))?.present?.[0]).toContain('2 servers have the address 10.0.0.7');
});

it.each(['alpha', 'project p1'])('says what is planned and what has happened in %s', async (words) => {
  const answer = await why(words);

  expect(answer?.present?.join(' ')).toMatch(/2 servers on 2 hypervisors.*db-241/);
  expect(answer?.present?.join(' ')).toMatch(MIGRATION);
  expect(answer?.history).toMatchObject([
    {
      code: 'live-migrated',
      text: expect.stringContaining(
        'web-1: Nightshift live-migrated it from hv1 to hv0 for a defragmentation.',
      ),
    },
  ]);
});

it('finds a server in the console by its address or its project', async () => {
  const lee = await ConsoleClient.signedIn(site.url, READ);

  expect((await (await lee.open('/search?q=172.16.1.52')).follow('db-241')).text).toMatch(MIGRATION);
  expect((await (await lee.open('/search?q=alpha')).follow('alpha')).text).toMatch(MIGRATION);
});

it.each([
  ['patched', 2],
  ['planned', 200],
])('lists the hypervisors that are %s', async (state, count) => {
  expect((await site.ask(`/api/v1/hypervisors?state=${state}`)).json.hypervisors).toHaveLength(count);
});
