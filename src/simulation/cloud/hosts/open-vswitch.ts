/** `ovs-vsctl` on a simulated hypervisor, as far as it shows the state of the tunnels. */
import { areTunnelsBroken } from '../kernel-faults.ts';
import type { SimulatedHypervisor } from '../state.ts';
import type { World } from '../world.ts';
import { rejectArguments, type ShellSession, writeOut } from './program.ts';

/** OVN runs BFD only on a host that has guests. If that host drops the packets, its sessions stay in `init`. */
export function runOvsVsctl(world: World, hypervisor: SimulatedHypervisor, session: ShellSession): number {
  const { args, user, streams } = session;
  if (user.id !== 0 || !args.join(' ').endsWith('--columns=bfd_status find interface type=geneve'))
    return rejectArguments(streams, 'ovs-vsctl', args);
  const status = areTunnelsBroken(world, hypervisor)
    ? 'forwarding="false", remote_state=down, state=init'
    : 'forwarding="true", remote_state=up, state=up';
  const hasGuests = world.aboard(hypervisor.host).some(({ domain }) => domain?.running);
  const tunnel = `bfd_status          : {${hasGuests ? status : ''}}\n`;
  return writeOut(streams, `${tunnel}\n${tunnel}`);
}
