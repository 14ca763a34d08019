/** A Ceph host goes down only if the cluster can spare every daemon on it, whatever name Ceph has for the host. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { TakenDownHost } from '../../../../../src/modules/hypervisors/machine/roles/steps/host-role.ts';
import { ceph as role } from '../../../../../src/modules/hypervisors/machine/roles/steps/kinds/ceph.ts';
import { ConvergedSite } from '../../../../support/converged-site.ts';
import type { FakeCeph } from '../../../../support/fake-ceph.ts';
import { callOn, inMaintenance, rebooting } from '../../support/role-call.ts';

const BEFORE = { osds: [0], monitors: [], unflagged: ['hv1'], peers: [] };

let site: ConvergedSite;
let ceph: FakeCeph;
beforeEach(() => {
  site = new ConvergedSite();
  ceph = site.addCeph();
});

async function mayGoDown(...away: TakenDownHost[]): Promise<boolean> {
  return (await role.whyNot(callOn(site, away))) === undefined;
}

async function hasRecovered(...away: TakenDownHost[]): Promise<boolean> {
  return (await role.whyNotRecovered?.(callOn(site, away), BEFORE)) === undefined;
}

/** Answers the commands that contain this word differently. */
function replaceAnswer(word: string, answer: { exit: number; stdout: string }): void {
  site.machines.set('ceph1', {
    run: async (argv) => (argv.includes(word) ? { ...answer, stderr: '' } : ceph.run(argv)),
  });
}

describe.each([
  ['under the names of the hypervisors', { hv1: ['a'], hv2: ['b'], hv3: ['c'] }],
  ['in containers', { 'juju-0-lxd-1': ['a'], 'juju-1-lxd-1': ['b'], 'juju-2-lxd-1': ['c'] }],
])('three monitors %s', (_, monitors) => {
  beforeEach(() => {
    ceph.monitors = monitors;
    ceph.spare = 2;
    for (const host of site.cloud.hosts.values()) host.services.push('ceph-mon');
  });

  it('let one host go down, but not two', async () => {
    expect([await mayGoDown(), await mayGoDown(rebooting('hv2'))]).toEqual([true, false]);
  });

  it('let no host go down, and have not recovered, while one is out of the quorum', async () => {
    expect(await hasRecovered()).toBe(true);

    ceph.outOfQuorum.add('c');

    expect([await mayGoDown(), await hasRecovered()]).toEqual([false, false]);
  });

  it('keep a host up that runs two of them', async () => {
    site.cloud.hosts.get('hv1')!.services.push('ceph-mon');

    expect(await mayGoDown()).toBe(false);
  });
});

it.each([
  [['ceph-osd'], true],
  [['ceph-mon'], true],
  [['etcd'], false],
] as const)('gives a host that runs %j the role: %s', async (services, hasRole) => {
  expect((await role.detect(callOn(site).ctx, [{ name: 'hv1', services }])).has('hv1')).toBe(hasRole);
});

it('keeps a host up whose OSDs Ceph lists under another name', async () => {
  ceph.monitors = { hv1: ['a'], hv2: ['b'], hv3: ['c'] };
  const run: FakeCeph['run'] = async (argv) => {
    const answer = await ceph.run(argv);
    return {
      ...answer,
      stdout: answer.stdout.replace('"hv1":[0]', '"pod":[0]').replace('"name":"hv1"', '"name":"pod"'),
    };
  };
  site.machines.set('ceph1', { run });

  expect((await role.whyNot(callOn(site)))?.why).toContain('OSDs');
});

it('gives no answer for a host whose processes cannot be listed', async () => {
  site.machines.set('hv1', { run: async () => ({ exit: 2, stdout: '', stderr: 'cannot fork' }) });

  await expect(role.whyNot(callOn(site))).rejects.toThrow('cannot fork');
});

it('keeps a host up that the Ceph cluster does not know', async () => {
  expect(await role.whyNot({ ...callOn(site), name: 'hv9' })).toEqual({
    why: expect.stringContaining('has no host named hv9'),
  });
});

it('asks about the OSDs of all hosts that would be down together', async () => {
  expect([await mayGoDown(), await mayGoDown(inMaintenance('hv2'))]).toEqual([true, false]);
});

it('waits for the recovery of a host that is rebooting, but not of one that is in maintenance', async () => {
  ceph.broken.add('hv2');

  expect([await hasRecovered(rebooting('hv2')), await hasRecovered(inMaintenance('hv2'))]).toEqual([
    false,
    true,
  ]);
});

it('has not recovered while its own OSD is down, even if Ceph has marked it out', async () => {
  const nodes = [
    { id: -2, name: 'hv1', type: 'host', children: [0] },
    { id: 0, name: 'osd.0', type: 'osd', status: 'down', reweight: 0 },
  ];
  replaceAnswer('tree', { exit: 0, stdout: JSON.stringify({ nodes }) });

  expect(await hasRecovered()).toBe(false);
});

it.each([
  ['is not the expected JSON', () => ({ exit: 0, stdout: '{}' })],
  ['comes with a failure', (stdout: string) => ({ exit: 1, stdout })],
])('gives no answer if the status %s', async (_, change) => {
  replaceAnswer('status', change((await ceph.run(['ceph', 'status'])).stdout));

  await expect(role.whyNot(callOn(site))).rejects.toThrow('ceph status');
});

it('fails to prepare the host if noout cannot be set', async () => {
  replaceAnswer('set-group', { exit: 13, stdout: 'access denied' });

  await expect(role.preparation?.apply(callOn(site), BEFORE)).rejects.toThrow('access denied');
});
