/** Recognition of servers that belong to one cluster, and when a member has to wait for its turn. */
import { describe, expect, it } from 'vitest';
import {
  clusterOf,
  whyMustWait,
} from '../../../../../src/modules/hypervisors/obstacles/servers/cluster-members.ts';
import { DEFAULT_CLASSES } from '../../../../../src/modules/hypervisors/options/drain-options.ts';
import { server } from '../../../../support/builders.ts';

const K8S = { 'nightshift:cluster': 'prod' };

describe('clusterOf', () => {
  it.each([
    ['an amphora', server('amphora-3f2a', 'hv1'), 'amphora of project alpha'],
    [
      'a Magnum master',
      server('k8s-prod-ngvi5qr4jxdj-master-0', 'hv1'),
      'magnum k8s-prod-ngvi5qr4jxdj of project alpha',
    ],
    [
      'a Magnum node',
      server('k8s-prod-ngvi5qr4jxdj-node-12', 'hv1'),
      'magnum k8s-prod-ngvi5qr4jxdj of project alpha',
    ],
    ['a node that does not belong to Magnum', server('web-node-1', 'hv1'), undefined],
    [
      'a Cluster API control plane node',
      server('prod-control-plane-x7k2p', 'hv1'),
      'cluster-api prod of project alpha',
    ],
    [
      'a server that its owner has marked as a cluster member',
      server('q1', 'hv1', { metadata: { 'nightshift:cluster': 'quorum' } }),
      'cluster quorum of project alpha',
    ],
    [
      'a Trove database',
      server('db', 'hv1', { metadata: { trove_instance_id: '5d7a' } }),
      'trove of project alpha',
    ],
    ['a server that is only named after Kubernetes', server('kube-proxy-test-1', 'hv1'), undefined],
    ['an ordinary server', server('web-1', 'hv1'), undefined],
    ['a server whose name only contains a pattern', server('my-amphora-1', 'hv1'), undefined],
  ])('identifies the cluster, if any, of %s', (_, member, cluster) => {
    expect(clusterOf(member, DEFAULT_CLASSES)).toBe(cluster);
  });

  it.each([
    ['kube-7kjbp-control-plane-vxtrz-nhjr2', 'kube-7kjbp-control-plane-vxtrz-8wq4d'],
    ['kube-7kjbp-vxtrz-nhjr2', 'kube-7kjbp-vxtrz-8wq4d'],
    ['kube-7kjbp-default-worker-infra-hnk8x-v6cp9', 'kube-7kjbp-default-worker-infra-hnk8x-3v6fd'],
    ['prod-control-plane-vxtrz-nhjr2', 'prod-control-plane-vxtrz-8wq4d'],
    ['prod-md-0-hnk8x-v6cp9', 'prod-md-0-hnk8x-3v6fd'],
  ])('puts the Cluster API nodes %s and %s into one cluster, apart from other clusters', (one, other) => {
    const foreign = one.replace('7kjbp', 'z2m9c').replace('prod', 'test');
    const [first, second, third] = [one, other, foreign].map((name) =>
      clusterOf(server(name, 'hv1'), DEFAULT_CLASSES),
    );

    expect(first).toMatch(/^cluster-api /);
    expect([second === first, third === first]).toEqual([true, false]);
  });

  it('recognises cluster members by a tag', () => {
    const classes = [{ class: 'etcd', tag: 'role-etcd*', oneAtATime: true as const }];

    expect(clusterOf(server('n1', 'hv1', { tags: ['prod', 'role-etcd-1'] }), classes)).toBe(
      'etcd of project alpha',
    );
    expect(clusterOf(server('n2', 'hv1', { tags: ['prod'] }), classes)).toBeUndefined();
    expect(clusterOf(server('n3', 'hv1'), classes)).toBeUndefined();
  });

  it('treats only * as special in a cluster pattern', () => {
    const classes = [{ class: 'db', name: 'db.*-(a|b)', oneAtATime: true as const }];

    expect(clusterOf(server('db.1-(a|b)', 'hv1'), classes)).toBe('db of project alpha');
    expect(clusterOf(server('dbx1-a', 'hv1'), classes)).toBeUndefined();
  });

  it('requires all patterns of a cluster rule to match', () => {
    const classes = [{ class: 'db', name: 'db-*', project: 'beta', oneAtATime: true as const }];

    expect(clusterOf(server('db-1', 'hv1'), classes)).toBeUndefined();
    expect(clusterOf(server('db-1', 'hv1', { projectId: 'beta' }), classes)).toBe('db of project beta');
  });
});

describe('whyNotItsTurn', () => {
  const node = (name: string, more: object = {}) => server(name, 'hv2', { metadata: K8S, ...more });

  it.each<[string, object, string | undefined]>([
    ['the other nodes are running', {}, undefined],
    ['another node is stopped', { status: 'SHUTOFF' }, 'n2 is SHUTOFF'],
    ['another node is migrating', { status: 'MIGRATING', task: 'migrating' }, 'n2 is migrating'],
    ['another node is in ERROR', { status: 'ERROR' }, 'n2 is ERROR'],
    ['the other node is in a different cluster', { metadata: {}, status: 'ERROR' }, undefined],
    ['the other node is in a different project', { projectId: 'beta', status: 'ERROR' }, undefined],
    ['another node is deleted', { status: 'SOFT_DELETED' }, undefined],
  ])('decides whether a cluster node can be migrated when %s', (_, is, why) => {
    const servers = [node('n1'), node('n2', is), server('web-1', 'hv1', { status: 'ERROR' })];

    expect(whyMustWait(servers[0]!, servers, DEFAULT_CLASSES)).toBe(
      why && `it must wait for the other members of cluster prod of project alpha: ${why}`,
    );
  });

  it.each<[string, object, boolean]>([
    ['moves', { status: 'MIGRATING', task: 'migrating' }, false],
    ['is being built', { status: 'BUILD' }, false],
    ['has been in ERROR', { status: 'ERROR' }, true],
  ])('decides whether an amphora can be migrated while another amphora %s', (_, is, itsTurn) => {
    const servers = [server('amphora-1', 'hv1'), server('amphora-2', 'hv2', is)];

    expect(whyMustWait(servers[0]!, servers, DEFAULT_CLASSES) === undefined).toBe(itsTurn);
  });
});
