/** Makes a guest wait for the other members of its application cluster. */
import type { Context } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { membersToWaitFor, whyMustWait } from '../cluster-members.ts';
import type { GuestMove, MoveScope } from './guest.ts';

interface Wait {
  readonly why: string;
  /** The guest and the members that it is waiting for. */
  readonly ids: readonly string[];
  readonly nextCheckMs: number;
}

/** The members that a guest is waiting for are read again after this many polls of the guest itself. */
const POLLS_PER_CHECK = 15;

/**
 * Returns a function that says why the guest must wait for other members of its cluster, or undefined when it may go.
 * During a wait, it reads only the members that caused the wait. It looks for others again once those are running.
 */
export function createClusterCheck(
  { cloud }: Context<unknown>,
  { guest: { id, cluster, by }, settings: { classes, pollMs } }: GuestMove,
  scope: Pick<MoveScope, 'now'>,
): () => Promise<string | undefined> {
  const isLive = by === 'live';
  let wait: Wait | undefined;

  function findWait(servers: readonly Server[]): Wait | undefined {
    const server = servers.find((candidate) => candidate.id === id);
    const why = server && whyMustWait(server, servers, classes, { isLive });
    if (server === undefined || why === undefined) return undefined;
    const members = membersToWaitFor(server, servers, classes, { isLive });
    const ids = [id, ...members.map((member) => member.id)];
    return { why, ids, nextCheckMs: scope.now().getTime() + POLLS_PER_CHECK * pollMs };
  }

  return async () => {
    if (cluster === null) return undefined;
    if (wait !== undefined && scope.now().getTime() >= wait.nextCheckMs) {
      const members = await Promise.all(wait.ids.map((member) => cloud.server(member)));
      wait = findWait(members.filter((member) => member !== undefined));
    }
    wait ??= findWait(await cloud.trackedServers());
    return wait?.why;
  };
}
