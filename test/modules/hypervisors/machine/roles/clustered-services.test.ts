/** A host with a member of a database cluster goes down only while all other members are up and healthy. */
import { beforeEach, expect, it } from 'vitest';
import type { TakenDownHost } from '../../../../../src/modules/hypervisors/machine/roles/steps/host-role.ts';
import {
  database,
  messageQueue,
} from '../../../../../src/modules/hypervisors/machine/roles/steps/kinds/clustered-services.ts';
import { ConvergedSite, HOSTS } from '../../../../support/converged-site.ts';
import { callOn, inMaintenance, rebooting } from '../../support/role-call.ts';

const CLUSTER = { units: ['mariadb'], check: 'mariadb-admin ping', members: HOSTS };

let site: ConvergedSite;
beforeEach(() => {
  site = new ConvergedSite();
  site.clusters = { db: CLUSTER };
  for (const name of HOSTS) answer(name, {});
});

function answer(name: string, { as = name, exit = 0 }): void {
  const stdout = `names=${as}\ncheck=${exit}\nunit=mariadb active 1\ntold=\n`;
  site.machines.set(name, { run: async () => ({ exit: 0, stdout, stderr: '' }) });
}

function disconnect(name: string): void {
  site.machines.set(name, { run: () => Promise.reject(new Error('connection refused')) });
}

async function mayGoDown(...away: TakenDownHost[]): Promise<boolean> {
  return (await database.whyNot(callOn(site, away))) === undefined;
}

it('lets a member go down while a host outside the cluster is down', async () => {
  expect(await mayGoDown(rebooting('hv4'))).toBe(true);
});

it.each([rebooting('hv2'), inMaintenance('hv2'), rebooting('hv2.example.org')])(
  'does not count on a member that still answers, but is about to go down: %j',
  async (away) => {
    expect(await mayGoDown(away)).toBe(false);
  },
);

it.each([
  ['another member is unhealthy', () => answer('hv3', { exit: 1 })],
  ['another member cannot be reached', () => disconnect('hv3')],
  ['the member itself cannot be reached', () => disconnect('hv1')],
  ['another machine answers for a member', () => answer('hv3', { as: 'hv2' })],
  [
    'the cluster has only two members',
    () => (site.clusters = { db: { ...CLUSTER, members: ['hv1', 'hv2'] } }),
  ],
  ['all members must stay up', () => (site.clusters = { db: { ...CLUSTER, keep: 3 } })],
  ['its cluster is not described', () => (site.clusters = { db: { ...CLUSTER, members: ['hv2', 'hv3'] } })],
  [
    'only a cluster of another kind is described',
    () => (site.clusters = { mq: { ...CLUSTER, units: ['rabbitmq'] } }),
  ],
])('keeps a member up if %s', async (_, change) => {
  change();

  expect(await mayGoDown()).toBe(false);
});

it('checks a member that the cluster lists under its full name', async () => {
  site.clusters = { db: { ...CLUSTER, members: ['hv1.example.org', 'hv2', 'hv3'] } };
  answer('hv1.example.org', {});
  expect(await mayGoDown()).toBe(true);

  answer('hv3', { exit: 1 });
  expect(await mayGoDown()).toBe(false);
});

it('gives the role to a member whose process is not running', async () => {
  const hosts = ['hv1', 'hv4'].map((name) => ({ name, services: [] }));
  const { ctx } = callOn(site);

  expect([...(await database.detect(ctx, hosts)).keys()]).toEqual(['hv1']);
  expect((await messageQueue.detect(ctx, hosts)).size).toBe(0);
});

it.each([
  ['it is healthy', () => {}, true],
  ['it is unhealthy', () => answer('hv1', { exit: 1 }), false],
  ['its cluster is no longer described', () => (site.clusters = {}), false],
])('decides whether a member has recovered if %s', async (_, change, hasRecovered) => {
  change();

  expect((await database.whyNotRecovered?.(callOn(site), null)) === undefined).toBe(hasRecovered);
});
