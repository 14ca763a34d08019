/** The commands that add a compute node to an OSISM cloud or remove one, in the order of OSISM's operations guide. */
import { shortName } from '../../common/names.ts';
import { buildCommand, type OsismCommand } from './osism.ts';

export const SYNC_INVENTORY: readonly OsismCommand[] = [
  buildCommand({ apply: 'configuration' }),
  buildCommand({ name: 'inventory', run: ['osism', 'reconciler', 'sync'] }),
];

/** Applies the current inventory to all other hosts. */
export const REFRESH: readonly OsismCommand[] = [
  buildCommand({ apply: 'facts' }),
  buildCommand({ apply: 'prometheus', arguments: ['-l', 'monitoring'] }),
  ...['hosts', 'sshconfig', 'known-hosts'].map((apply) => buildCommand({ apply })),
];

export const COMPUTE_ROLES = ['common', 'prometheus', 'openvswitch', 'ovn', 'neutron', 'nova'];

const OPENSTACK = ['openstack', '--os-cloud', 'admin'];
const AGENT = `${OPENSTACK.join(' ')} network agent`;
/** Deletes the Neutron agents of the host whose name is in $0. */
const DELETE_AGENTS = `ids=$(${AGENT} list --host "$0" -f value -c ID); [ -z "$ids" ] || ${AGENT} delete $ids`;

export function commandsToAdd(
  node: string,
  firstUser: string,
  roles: readonly string[],
): readonly OsismCommand[] {
  return [
    ...SYNC_INVENTORY,
    buildCommand({ apply: 'operator', arguments: ['-u', firstUser, '-l', node] }),
    ...['bootstrap', ...roles].map((apply) => buildCommand({ apply, arguments: ['-l', node] })),
    ...REFRESH,
  ];
}

/**
 * Returns the commands that remove an empty node. `agents` lists the binaries of its Neutron agents. OSISM's play
 * `remove-compute-node` is not used, because it deletes the node's volumes and leaves its records in Nova and Neutron.
 */
export function commandsToRemove(
  node: string,
  serviceId: string,
  agents: readonly string[],
): readonly OsismCommand[] {
  const stop = (service: string): OsismCommand =>
    buildCommand({
      apply: 'disable-service',
      arguments: ['-l', node, '-e', `service=kolla-${service.replaceAll('-', '_')}-container`],
    });
  return [
    buildCommand({ apply: 'ensure-no-instances', arguments: ['-l', node] }),
    ...['nova-compute', 'nova-libvirt', 'nova-ssh', ...agents].map(stop),
    buildCommand({ name: 'delete-service', run: [...OPENSTACK, 'compute', 'service', 'delete', serviceId] }),
    buildCommand({ name: 'delete-agents', run: ['sh', '-ec', DELETE_AGENTS, shortName(node)] }),
  ];
}
