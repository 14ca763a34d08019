/** A real daemon in a process of its own, with the built-in jobs, a simulated cloud and an OpenID Connect provider. */

import { createHash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { simpleParser } from 'mailparser';
import { stringify } from 'yaml';
import type { RunRecord, RunState } from '../../../../src/core/engine/runs/runs.ts';
import { openSimulator, type Simulator } from '../../../../src/simulation/cloud/simulator.ts';
import { accessFiles } from '../../../../src/simulation/demo/site.ts';
import { eventually } from '../../../support/engine.ts';
import { openSite, type Running, type Site } from '../../../support/nightshift.ts';
import { patchList } from '../../../support/patch-list.ts';
import { freePort } from '../../../support/ports.ts';
import { fastClock } from '../../../support/simulator.ts';
import { CLIENT_SECRET, openProvider } from './provider.ts';

export interface ConsoleSite extends Pick<Site, 'redis' | 'close'> {
  readonly url: string;
  readonly simulator: Simulator;
  api<T>(method: string, path: string, body?: object): Promise<T>;
  /** Starts a job for real, and waits until its run is in this state. */
  run(job: string, state: RunState, options?: object): Promise<string>;
  reaches(id: string, state: RunState): Promise<RunRecord>;
  /** The link to a run in the first mail that has one. */
  linkInMail(id: string): Promise<string>;
  killDaemon(): Promise<void>;
  startDaemon(): Promise<void>;
}

export const tokenOf = (name: string): string => `token-of-${name}`;

export async function openConsoleSite(size: { hypervisors: number; servers: number }): Promise<ConsoleSite> {
  const url = `http://127.0.0.1:${await freePort()}`;
  const site = await openSite({ env: { CLIENT_SECRET } });
  const simulator = await openSimulator({ seed: 7, clock: fastClock(300), ...size });
  const provider = await openProvider(url);
  writeSettings(site, simulator, { url, issuer: provider.issuer });
  let daemon: Running;

  const self: ConsoleSite = {
    url,
    simulator,
    redis: site.redis,
    async api<T>(method: string, path: string, body?: object) {
      const headers = {
        authorization: `Bearer ${tokenOf('deploy')}`,
        ...(body && { 'content-type': 'application/json' }),
      };
      const response = await fetch(`${url}/api/v1${path}`, {
        method,
        headers,
        ...(body && { body: JSON.stringify(body) }),
      });
      if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
      return (await response.json()) as T;
    },
    async run(job, state, options = {}) {
      const { id } = await self.api<RunRecord>('POST', `/jobs/${job}/runs`, { go: true, options });
      return (await self.reaches(id, state)).id;
    },
    async reaches(id, state) {
      await eventually(
        `${id} to be ${state}`,
        async () => (await site.redis.hget(`{nightshift}:run:${id}`, 'state')) === state,
        200_000,
      );
      return self.api('GET', `/runs/${id}`);
    },
    async linkInMail(id) {
      const mail = await eventually(`a mail about ${id}`, async () =>
        globSync(join(site.dir, 'mail/*.eml'))
          .map((file) => readFileSync(file, 'utf8'))
          .find((text) => text.includes(id)),
      );
      const { text = '' } = await simpleParser(mail);
      return /http:\S+/.exec(text)?.[0] ?? Promise.reject(new Error(`no link in:\n${text}`));
    },
    async killDaemon() {
      daemon.child.kill('SIGKILL');
      await daemon.ended;
    },
    async startDaemon() {
      daemon = site.start('daemon');
      await daemon.says('nightshift is ready');
    },
    async close() {
      provider.close();
      await site.close();
      await simulator.close();
    },
  };
  await self.startDaemon().catch(async (error: unknown) => {
    await self.close();
    throw error;
  });
  return self;
}

/** A site on the simulated cloud, with several users, and with schedules that are not due during a test. */
function writeSettings(
  site: Site,
  simulator: Simulator,
  { url, issuer }: { url: string; issuer: string },
): void {
  const { user, addresses } = simulator.ssh;
  const patches = patchList(Object.keys(simulator.world.state.servers), new Date());
  const files = { ...accessFiles(simulator), 'patches.ndjson': patches };
  const hour = (ahead: number): string =>
    new Date(Date.now() + ahead * 3_600_000).toISOString().slice(11, 13);
  const settings = {
    dryRun: false,
    timezone: 'UTC',
    stateDir: 'state',
    jobsDir: join(import.meta.dirname, 'jobs'),
    operators: { mail: ['cloud-ops@example.org'] },
    mail: { folder: 'mail', from: 'Nightshift <nightshift@demo.example>' },
    clouds: { main: { cloud: 'demo', file: 'clouds.yaml' } },
    ssh: { user, key: 'file:ssh-key', knownHosts: 'known-hosts', addresses },
    feeds: { list: { drop: { file: 'patches.ndjson', listsClean: true } } },
    engine: { reconcileMs: 300 },
    windows: { nightly: { open: `${hour(-1)}:00`, startBy: `${hour(4)}:00`, backBy: `${hour(5)}:00` } },
    http: {
      listen: new URL(url).host,
      publicUrl: url,
      tokens: ['kim', 'lee', 'deploy'].map((name) => ({
        name,
        may: 'operate',
        sha256: createHash('sha256').update(tokenOf(name)).digest('hex'),
      })),
      oidc: {
        issuer,
        clientId: 'nightshift',
        clientSecret: 'env:CLIENT_SECRET',
        groups: { 'cloud-ops': 'operate', network: { operate: ['restart-switch'] } },
      },
    },
    jobs: {
      'restart-switch': { armed: true },
      'patch-compliance': { armed: true, schedule: `0 ${hour(9)} * * *`, options: { feed: 'list' } },
      'reboot-hypervisors': {
        armed: true,
        schedule: `30 ${hour(20)} * * *`,
        window: 'nightly',
        options: { pollMs: 50 },
      },
    },
  };
  for (const [name, text] of Object.entries(files)) site.write(name, text);
  site.write('nightshift.yaml', stringify(settings));
}
