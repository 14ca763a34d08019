/** Neutron's agents and whether they are alive. */

import { z } from 'zod';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { NetworkAgent } from '../fleet/cloud.ts';
import { OpenStackError } from './error.ts';
import { needService } from './hypervisors.ts';
import { readPages } from './pages.ts';
import type { ServiceCall, Session } from './session.ts';
import { utc } from './time.ts';

export interface HostAgent extends NetworkAgent {
  /** The same name as in Nova's compute service; otherwise no port could be bound there. */
  readonly host: string;
  /** Neutron's admin state. */
  readonly enabled: boolean;
}

const Row = z
  .object({
    binary: z.string(),
    host: z.string(),
    alive: z.boolean(),
    admin_state_up: z.boolean(),
    heartbeat_timestamp: z.string().nullish(),
  })
  .transform(
    ({ binary, host, alive, admin_state_up, heartbeat_timestamp: heard }): HostAgent => ({
      binary,
      host,
      alive,
      enabled: admin_state_up,
      // An agent without any heartbeat counts as the oldest.
      heardAt: heard ? utc(heard) : new Date(0).toISOString(),
    }),
  );

/**
 * The agents on one hypervisor; empty without Neutron. Heartbeats of OVN agents are less reliable: a metadata agent has
 * those of its controller, and older versions of Neutron return the time of the request.
 */
export async function readAgents(session: Session, hypervisor: string): Promise<NetworkAgent[]> {
  if (!(await session.hasNetwork())) return [];
  const { host } = await needService(session, hypervisor);
  const agents = await listAgents(session, { host });
  return agents.map(({ binary, alive, heardAt }) => ({ binary, alive, heardAt }));
}

/**
 * All agents of the cloud, or those that match the query; empty without Neutron. Neutron also returns an empty list,
 * without an error, to users who lack the right get_agent.
 */
export async function listAgents(
  session: Session,
  query?: Readonly<Record<string, string>>,
): Promise<HostAgent[]> {
  if (!(await session.hasNetwork())) return [];
  const call: ServiceCall = { service: 'network', method: 'GET', path: '/agents', ...(query && { query }) };
  const rows = await readPages(session, call, { key: 'agents', row: Row }).catch(explain);
  // A reinstalled host may leave a dead record of its old agent behind.
  const byAge = rows.toSorted(
    (a, b) => Number(a.alive) - Number(b.alive) || a.heardAt.localeCompare(b.heardAt),
  );
  const last = new Map(byAge.map((agent) => [formatOnHost(agent), agent]));
  return [...last.values()].toSorted((a, b) => formatOnHost(a).localeCompare(formatOnHost(b)));
}

/** `neutron-dhcp-agent on cmp3` */
export function formatOnHost({ binary, host }: { readonly binary: string; readonly host: string }): string {
  return `${binary} on ${host}`;
}

/** The host in an identifier that `formatOnHost` has made. Host names contain no spaces. */
export function hostIn(identifier: string): string {
  return identifier.slice(identifier.lastIndexOf(' ') + 1);
}

const ADVICE: Readonly<Record<number, string>> = {
  403: "The cloud's user needs Neutron's admin role to see its agents",
  404: 'If this Neutron has no agents, set `has_network: false` in clouds.yaml (OS_HAS_NETWORK)',
};

function explain(error: unknown): never {
  if (!(error instanceof OpenStackError) || error.status === undefined) throw error;
  const { status, message } = error;
  const advice = ADVICE[status];
  if (advice === undefined) throw error;
  throw new OpenStackError(joinClauses(message, advice), { retryable: false, status, cause: error });
}

/** Neutron would answer with the resources of the user's own project, as if there were no others. */
export async function assertSeesAllProjects(session: Session, what: string): Promise<void> {
  if (await session.isRestricted())
    throw new OpenStackError(`reading the ${what} of other projects in Neutron needs the admin role`, {
      retryable: false,
    });
}
