/** `ovs-vsctl` on a simulated hypervisor, as far as it shows the state of the tunnels and of the guests' ports. */

import { isPortConnected } from '../guest-life.ts';
import { areTunnelsBroken } from '../kernel-faults.ts';
import type { SimulatedHypervisor } from '../state.ts';
import type { World } from '../world.ts';
import { rejectArguments, type ShellSession, writeOut } from './program.ts';

/** OVN runs BFD only on a host that has guests. If that host drops the packets, its sessions stay in `init`. */
export function runOvsVsctl(world: World, hypervisor: SimulatedHypervisor, session: ShellSession): number {
  const { args, user, streams } = session;
  if (
    user.id !== 0 ||
    !args
      .join(' ')
      .endsWith('--columns=bfd_status find interface type=geneve -- --columns=external_ids list interface')
  )
    return rejectArguments(streams, 'ovs-vsctl', args);
  const status = areTunnelsBroken(world, hypervisor)
    ? 'forwarding="false", remote_state=down, state=init'
    : 'forwarding="true", remote_state=up, state=up';
  const guests = world.aboard(hypervisor.host).filter(({ domain }) => domain?.running);
  const tunnel = `bfd_status          : {${guests.length > 0 ? status : ''}}\n`;
  const hasOvn = !hypervisor.setup?.hasMl2Ovs;
  const ports = guests
    .filter(({ lacksNetwork }) => !lacksNetwork)
    .map((guest) => {
      const mark = hasOvn && isPortConnected(world, guest) ? ', ovn-installed="true"' : '';
      return `external_ids        : {iface-id="port-${guest.id}", iface-status=active${mark}}\n`;
    });
  return writeOut(streams, (hasOvn ? [tunnel, tunnel, ...ports] : ports).join('\n'));
}
