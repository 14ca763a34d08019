/** The console offers no field, retry or resume that it would then refuse. */

import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isOver } from '../../../src/core/engine/runs/runs.ts';
import { sshHosts } from '../../../src/core/hosts/ssh/ssh.ts';
import { readYamlJob } from '../../../src/core/yaml-jobs/yaml-job.ts';
import { clientsOver } from '../../support/clients.ts';
import { eventually } from '../../support/engine.ts';
import { FakeCloud } from '../../support/fake-cloud.ts';
import { startQuickSshd } from '../../support/sshd.ts';
import { OPERATE, openTestServer, type TestServer, TOKENS } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';

const TEAM = 'a-token-for-one-team';
/** It fails until the folder has a file with the name of the pool. */
const jobIn = (folder: string): string => `
summary: Check a pool
options:
  pool: { type: string, required: true }
  disks: { type: list, values: [sda, sdb], default: [sda] }
targets: { from: hosts }
steps:
  - { ssh: [test, -e, "${folder}/{{ options.pool }}"], effect: idempotent }
`;

const rollIn = (folder: string): string => `
summary: Roll out
options:
  flags: { type: list, default: [a, b c] }
  note: { type: string, default: none }
targets: { from: hosts }
steps:
  - { ssh: [sh, -c, 'test -e "$0"', "${folder}/rolls", "{{ options.flags }}"], effect: idempotent }
`;

let folder: string;
let site: TestServer;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ns-offers-'));
  const read = (name: string, text: string) => {
    const yaml = readYamlJob(name, text);
    if ('faults' in yaml) throw new Error(JSON.stringify(yaml.faults));
    return yaml.job;
  };
  const names = ['st1', 'st2', 'st3'];
  const sshd = await startQuickSshd();
  const hosts = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    knownHosts: [sshd.knownHosts()],
    port: sshd.port,
    addresses: Object.fromEntries(names.map((name) => [name, `127.0.0.1:${sshd.port}`])),
  });
  const sha256 = createHash('sha256').update(TEAM).digest('hex');
  const inventory = names.map((name) => ({
    name,
    inventories: [],
    groups: [],
    tags: [],
    vars: {},
    access: {},
  }));
  site = await openTestServer({
    jobs: { check: read('check', jobIn(folder)), roll: read('roll', rollIn(folder)) },
    http: TOKENS.replace('[', `[{ name: sam, may: { operate: [check] }, sha256: "${sha256}" }, `),
    settings:
      'dryRun: false\njobs: { roll: { armed: true }, check: { armed: true, options: { pool: a, disks: [sda, sdb] } } }',
    engine: {
      clientsFor: async ({ job }) =>
        clientsOver({
          cloud: new FakeCloud([], []),
          host: (name) => hosts.host(name),
          inventory: async () => (job === 'roll' ? inventory : inventory.slice(0, 1)),
          armed: true,
        }),
    },
  });
  await site.engine.start();
  return () => {
    hosts.close();
    sshd.stop();
    rmSync(folder, { recursive: true });
  };
});
afterAll(() => site.close());

async function runToEnd(path: string, body: object = {}): Promise<string> {
  const { json, text } = await site.post(`/api/v1/${path}`, { go: true, ...body });
  const { id } = json;
  if (typeof id !== 'string') throw new Error(text);
  await eventually(`${id} to end`, async () => isOver((await site.engine.runs.state(id))!));
  return id;
}

const open = async (token: string, path: string) =>
  (await ConsoleClient.signedIn(site.url, token)).open(path);

it('the list of runs offers to resume a run only until a retry has repaired its hosts', async () => {
  const id = await runToEnd('jobs/check/runs', { options: { pool: 'repaired' } });
  const resume = `/do/resume?${new URLSearchParams({ run: id }).toString()}`;
  expect((await open(OPERATE, '/runs')).html).toContain(resume);

  writeFileSync(join(folder, 'repaired'), '');
  await runToEnd(`runs/${id}/retry`);

  expect((await open(OPERATE, '/runs')).html).not.toContain(resume);
});

it('hosts that a run has skipped need attention after its retry, until the job has run there', async () => {
  const id = await runToEnd('jobs/roll/runs');
  expect((await open(OPERATE, `/runs/${id}`)).text).toMatch(
    /Retry failed hosts starts a new run.*Resume continues.*Run again lets.*Roll failed on st1.*skipped st2 and st3/,
  );
  writeFileSync(join(folder, 'rolls'), '');
  await runToEnd(`runs/${id}/retry`);

  const start = await open(OPERATE, '/');

  expect(start.text).toContain('Roll has skipped st2 and st3');
  expect((await site.ask('/api/v1/status')).text).toContain(`job retry ${id} --held --go`);
  const { path } = await (await start.follow('Run on 2 skipped hosts…')).press('Run on skipped hosts');
  const last = decodeURIComponent(path.slice('/runs/'.length));
  await eventually('its end', async () => (await site.engine.runs.state(last)) === 'succeeded');
  expect((await site.engine.runs.get(last))?.options).toMatchObject({ onlyHosts: ['st2', 'st3'] });
  expect((await open(OPERATE, '/')).text).not.toContain('Roll has skipped');
});

it('previews each item of a list as an argument, and lets a text with a default be emptied', async () => {
  const { path } = await (await open(OPERATE, '/jobs/roll')).press('Preview', { 'options.note': '""' });
  const id = new URL(path, site.url).searchParams.get('preview')!;
  await eventually('the preview', async () => (await site.engine.runs.state(id)) === 'succeeded');

  const preview = await open(OPERATE, path);

  expect(preview.text).toContain("/rolls a 'b c'");
  expect((await site.engine.runs.get(id))?.options).toEqual({ note: '' });
  expect((await preview.press('Start…')).text).toContain("Options: note=''");
});

it('the form of a job has no field for a value that the scope fixes', async () => {
  const { html } = await open(TEAM, '/jobs/check');

  expect(html).not.toContain('name="options.pool"');
  expect(html).toContain('name="options.disks"');
  expect((await open(OPERATE, '/jobs/check')).html).toContain('name="options.pool"');
});

it('a retry beyond the scope is refused before its confirmation', async () => {
  const within = await runToEnd('jobs/check/runs');
  const beyond = await runToEnd('jobs/check/runs', { options: { pool: 'b' } });

  expect((await open(TEAM, `/do/retry?run=${within}`)).text).toContain('The job will run again on st1');
  expect(await open(TEAM, `/do/retry?run=${beyond}`)).toMatchObject({
    status: 403,
    text: expect.stringContaining('beyond the configured scope'),
  });
});
