/** The table of a job's hosts, and the dialogs of a run that has left some of them unfinished. */
// @module-tag slow
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type JobHost } from '../../../src/core/actions/job-hosts.ts';
import { renderJobHosts } from '../../../src/core/cli/output/render-job-hosts.ts';
import { readYamlJob } from '../../../src/core/yaml-jobs/yaml-job.ts';
import { clientsOver } from '../../support/clients.ts';
import { FakeCloud } from '../../support/fake-cloud.ts';
import { OPERATE, openTestServer, type TestServer } from '../http/support/server.ts';
import { request } from '../yaml-jobs/support/web-fleet.ts';
import { ConsoleClient } from './support/client.ts';

const HOSTS = ['web01', 'web02', 'web03', 'web04'];

let site: TestServer;
let client: ConsoleClient;
let broken: string;

function jobOf(...steps: object[]) {
  const options = { version: { type: 'string', required: true } };
  const read = readYamlJob(
    'deploy',
    JSON.stringify({ summary: 'Deploy', options, targets: { from: 'hosts', batch: 2 }, steps }),
  );
  if ('faults' in read) throw new Error(JSON.stringify(read.faults));
  return read.job;
}

beforeEach(async () => {
  const inventory = HOSTS.map((name) => ({
    name,
    inventories: [],
    groups: [],
    tags: [],
    vars: {},
    access: {},
  }));
  const ask = { name: 'ask', approval: { question: 'Go on?', about: 'A release', within: '1h' } };
  site = await openTestServer({
    jobs: { deploy: jobOf(request('install')), release: jobOf(ask, request('install')) },
    settings: 'dryRun: false\njobs: { deploy: { armed: true }, release: { armed: true } }',
    engine: {
      clientsFor: async () =>
        clientsOver({
          cloud: new FakeCloud([], []),
          host: (name) => {
            throw new Error(`no command runs on ${name}`);
          },
          inventory: async () => inventory,
          http: async ({ url }) => ({ status: url.includes(`/${broken}/`) ? 404 : 200, body: '' }),
          armed: true,
        }),
    },
  });
  client = await ConsoleClient.signedIn(site.url, OPERATE);
});
afterEach(() => site.close());

async function run(version: string, failsOn = 'none', job = 'deploy'): Promise<string> {
  broken = failsOn;
  const { json } = await site.post(`/api/v1/jobs/${job}/runs`, { go: true, options: { version } });
  await site.engine.work(String(json.id));
  return String(json.id);
}

it('lists the same hosts on the page, in the API and in the terminal', async () => {
  await run('2.0');
  const id = await run('<3>', 'web01');

  const { hosts } = (await site.ask('/api/v1/jobs/deploy/hosts')).json as { hosts: JobHost[] };

  expect(hosts[1]).toMatchObject({
    name: 'web03',
    last: { options: { version: '2.0' }, outcome: 'succeeded' },
    lacks: { run: id, options: { version: '<3>' }, why: 'unreached' },
  });
  expect((await client.open('/jobs/deploy')).text).toMatch(
    /4, of which 3 lack a change.*web03.*version=2\.0 ?Succeeded ?version='<3>' ?The run stopped early/,
  );
  expect(renderJobHosts(hosts, { zone: 'UTC', width: 200 }).join('\n')).toMatch(
    /web03 .* version=2\.0 +Succeeded +version='<3>', because the run stopped early/,
  );
  expect((await site.ask('/api/v1/jobs/none/hosts')).status).toBe(404);
});

it('dismisses a failure apart from the hosts that were not reached, and then offers only those', async () => {
  const id = await run('3', 'web01');

  const dialog = await client.open(`/do/dismiss?run=${id}`);
  expect(dialog.text).toMatch(/dismisses web01\..*skipped web03 and web04, which this does not.*version=3/);
  await dialog.press('Dismiss this failure');

  const offer = await (await client.open('/')).follow('Run on 2 skipped hosts…');
  expect(offer.text).toContain('The job will run on web03 and web04.');
  const { path } = await offer.press('Run on skipped hosts');
  const retry = await site.engine.runs.get(decodeURIComponent(path.slice('/runs/'.length)));
  expect(retry?.options).toEqual({ version: '3', onlyHosts: ['web03', 'web04'] });
  await (await client.open(`/do/dismiss?run=${id}`)).press('Dismiss these hosts');
  expect((await client.open('/')).text).not.toContain('has skipped');
  expect((await client.open('/jobs/deploy')).text).toContain('3 lack a change');
});

it.each([
  ['resume', 'Resume this run', {}],
  ['retry', 'Retry failed hosts', { go: true }],
])('asks again before a %s overwrites a later run, which the API refuses', async (act, button, body) => {
  const id = await run('3', 'web01');
  const before = await client.open(`/do/${act}?run=${id}`);
  expect(before.text).toMatch(/web01.*Options: version=3/);
  const later = await run('5');

  expect(await site.post(`/api/v1/runs/${id}/${act}`, body)).toMatchObject({
    status: 409,
    text: expect.stringContaining(later),
  });
  const again = await before.press(button);
  expect(again.text).toContain(`New: The later run ${later} has changed web01`);
  await again.press(`${button} anyway`);
  expect(await site.engine.runs.open()).toEqual([]);
  await again.press(`${button} anyway`, { typed: 'deploy' });
  expect(await site.engine.runs.open()).toHaveLength(1);
});

it('names the hosts, the options and a later run before an approval', async () => {
  const [old, later] = [await run('3', 'none', 'release'), await run('5', 'none', 'release')];
  await site.post(`/api/v1/runs/${later}/approve`, { key: 'ask', answer: 'yes' });
  await site.engine.work(later);

  const dialog = await client.open(`/do/answer?run=${old}&key=ask&answer=yes`);

  expect(dialog.text).toMatch(/version=3.*yet to finish web01, web02, web03 and web04.*The later run/);
  await dialog.press('Answer yes anyway', { typed: 'release' });
  expect(await site.engine.control.answerTo(old, 'ask')).toMatchObject({ answer: 'yes' });
});

it('offers only the skipped hosts that no later run has changed', async () => {
  const id = await run('3', 'web01');
  await (await client.open(`/do/dismiss?run=${id}`)).press('Dismiss this failure');
  const later = { go: true, options: { version: '5', onlyHosts: ['web03'] } };
  await site.engine.work(String((await site.post('/api/v1/jobs/deploy/runs', later)).json.id));

  const offer = await (await client.open('/')).follow('Run on 1 skipped host…');
  const { path } = await offer.press('Run on skipped hosts');

  const retry = await site.engine.runs.get(decodeURIComponent(path.slice('/runs/'.length)));
  expect(retry?.options).toEqual({ version: '3', onlyHosts: ['web04'] });
});
