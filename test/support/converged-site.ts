/** Three empty hypervisors that need a reboot, to which tests of host roles add Ceph, routers or Masakari. */
import { RoleSettingsSchema } from '../../src/modules/hypervisors/machine/roles/host-roles.ts';
import type { RoutingAgent } from '../../src/modules/openstack/fleet/host-services.ts';
import { hypervisor } from './builders.ts';
import { asMember } from './cluster-members.ts';
import { FakeCeph } from './fake-ceph.ts';
import { FakeCloud } from './fake-cloud.ts';
import type { World } from './run-job.ts';

export const HOSTS = ['hv1', 'hv2', 'hv3'] as const;

export class ConvergedSite {
  readonly cloud = new FakeCloud(HOSTS.map((name) => hypervisor(name)));
  readonly handback = new Map<string, readonly string[]>();
  readonly machines = new Map<string, ReturnType<FakeCloud['host']>>();
  /** The section `hostRoles`. */
  settings: object = {};
  /** The option `clusters` of roll-services. */
  clusters: object = {};
  /** Called with every change to the cloud. */
  onCall: (call: string) => void = () => {};
  #ceph: FakeCeph | undefined;

  constructor() {
    this.cloud.onCall = (call) => {
      if (call.startsWith('reboot ')) this.#ceph?.lose(call.slice('reboot '.length));
      this.onCall(call);
    };
  }

  get world(): World {
    const usual = { ceph: { on: ['ceph1'], command: ['ceph'] }, masakari: { monitorSeconds: 0 } };
    const hostRoles = RoleSettingsSchema.parse({ ...usual, ...this.settings });
    const optionsOf = (job: string) =>
      job === 'roll-services' && Object.keys(this.clusters).length > 0 ? { clusters: this.clusters } : {};
    const { cloud, handback, machines: site } = this;
    return { cloud, handback, site, armed: true, clients: { hostRoles, optionsOf } };
  }

  get reboots(): string[] {
    return this.cloud.calls.flatMap((call) => /^reboot (.*)/.exec(call)?.[1] ?? []);
  }

  addCeph(): FakeCeph {
    this.#ceph = new FakeCeph(this.cloud);
    this.machines.set('ceph1', this.#ceph);
    return this.#ceph;
  }

  /** Turns the hosts into cluster members that Nova neither lists nor places servers on. */
  useAsControllers(): void {
    this.cloud.hypervisors = async () => [];
    for (const [name, host] of this.cloud.hosts) {
      host.disabled = 'not a hypervisor';
      this.machines.set(name, asMember(name, host));
    }
  }

  addMasakari(): void {
    for (const name of HOSTS) this.cloud.watched.set(name, false);
  }

  /** The id of each agent is `l3-` and the name of its host. */
  addAgents(hosts: readonly string[], more: Partial<RoutingAgent> = {}): void {
    const usual = { kind: 'legacy', isWorking: true, zones: ['nova'], physicalNetworks: [] } as const;
    this.cloud.routing.push(...hosts.map((host) => ({ id: `l3-${host}`, host, ...usual, ...more })));
  }
}
