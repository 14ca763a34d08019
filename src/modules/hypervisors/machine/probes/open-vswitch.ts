/** Asks Open vSwitch whether a hypervisor reaches others through its tunnels, and which ports OVN has connected. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import { parseLines } from './host-boot.ts';
import { AS_ROOT, LIBVIRT_PLACES } from './libvirt-places.ts';
import type { SudoCommand } from './sudo-rules.ts';

export const LIST_TUNNELS: SudoCommand = [
  'ovs-vsctl',
  '--timeout=5 --columns=bfd_status find interface type=geneve',
];

/** It is one command, so that one sudo rule is enough. */
const LIST_ALL: SudoCommand = ['ovs-vsctl', `${LIST_TUNNELS[1]} -- --columns=external_ids list interface`];

export const KOLLA_CONTAINER = 'openvswitch_vswitchd';
const IN_CONTAINER = `exec ${KOLLA_CONTAINER} ${LIST_ALL.join(' ')}`;

/** They are tried in this order. Kolla runs Open vSwitch with the same engine as libvirt. */
const PLACES: readonly { readonly isThere: string; readonly command: SudoCommand }[] = [
  { isThere: 'command -v ovs-vsctl >/dev/null', command: LIST_ALL },
  { isThere: LIBVIRT_PLACES.podman.isThere, command: ['podman', IN_CONTAINER] },
  { isThere: LIBVIRT_PLACES.docker.isThere, command: ['docker', IN_CONTAINER] },
];

const BRANCHES = PLACES.map(
  ({ isThere, command }) =>
    `${isThere}; then\n  echo program=${command[0]}; ${AS_ROOT} ${command.join(' ')}\n`,
);

export const SWITCH_PROBE = ['sh', '-c', `if ${BRANCHES.join('elif ')}fi`];

/** The command that the probe has tried to run as root. Undefined if it has found no Open vSwitch. */
export function findSwitchCommand({ stdout }: CommandResult): SudoCommand | undefined {
  const program = parseLines(stdout).get('program');
  return PLACES.find(({ command }) => command[0] === program)?.command;
}

/** A healthy host shows its tunnel to a broken one as down, so one is enough. Undefined if BFD watches none. */
export function isAnyTunnelUp({ exit, stdout }: Pick<CommandResult, 'exit' | 'stdout'>): boolean | undefined {
  const states = Array.from(stdout.matchAll(/^bfd_status .*\bstate=(\w+)/gm), ([, state]) => state);
  return exit !== 0 || states.length === 0 ? undefined : states.includes('up');
}

/** The ids of Neutron's ports. An ovn-controller that is stopped removes its tunnels, but leaves its marks on the ports. */
export function listConnectedPorts({ exit, stdout }: Pick<CommandResult, 'exit' | 'stdout'>): string[] {
  const hasTunnels = exit === 0 && /^bfd_status /m.test(stdout);
  const installed = stdout.matchAll(/\biface-id="?([\w-]+).*\bovn-installed="true"/g);
  return hasTunnels ? Array.from(installed, ([, id]) => id!) : [];
}

/** Only OVN marks the ports that it has connected. It shows itself by such a mark, or by its Geneve tunnels. */
export function showsOvn({ exit, stdout }: Pick<CommandResult, 'exit' | 'stdout'>): boolean {
  return exit === 0 && /^bfd_status |\bovn-installed=/m.test(stdout);
}
