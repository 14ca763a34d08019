/** A console on which every form can be opened: small jobs that stop in each state, and a row of each kind. */

import { vi } from 'vitest';
import { z } from 'zod';
import { PermanentError } from '../../../../src/common/errors.ts';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { EngineContext, Job, Json } from '../../../../src/core/engine/job.ts';
import { sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import { readYamlJob } from '../../../../src/core/yaml-jobs/yaml-job.ts';
import { MaintenanceOptions } from '../../../../src/modules/hypervisors/options/maintenance-options.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { releaseRows } from '../../../modules/ai-factory/support/release-rows.ts';
import { ALICES_ROWS } from '../../../modules/patching/support/patch-rows.ts';
import { clientsOver } from '../../../support/clients.ts';
import { eventually } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { openTestSimulator } from '../../../support/simulator.ts';
import { startQuickSshd } from '../../../support/sshd.ts';
import { jobOf, KIM } from '../../engine/support/jobs.ts';
import { OPERATE, openTestServer } from '../../http/support/server.ts';
import { ConsoleClient } from './client.ts';

export type FormSite = Awaited<ReturnType<typeof openFormSite>>;

export const KERNEL = '6.1.0-28-amd64';
export const inDays = (days: number): string => new Date(Date.now() + days * DAY_MS).toISOString();

const ASK = { question: 'Install the release?', withinMs: 3_600_000, otherwise: 'no' } as const;
const WEB_HOSTS = ['web1', 'web2'];
/** It fails on the first host, and so skips the second. */
const CHECK_WEB = `
summary: Check the web servers
targets: { from: hosts }
steps:
  - { ssh: [sh, -c, 'echo checking; exit 1'], effect: idempotent }
`;

function hang(ctx: EngineContext<unknown>, key: string, more: { readonly protected?: true }): Promise<void> {
  const stop = async () => ({ kind: 'stopped', text: `${key} was stopped` }) as const;
  const command = { host: 'db1', text: key, stop, ...more };
  return ctx.step(key, { effect: 'once', command }, () => new Promise<void>(() => {}));
}

const JOBS: Record<string, Job> = {
  'reboot-hypervisors': {
    summary: 'Runs two commands that never end',
    options: z.strictObject({
      goBack: z.json().optional(),
      hosts: z.string().optional(),
      outsideWindow: z.boolean().optional(),
    }),
    async run(ctx) {
      if (ctx.acting)
        await Promise.allSettled([hang(ctx, 'dump', {}), hang(ctx, 'migrate', { protected: true })]);
    },
  },
  'drain-hypervisor': { summary: 'Drains', options: MaintenanceOptions, run: async () => {} },
  'return-orphan': { summary: 'Returns', options: z.object({ hypervisor: z.string() }), run: async () => {} },
  asks: jobOf((ctx) => ctx.approval('count', { ...ASK, value: { type: 'integer', max: 5000 } })),
  fails: jobOf((ctx) =>
    ctx.step('ask Nova', { effect: 'read' }, () => Promise.reject(new PermanentError('Nova is down'))),
  ),
  unsure: jobOf((ctx) =>
    ctx.step('ping', { effect: 'once', timeoutMs: 1 }, () => new Promise<number>(() => {})),
  ),
  plans: {
    summary: 'Has an option of each kind',
    options: z.strictObject({
      count: z.int().default(5),
      hosts: z.array(z.string()).default([]),
      zone: z.enum(['east', 'west']).default('east'),
      quick: z.boolean().default(false),
      limits: z.object({ moves: z.int() }).optional(),
    }),
    run: async (ctx) => ctx.report({ headline: '10 servers move' }),
  },
};

export async function openFormSite() {
  await using cleanup = new AsyncDisposableStack();
  const cloud = await openTestSimulator({ hypervisors: 3, servers: 0 });
  cleanup.defer(() => cloud.close());
  const { world, env } = cloud.simulator;
  const hosts = [world.hypervisor('hv03').host];
  const rack = { number: 99, uuid: 'rack-7', name: 'rack7', zone: null, hosts, createdAt: world.now };
  Object.assign(world.state, { aggregates: [...world.state.aggregates, rack] });
  const sshd = await startQuickSshd();
  cleanup.defer(() => sshd.stop());
  const ssh = sshHosts({
    user: sshd.user,
    key: sshd.userKey,
    knownHosts: [sshd.knownHosts()],
    port: sshd.port,
    addresses: Object.fromEntries(WEB_HOSTS.map((name) => [name, `127.0.0.1:${sshd.port}`])),
  });
  cleanup.defer(() => ssh.close());
  const yaml = readYamlJob('check-web', CHECK_WEB);
  if ('faults' in yaml) throw new Error(JSON.stringify(yaml.faults));
  const cron = '0 0 29 2 *';
  const inventory = WEB_HOSTS.map((name) => ({
    name,
    inventories: [],
    groups: [],
    tags: [],
    vars: {},
    access: {},
  }));
  const server = await openTestServer({
    jobs: { ...JOBS, 'check-web': yaml.job },
    settings: `
dryRun: false
timezone: UTC
patchWithin: 14d
feeds: { list: { drop: { file: patches.ndjson } } }
operators: { mail: [ops@example.org] }
jobs: { plans: { armed: true, schedule: "${cron}" }, asks: { armed: true }, check-web: { armed: true } }`,
    engine: {
      schedules: [
        { job: 'plans', cron, zone: 'UTC', overlap: 'skip', catchUp: 'none', options: {}, acting: false },
      ],
      clientsFor: async () =>
        clientsOver({
          cloud: new FakeCloud([], []),
          host: (name) => ssh.host(name),
          inventory: async () => inventory,
          armed: true,
        }),
    },
    limits: { pollMs: 10 },
  });
  cleanup.defer(() => server.close());
  const { engine } = server;
  await engine.start();

  const put = (table: string | { readonly name: string }, key: string, value: Json) =>
    engine.control.setRow({ table: typeof table === 'string' ? table : table.name, key, value }, KIM);
  for (const [table, rows] of Object.entries({ ...ALICES_ROWS, ...(await releaseRows()) }))
    for (const [key, value] of Object.entries(rows)) await put(table, key, value as Json);
  const at = inDays(-1);
  const answer = {
    at,
    need: 'yes',
    why: 'a new kernel',
    bootId: 'b',
    running: '6.1.0-18-amd64',
    next: KERNEL,
  };
  await put(LAST_SEEN, 'hv01', { at, up: true, aggregates: [], servers: 1, answer });
  const kim = await ConsoleClient.signedIn(server.url, OPERATE);
  const opened = cleanup.move();

  return {
    ...server,
    kim,
    put,
    /** Makes the simulator the cloud of the configuration, for one test. */
    useCloud(): void {
      for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    },
    /** Starts a run as lee, and waits for this state. */
    async run(job: string, state: string, acting = true): Promise<string> {
      const id = await engine.create({ job, options: {}, trigger: { kind: 'cli', by: 'lee' }, acting });
      await eventually(`${id} to be ${state}`, async () => (await engine.runs.state(id)) === state, 20_000);
      return id;
    },
    close: () => opened.disposeAsync(),
  };
}
