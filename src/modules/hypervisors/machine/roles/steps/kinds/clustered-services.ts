/** Databases, message queues and Kubernetes control planes, checked as the site describes them for roll-services. */

import { z } from 'zod';
import { mayBeSameHost } from '../../../../../../common/names.ts';
import { reasonsByName } from '../../../../../../common/text/reasons-by-name.ts';
import type { Clients } from '../../../../../../core/context.ts';
import { ROLL_SERVICES_JOB } from '../../../../names/jobs.ts';
import type { RoleName } from '../../../../names/roles.ts';
import type { ServiceProcess } from '../../../../names/service-processes.ts';
import type { KindName } from '../../clusters/cluster-kinds.ts';
import { type ClusteredService, ClusterSchema } from '../../clusters/cluster-schema.ts';
import { type Cluster, whyClustersNeed } from '../../clusters/quorum.ts';
import { askMember } from '../../clusters/steps/ask-member.ts';
import { type HostRole, labelHosts, type RoleContext } from '../host-role.ts';

interface ServiceKind {
  readonly role: RoleName;
  readonly label: string;
  readonly processes: readonly ServiceProcess[];
  readonly kind: KindName;
  /** Recognises a cluster that is described without a `kind`. */
  readonly unit: RegExp;
}

const RollOptions = z.object({ clusters: z.record(z.string(), ClusterSchema).default({}) });

export const database = clusteredRole({
  role: 'database',
  label: 'a database',
  processes: ['mariadbd', 'mysqld'],
  kind: 'galera',
  unit: /mariadb|mysql/,
});

export const messageQueue = clusteredRole({
  role: 'message-queue',
  label: 'a message queue',
  processes: ['beam.smp'],
  kind: 'rabbitmq',
  unit: /rabbitmq/,
});

export const kubernetes = clusteredRole({
  role: 'kubernetes',
  label: 'etcd or a Kubernetes control plane',
  processes: ['etcd', 'kube-apiserver'],
  kind: 'etcd',
  unit: /etcd|kube/,
});

function clusteredRole(service: ServiceKind): HostRole {
  const { role, label, processes } = service;
  return {
    title: `The cluster of ${label}`,
    processes,

    isServedBy: (cluster) => isOfKind(cluster, service),

    async detect(ctx, hosts) {
      const members = readClusters(ctx, service).flatMap(([, cluster]) => cluster.members);
      return labelHosts(hosts, ({ name, services }) => {
        const isMember = members.some((member) => mayBeSameHost(member, name));
        return isMember || processes.some((process) => services.includes(process)) ? label : undefined;
      });
    },

    async whyNot(call) {
      const clusters = await inspectClusters(call, service);
      if (clusters.length === 0) {
        const advice = `Describe its cluster in the option clusters of roll-services, or add ${role} to hostRoles.handledBySite`;
        return { why: `the host runs ${label}. ${advice}`, isUnconfigured: true };
      }
      const why = whyClustersNeed(clusters, call.name);
      return why === undefined ? undefined : { why: `the cluster ${why}` };
    },

    async whyNotRecovered(call) {
      const clusters = await inspectClusters(call, service);
      if (clusters.length === 0) return `the option clusters of roll-services no longer lists ${call.name}`;
      const faults = clusters.flatMap(({ name, members }) =>
        members.flatMap((member) =>
          member.name === call.name && member.whyUnhealthy ? [{ name, why: member.whyUnhealthy }] : [],
        ),
      );
      return faults.length === 0
        ? undefined
        : reasonsByName((names) => `${call.name} is not a healthy member of ${names}`, faults);
    },
  };
}

function readClusters({ optionsOf }: Clients, service: ServiceKind): [string, ClusteredService][] {
  // Options that are not valid describe no cluster; check-config reports them.
  const { clusters = {} } = RollOptions.safeParse(optionsOf?.(ROLL_SERVICES_JOB) ?? {}).data ?? {};
  return Object.entries(clusters).filter(([, cluster]) => isOfKind(cluster, service));
}

function isOfKind(cluster: ClusteredService, { kind, unit }: ServiceKind): boolean {
  return cluster.kind === undefined ? cluster.units.some((name) => unit.test(name)) : cluster.kind === kind;
}

/** The host's clusters of this kind. The host appears in them under its name as a hypervisor. */
function inspectClusters(
  { ctx, scope: { signal }, name, othersDown }: RoleContext,
  kind: ServiceKind,
): Promise<Cluster[]> {
  const inspectMember = async (service: ClusteredService, member: string) => {
    if (othersDown.some((host) => mayBeSameHost(member, host.name)))
      return { name: member, whyUnhealthy: 'Nightshift is taking this member down' };
    const state = await askMember(ctx, member, { service, signal });
    return { ...state, name: mayBeSameHost(member, name) ? name : member };
  };
  const clustersOfHost = readClusters(ctx, kind).filter(([, { members }]) =>
    members.some((member) => mayBeSameHost(member, name)),
  );
  return Promise.all(
    clustersOfHost.map(async ([cluster, service]) => ({
      name: cluster,
      keep: service.keep,
      members: await Promise.all(service.members.map((member) => inspectMember(service, member))),
    })),
  );
}
