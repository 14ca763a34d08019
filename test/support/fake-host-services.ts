/** Neutron's routers and Masakari's segments for `FakeCloud`. They refuse what the real services refuse. */
import { isSameHost } from '../../src/common/names.ts';
import { OpenStackError } from '../../src/modules/openstack/api/error.ts';
import type {
  FailoverHost,
  HostServices,
  Router,
  RoutingAgent,
} from '../../src/modules/openstack/fleet/host-services.ts';

export abstract class FakeHostServices implements HostServices {
  routing: RoutingAgent[] = [];
  /** The agents of each router, by its id, which is also its name. */
  readonly routers = new Map<string, string[]>();
  /** The availability zone hints of routers. */
  readonly routerZones = new Map<string, string[]>();
  /** Hosts in Masakari's only segment, and whether they are in maintenance. */
  readonly watched = new Map<string, boolean>();
  recovering: string[] = [];

  abstract changed(call: string): void;

  /** An agent has set up all its routers, unless a test gives it another number. */
  async routingAgents(host?: string): Promise<RoutingAgent[]> {
    return this.routing
      .filter((agent) => host === undefined || isSameHost(agent.host, host))
      .map((agent) => ({ routersSetUp: this.#routersOn(agent.id).length, ...agent }));
  }

  async routersOn(agentId: string) {
    return this.#routersOn(agentId);
  }

  #routersOn(agentId: string): Router[] {
    return this.#allRouters.filter(({ id }) => this.routers.get(id)?.includes(agentId));
  }

  async externalRouters() {
    return this.#allRouters;
  }

  get #allRouters(): Router[] {
    return [...this.routers.keys()].map((id) => ({ id, name: id, zones: this.routerZones.get(id) ?? [] }));
  }

  async agentsOfRouter(routerId: string) {
    return this.routers.get(routerId);
  }

  async addRouter(routerId: string, agentId: string): Promise<void> {
    if (this.routers.get(routerId)?.some((id) => id !== agentId))
      throw conflict(`The router ${routerId} has been already hosted by an L3 Agent`);
    this.routers.set(routerId, [agentId]);
    this.changed(`add router ${routerId} to ${agentId}`);
  }

  async removeRouter(routerId: string, agentId: string): Promise<void> {
    const agents = this.routers.get(routerId) ?? [];
    if (!agents.includes(agentId)) return;
    this.routers.set(routerId, agents.toSpliced(agents.indexOf(agentId), 1));
    this.changed(`remove router ${routerId} from ${agentId}`);
  }

  async failoverHosts(): Promise<FailoverHost[]> {
    const segment = { segmentId: 'segment-1', segmentName: 'compute' };
    return [...this.watched].map(([id, onMaintenance]) => ({
      id,
      hypervisor: id,
      onMaintenance,
      ...segment,
    }));
  }

  async recoveringHosts() {
    return this.recovering;
  }

  async failedGuests() {
    return [];
  }

  async setOnMaintenance({ id }: Pick<FailoverHost, 'id'>, onMaintenance: boolean): Promise<void> {
    if (this.recovering.length > 0)
      throw conflict(`Host ${id} can't be updated as it is in-use to process notifications.`);
    if (this.watched.get(id) === onMaintenance) return;
    this.watched.set(id, onMaintenance);
    this.changed(`${onMaintenance ? 'begin' : 'end'} maintenance of ${id}`);
  }
}

function conflict(said: string): OpenStackError {
  return new OpenStackError(said, { retryable: true, status: 409, said });
}
