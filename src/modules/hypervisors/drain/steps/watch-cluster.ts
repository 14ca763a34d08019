/** Makes a guest wait for the other members of its application cluster. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { membersToWaitFor, whyMustWait } from '../../obstacles/servers/cluster-members.ts';
import type { GuestMove, MoveScope } from './guest.ts';

interface AwaitedMembers {
  readonly why: string;
  /** The guest and the members that it is waiting for. */
  readonly ids: readonly string[];
  readonly nextCheckAt: EpochMs;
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
  let awaited: AwaitedMembers | undefined;

  function findAwaitedMembers(servers: readonly Server[]): AwaitedMembers | undefined {
    const server = servers.find((candidate) => candidate.id === id);
    const why = server && whyMustWait(server, servers, classes, { isLive });
    if (server === undefined || why === undefined) return undefined;
    const members = membersToWaitFor(server, servers, classes, { isLive });
    const ids = [id, ...members.map((member) => member.id)];
    return { why, ids, nextCheckAt: scope.now().getTime() + POLLS_PER_CHECK * pollMs };
  }

  return async () => {
    if (cluster === null) return undefined;
    if (awaited !== undefined && scope.now().getTime() >= awaited.nextCheckAt) {
      const members = await Promise.all(awaited.ids.map((member) => cloud.server(member)));
      awaited = findAwaitedMembers(members.filter((member) => member !== undefined));
    }
    awaited ??= findAwaitedMembers(await cloud.trackedServers());
    return awaited?.why;
  };
}
