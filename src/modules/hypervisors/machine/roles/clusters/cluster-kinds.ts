/** Health probes for known kinds of clusters: whether a member is healthy, may be taken down, and is the leader. */
import { z } from 'zod';
import { type ClusterMember, quorumOf } from './quorum.ts';

export type MemberHealth = Omit<ClusterMember, 'name'>;

interface ClusterKind {
  /** Shell command that runs the client of the service, unless the site configures another one. */
  readonly client: string;
  /** Shell script that calls the function `client`; changes nothing. */
  readonly probe: string;
  /** Parses the output of a successful probe, in a cluster with this number of members. */
  readonly read: (output: string, memberCount: number) => MemberHealth;
  /** Only the member itself knows whether it is needed, so it stays up while it runs without answering. */
  readonly mustAgree?: true;
}

const GALERA: ClusterKind = {
  client: '$(command -v mariadb || echo mysql)',
  probe: `client -NB -e "SHOW GLOBAL STATUS WHERE Variable_name IN
    ('wsrep_cluster_status', 'wsrep_cluster_size', 'wsrep_local_state_comment', 'wsrep_ready')"`,
  read(output, memberCount) {
    const status = new Map(output.split('\n').map((line) => line.split('\t') as [string, string]));
    const state = status.get('wsrep_local_state_comment');
    if (state === undefined) return { whyUnhealthy: 'the member is not running Galera' };
    const inState = `the member is in the state ${state}`;
    if (status.get('wsrep_cluster_status') !== 'Primary')
      return { whyUnhealthy: `${inState}, outside the quorum` };
    // The member is sending or receiving a state transfer, which must not be interrupted.
    if (state !== 'Synced') return { whyUnhealthy: inState, whyNeeded: inState };
    if (status.get('wsrep_ready') !== 'ON') return { whyUnhealthy: 'the member is not accepting queries' };
    return healthBySeenMembers(Number(status.get('wsrep_cluster_size')), memberCount);
  },
};

const RabbitStatus = z.object({
  running_nodes: z.array(z.string()),
  alarms: z.array(z.unknown()),
  partitions: z.record(z.string(), z.unknown()).default({}),
});

const RABBITMQ: ClusterKind = {
  client: 'rabbitmq-diagnostics',
  probe: `client -q cluster_status --formatter json && {
    answer=$(client -q check_if_node_is_quorum_critical 2>&1); echo "critical_exit=$?"; echo "$answer"
  }`,
  mustAgree: true,
  read(output, memberCount) {
    return { whyNeeded: whyRabbitIsNeeded(output), ...readRabbitHealth(output, memberCount) };
  },
};

/** The words of a refusal differ between versions, so only the exit code 0 counts as a yes. */
function whyRabbitIsNeeded(output: string): string | undefined {
  const [, exit, answer = ''] = /^critical_exit=(\d+)$([^]*)/m.exec(output) ?? [];
  if (exit === '0') return undefined;
  const reason = answer.split('\n').find((line) => !/^\s*(Error:)?\s*$/.test(line));
  return reason?.trim() ?? 'RabbitMQ has not confirmed that its quorum queues can do without the member';
}

function readRabbitHealth(output: string, memberCount: number): MemberHealth {
  const status = RabbitStatus.safeParse(findJson(output)).data;
  if (status === undefined) return { whyUnhealthy: 'the status of the cluster cannot be understood' };
  if (Object.keys(status.partitions).length > 0) return { whyUnhealthy: 'the cluster is partitioned' };
  if (status.alarms.length > 0) return { whyUnhealthy: 'a memory or disk alarm is blocking publishers' };
  if (output.includes('in maintenance mode'))
    return {
      whyUnhealthy: 'the member is in maintenance mode',
      whyNeeded: 'somebody has put the member into maintenance mode',
    };
  return healthBySeenMembers(status.running_nodes.length, memberCount);
}

function findJson(output: string): unknown {
  try {
    return JSON.parse(/^\{.*/m.exec(output)?.[0] ?? '');
  } catch {
    return undefined;
  }
}

const ETCD: ClusterKind = {
  client: 'etcdctl',
  // The health check commits a proposal, which takes a quorum.
  probe: 'client endpoint health && client endpoint status -w fields',
  read(output) {
    const [member, leader] = ['MemberID', 'Leader'].map(
      (field) => new RegExp(`^"${field}" : (\\d+)$`, 'm').exec(output)?.[1],
    );
    if (member === undefined || leader === undefined)
      return { whyUnhealthy: 'the status of the member cannot be understood' };
    return leader === '0' ? { whyUnhealthy: 'the member has no leader' } : { leads: leader === member };
  },
};

/** After a split, each half may consider itself the cluster. */
function healthBySeenMembers(seen: number, memberCount: number): MemberHealth {
  return seen >= quorumOf(memberCount)
    ? {}
    : { whyUnhealthy: `the member sees only ${seen} of ${memberCount} members` };
}

export const KINDS = { galera: GALERA, rabbitmq: RABBITMQ, etcd: ETCD };

export type KindName = keyof typeof KINDS;
export const KIND_NAMES = Object.keys(KINDS) as [KindName, ...KindName[]];
