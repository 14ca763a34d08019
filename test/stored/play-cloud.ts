/** Two days of an installation, until the moment at which it is stored: in the middle of a drain. */

import { timestampForId } from '../../src/common/run-names.ts';
import type { Clients } from '../../src/context.ts';
import type { Json } from '../../src/core/engine/job.ts';
import type { Registry } from '../../src/core/engine/registry.ts';
import type { NewRun } from '../../src/core/engine/runs/create-run.ts';
import { claim } from '../../src/modules/hypervisors/actions/claims.ts';
import { exempt } from '../../src/modules/patching/actions/exemptions.ts';
import { eventually, type TestBed } from '../support/engine.ts';
import { type CloudSite, PATCHES } from './cloud-site.ts';
import type { Installation } from './installation.ts';
import { openMortalEngine, type Unfinished } from './mortal-engine.ts';

const OWNERS = { ask: true, noticeHours: 1, gatherMinutes: 0 };

/** Asked for with a key, so that it is begun once. */
export const TONIGHT = {
  by: 'kim',
  key: 'tonight',
  asks: { job: 'reboot-hypervisors', options: { hosts: ['hv02', 'hv03', 'hv06'] } },
};

/** The daemon is killed while these are on their way. */
export const UNFINISHED: readonly Unfinished[] = [
  { run: 'patch-compliance~20261124T223000Z', step: 'report' },
  { run: 'read-bounces~20261124T223000Z', step: 'read bounces 1' },
  { run: 'audit-cloud~20261124T223000Z', step: 'look' },
  { run: 'shadow-report~20261124T223000Z', step: 'comparison' },
];

/** A command that must not be repeated, and whose end nobody saw. */
export async function loseKeys(testBed: TestBed, site: CloudSite, jobs: Registry<Clients>): Promise<void> {
  const { engine, die } = await openMortalEngine(testBed, site, { jobs });
  site.silent = 'rotate-keys';
  const id = await engine.create({
    job: 'rotate-keys',
    id: 'rotate-keys~20261123T120000Z',
    options: {},
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  void engine.work(id);
  await eventually('the command', async () => site.acts.length > 0);
  die();
  site.silent = undefined;
}

export async function playCloud({ engine, play }: Installation, site: CloudSite): Promise<void> {
  const until = (day: number, hours: number, minutes = 0, seconds = 0) =>
    play({ upTo: Date.UTC(2026, 10, day, hours, minutes, seconds) });
  const now = () => new Date(site.world.now);
  const begin = (job: string, options: Json = {}, { acting = true, ...more }: Partial<NewRun> = {}) =>
    engine.create({
      job,
      id: `${job}~${timestampForId(now())}`,
      options,
      trigger: { kind: 'cli', by: 'kim' },
      acting,
      ...more,
    });

  // Monday: a campaign that only looks, and one that waits for the owner of two servers with a GPU.
  await begin('restart-agents');
  await until(23, 22);
  await begin('reboot-hypervisors', {}, { acting: false, trigger: { kind: 'cron' } });
  await until(23, 22, 5);
  await begin('reboot-hypervisors', {
    hosts: ['hv12'],
    owners: OWNERS,
    allow: { stop: true },
    waitPollSeconds: 3600,
  });

  const friday = new Date(Date.UTC(2026, 10, 27, 12));
  const exemption = { until: friday, reason: 'not reachable from outside', by: 'kim' };
  await exempt(engine.control, { subject: { cve: 'CVE-2026-1003' }, ...exemption }, now());

  // Tuesday: owners are told at nine, and one of them cannot be reached.
  await until(24, 9, 30);
  await engine.sendMails();
  await until(24, 12);
  await claim(engine.control, { hypervisor: 'hv03', by: 'kim', reason: 'disk swap', until: friday }, now());

  // Tuesday night: the relay is away, so the mails stay in the outbox.
  await until(24, 22);
  site.isRelayAway = true;
  await begin('defragment-hypervisors', { wanted: 'max', approval: { hours: 12 }, iterations: 20 });
  await until(24, 22, 5);
  await begin('defragment-hypervisors', { wanted: 2, iterations: 20 });
  await until(24, 22, 30);
  await begin('reboot-hypervisors', TONIGHT.asks.options, { request: TONIGHT });
  // Until the first hypervisor is back, and a server is on its way off the second.
  const { state } = site.world;
  while (!state.migrations.some(({ from, status }) => from === 'hv06' && status === 'running'))
    await play({ upTo: site.world.now + 1000 });
}

/** What a person and the clock begin in the last seconds. */
export async function beginLast({ engine }: Pick<Installation, 'engine'>, site: CloudSite): Promise<void> {
  Object.assign(site.findings, { 'notebook-15': ['CVE-2026-2001'], 'db-9': ['CVE-2026-2001'] });
  site.bounces = 2;
  for (const { run } of UNFINISHED)
    await engine.create({
      job: run.split('~')[0]!,
      id: run,
      options: run.startsWith('patch') ? PATCHES : {},
      trigger: { kind: 'cli', by: 'kim' },
      acting: true,
    });
}
