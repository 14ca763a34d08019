/** What the status of a server in Nova means for a drain. A status that is not known here blocks the drain. */
import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { ServerCause } from '../../names/server-cause.ts';

type StatusMeaning =
  | { readonly kind: 'running' | 'paused' | 'at-rest' | 'busy' }
  | { readonly kind: 'blocks'; readonly cause: ServerCause };

const AT_REST = new Set(['SHUTOFF', 'SUSPENDED', 'SHELVED', 'SHELVED_OFFLOADED', 'SOFT_DELETED', 'DELETED']);

const BUSY = new Set([
  'BUILD',
  'REBUILD',
  'REBOOT',
  'HARD_REBOOT',
  'PASSWORD',
  'RESIZE',
  'REVERT_RESIZE',
  'MIGRATING',
]);

const BLOCKING = new Map<string, ServerCause>([
  ['VERIFY_RESIZE', { code: 'unconfirmed-resize' }],
  ['RESCUE', { code: 'in-rescue' }],
  ['ERROR', { code: 'in-error' }],
  ['UNKNOWN', { code: 'cell-down' }],
  // Nightshift's own status for a server that Nova lists on the hypervisor, but cannot show.
  ['ORPHANED', { code: 'orphaned' }],
]);

export function interpretStatus({
  status,
  poweredOff,
}: Pick<Server, 'status' | 'poweredOff'>): StatusMeaning {
  if (status === 'ACTIVE') return { kind: 'running' };
  if (status === 'PAUSED') return { kind: 'paused' };
  // This is only Nova's record. Before a reboot, the host itself must confirm that nothing runs on it.
  const hasNoGuest = status === 'ERROR' && poweredOff === true;
  if (AT_REST.has(status) || hasNoGuest) return { kind: 'at-rest' };
  if (BUSY.has(status)) return { kind: 'busy' };
  return { kind: 'blocks', cause: BLOCKING.get(status) ?? { code: 'unknown-status', status } };
}
