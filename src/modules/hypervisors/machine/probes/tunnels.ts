/** Asks Open vSwitch whether a hypervisor reaches others through its tunnels. */

import type { CommandResult } from '../../../../core/hosts/host.ts';
import { AS_ROOT } from './libvirt-places.ts';
import type { SudoCommand } from './sudo-rules.ts';

export const LIST_TUNNELS: SudoCommand = [
  'ovs-vsctl',
  '--timeout=5 --columns=bfd_status find interface type=geneve',
];

export const NO_OPEN_VSWITCH = 127;

export const TUNNELS_PROBE = [
  'sh',
  '-c',
  `command -v ovs-vsctl >/dev/null || exit ${NO_OPEN_VSWITCH}; ${AS_ROOT} ${LIST_TUNNELS.join(' ')}`,
];

/** A healthy host shows its tunnel to a broken one as down, so one is enough. Undefined if BFD watches none. */
export function isAnyTunnelUp({ exit, stdout }: Pick<CommandResult, 'exit' | 'stdout'>): boolean | undefined {
  const states = Array.from(stdout.matchAll(/\bstate=(\w+)/g), ([, state]) => state);
  return exit !== 0 || states.length === 0 ? undefined : states.includes('up');
}
