/** Host data from Neutron and Masakari: which routers run on a host, and whether it is monitored for failures. */
import { isSameHost, mayBeSameHost } from '../../../common/names.ts';

/** A Neutron agent through which the traffic of other hosts passes. */
export interface RoutingAgent {
  readonly id: string;
  /** `legacy` and `dvr_snat` are modes of the L3 agent; `gateway` is an OVN gateway chassis. */
  readonly kind: 'legacy' | 'dvr_snat' | 'gateway';
  /** The name of its hypervisor, or Neutron's name of its host if that is not a hypervisor. */
  readonly host: string;
  /** It is alive and enabled. */
  readonly isWorking: boolean;
  /** An L3 agent has one availability zone. An OVN gateway can have any number. */
  readonly zones: readonly string[];
  /** How many routers an L3 agent had set up at its last report. Absent if it does not say. */
  readonly routersSetUp?: number | undefined;
  /** The physical networks to which a gateway is connected. */
  readonly physicalNetworks: readonly string[];
}

export type Router = {
  readonly id: string;
  readonly name: string;
  /** OVN runs the router only on gateways in these availability zones. Empty if any gateway will do. */
  readonly zones: readonly string[];
};

/** A hypervisor in a failover segment of Masakari. */
export type FailoverHost = {
  readonly id: string;
  readonly hypervisor: string;
  readonly segmentId: string;
  readonly segmentName: string;
  /** Masakari ignores failures of the host. */
  readonly onMaintenance: boolean;
};

export interface HostServices {
  /** The routing agents of all hosts or of one, never cached; none on a cloud without Neutron. */
  routingAgents(host?: RoutingAgent['host']): Promise<readonly RoutingAgent[]>;
  /** The enabled routers of an L3 agent. */
  routersOn(agentId: string): Promise<readonly Router[]>;
  /** The enabled routers of all projects that have an external gateway. */
  externalRouters(): Promise<readonly Router[]>;
  /** Ids of the L3 agents that host a router; undefined if the router no longer exists. */
  agentsOfRouter(routerId: string): Promise<readonly string[] | undefined>;
  /** Neutron refuses this for a router that is not highly available and already has another agent. */
  addRouter(routerId: string, agentId: string): Promise<void>;
  /** Not an error if the agent does not host the router. */
  removeRouter(routerId: string, agentId: string): Promise<void>;
  /** The hypervisors in all failover segments, never cached; none if the catalog does not list Masakari. */
  failoverHosts(): Promise<readonly FailoverHost[]>;
  /** The hosts of a segment whose failure Masakari is still handling. */
  recoveringHosts(segmentId: string): Promise<readonly string[]>;
  /** The guests whose failure was reported to Masakari since this time, oldest first; none if it cannot be asked. */
  failedGuests(since: string): Promise<readonly { readonly serverId: string; readonly at: string }[]>;
  /** Retryable error while Masakari handles a failure in the segment. */
  setOnMaintenance(host: Pick<FailoverHost, 'id' | 'segmentId'>, onMaintenance: boolean): Promise<void>;
}

/** A site may name a controller without its domain, or by the domain of another network than Neutron does. */
export function agentsOn(agents: readonly RoutingAgent[], name: string): RoutingAgent[] {
  const certain = agents.filter(({ host }) => isSameHost(host, name));
  return certain.length > 0 ? certain : agents.filter(({ host }) => mayBeSameHost(host, name));
}
