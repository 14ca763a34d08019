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

let folder: string;
let site: TestServer;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ns-offers-'));
  const yaml = readYamlJob('check', jobIn(folder));
  if ('faults' in yaml) throw new Error(JSON.stringify(yaml.faults));
  const sshd = await startQuickSshd();
  const hosts = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    knownHosts: [sshd.knownHosts()],
    port: sshd.port,
    addresses: { st1: `127.0.0.1:${sshd.port}` },
  });
  const sha256 = createHash('sha256').update(TEAM).digest('hex');
  const inventory = [{ name: 'st1', inventories: [], groups: [], tags: [], vars: {}, access: {} }];
  site = await openTestServer({
    jobs: { check: yaml.job },
    http: TOKENS.replace('[', `[{ name: sam, may: { operate: [check] }, sha256: "${sha256}" }, `),
    settings: 'dryRun: false\njobs: { check: { armed: true, options: { pool: a, disks: [sda, sdb] } } }',
    engine: {
      clientsFor: async () =>
        clientsOver({
          cloud: new FakeCloud([], []),
          host: (name) => hosts.host(name),
          inventory: async () => inventory,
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
