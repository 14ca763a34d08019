/** Decides whether a server is started at the end of a maintenance, from its status at the shutdown and Nova's actions. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Cloud, Server } from '../../../openstack/fleet/cloud.ts';
import type { MaintainedServer } from '../../tables/maintenances.ts';

/** The clocks of the host and of Nova may differ by this much. */
const CLOCK_MARGIN_MS = MINUTE_MS;

export interface ServerFacts {
  readonly host: string;
  readonly now: EpochMs;
  /** The earliest time at which the host can have gone off. Undefined unless it has booted since. */
  readonly cutAt: EpochMs | undefined;
  readonly server: Pick<Server, 'id' | 'name' | 'hypervisor' | 'status' | 'size'>;
  /** The newest first. */
  readonly actions: Awaited<ReturnType<Cloud['actions']>>;
  readonly needsSecret: boolean;
  /** What the row has about it, unless the maintenance is done with it. */
  readonly known: MaintainedServer | undefined;
}

/** A result with `off` and without `end` is to be started. Undefined if the maintenance has nothing to do with the server. */
export function judgeServer(facts: ServerFacts): MaintainedServer | undefined {
  const { host, now: at, server, actions, known } = facts;
  const [last] = actions;
  const crash = { kind: 'crashed', at, action: last?.id ?? null } as const;
  const unplanned = { name: server.name, host, ramMb: server.size.ramMb, fate: { kind: 'was-off' } } as const;
  const leave = (why: string, needsPerson?: true): MaintainedServer => ({
    ...(known ?? unplanned),
    end: { kind: 'left', at, why, needsPerson },
  });
  if (server.hypervisor === host && wasEndedWithHost(facts)) {
    if (!ranBefore(facts)) return leave('it did not run before the outage');
    const ban = known?.fate.kind === 'left-to-you' ? known.fate.ban : undefined;
    if (facts.needsSecret || ban === 'needs-secret' || ban === 'encrypted-volume')
      return leave('only its owner has the secret that it needs to start', true);
    return { ...(known ?? unplanned), off: crash, end: undefined };
  }
  if (known === undefined) return undefined;
  if (known.off !== undefined) return known;
  if (known.fate.kind === 'was-off') return undefined;
  if (server.hypervisor !== host)
    return { ...known, off: last?.action === 'evacuate' ? crash : undefined, end: { kind: 'moved', at } };
  if (server.status === 'ACTIVE') return { ...known, end: { kind: 'running', at } };
  if (server.status === 'SHUTOFF') return leave('somebody else has shut it down');
  // Nova refuses to start a server in ERROR, as after a failed resume.
  if (server.status === 'ERROR')
    return leave(
      `it is in the status ERROR, and needs \`openstack server reboot --hard ${server.id}\``,
      true,
    );
  return leave(`it is in the status ${server.status}`);
}

/**
 * Nova records a stop without a user when it finds a guest gone: after the boot, or already while `poweroff` shuts the
 * guests down. Unless the server was ACTIVE at the shutdown, such a stop before the cut came from inside the guest.
 */
function wasEndedWithHost({ cutAt, actions: [last], known }: ServerFacts): boolean {
  if (cutAt === undefined || !last?.byNova || last.action !== 'stop') return false;
  return known?.statusAtShutdown === 'ACTIVE' || Date.parse(last.at ?? '') >= cutAt - CLOCK_MARGIN_MS;
}

/** Nova also stops a paused server whose guest is gone. One that was off can only have been stopped after a start. */
function ranBefore({ actions: [, earlier], known }: ServerFacts): boolean {
  if (earlier?.action === 'pause' || earlier?.action === 'unpause') return earlier.action === 'unpause';
  if (known?.statusAtShutdown !== undefined)
    return !['PAUSED', 'SUSPENDED', 'RESCUE'].includes(known.statusAtShutdown);
  return known?.fate.kind !== 'left-to-you' || known.fate.ban !== 'not-active';
}
