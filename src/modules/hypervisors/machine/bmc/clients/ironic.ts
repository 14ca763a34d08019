/** A machine whose power Ironic controls, with or without Keystone. Implements the `Bmc` port. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { PermanentError } from '../../../../../common/errors.ts';
import type { ServiceCall } from '../../../../openstack/api/session.ts';
import type { Bmc } from '../bmc.ts';

/** Sends one request to a path below `/v1`. */
export type CallIronic = <T>(
  call: Pick<ServiceCall, 'method' | 'path' | 'body' | 'headers'>,
  answer: z.ZodType<T>,
) => Promise<T>;

const Node = z.object({
  power_state: z.string().nullable(),
  target_power_state: z.string().nullable(),
  provision_state: z.string().nullable(),
  maintenance: z.boolean(),
  maintenance_reason: z.string().nullable(),
  last_error: z.string().nullable(),
});
type IronicNode = z.output<typeof Node>;

/** Without a version, Ironic does not find nodes by name. */
const headers = { 'x-openstack-ironic-api-version': '1.38' };
const POLL_MS = 1000;

/** `node` is a name or a UUID. */
export function openIronic(request: CallIronic, node: string): Bmc {
  const path = `/nodes/${encodeURIComponent(node)}`;
  const read = (): Promise<IronicNode> => request({ method: 'GET', path, headers }, Node);

  return {
    async status() {
      const found = await read();
      const busy = whyBusy(found);
      if (busy !== undefined) throw new PermanentError(`Ironic's node ${node} ${busy}`);
      return { power: found.power_state === 'power on' ? 'on' : 'off' };
    },

    // `rebooting` also switches a machine on, and Ironic's power state can be a minute old.
    async reset(_, signal) {
      await request(
        { method: 'PUT', path: `${path}/states/power`, headers, body: { target: 'rebooting' } },
        z.unknown(),
      );
      let found = await read();
      for (; found.target_power_state !== null; found = await read())
        await sleep(POLL_MS, undefined, { signal });
      if (found.last_error !== null)
        throw new PermanentError(`Ironic could not reset ${node}: ${found.last_error}`);
    },
  };
}

function whyBusy(node: IronicNode): string | undefined {
  if (node.maintenance)
    return `is in maintenance${node.maintenance_reason ? `: ${node.maintenance_reason}` : ''}`;
  if (node.target_power_state !== null) return `is already changing to ${node.target_power_state}`;
  if (!['active', 'manageable'].includes(node.provision_state ?? ''))
    return `is in the state ${node.provision_state}, not active or manageable`;
  return ['power on', 'power off'].includes(node.power_state ?? '') ? undefined : 'has no known power state';
}
