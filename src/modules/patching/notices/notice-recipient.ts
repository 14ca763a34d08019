/** Finds the recipient of notices about a server, or the reason why there is no recipient. */

import type { Owner, Server } from '../../openstack/fleet/cloud.ts';
import { isAddress, mailKey } from '../../openstack/fleet/owners.ts';
import { isDisowned, type RepliesOf } from '../../openstack/owners/replies.ts';
import type { Policy } from '../policy/policy.ts';

export type Recipient =
  | { readonly owner: Owner }
  /** Why not; completes "operators are notified, because …". */
  | { readonly nobody: string };

export interface RecipientData {
  /** By server id: `Cloud.owners`. */
  readonly owners: Readonly<Record<string, Owner>>;
  /** By project id: `Cloud.projectContacts`. */
  readonly contacts: Readonly<Record<string, Owner>>;
  /** Why mail to an address does not arrive, by `mailKey`. */
  readonly unreachable: ReadonlyMap<string, string>;
  readonly repliesOf?: RepliesOf;
}

/**
 * Servers that a service created (a load balancer, a database, a cluster) belong to the contact of their project. If
 * that is the service's own project, nobody is responsible, as the requester is unknown. The contact also
 * takes the place of an owner who replied "not my server".
 */
export function recipientFor(
  server: Pick<Server, 'id' | 'projectId'>,
  { owners, contacts, unreachable, repliesOf = () => [] }: RecipientData,
  services: Policy['services'],
): Recipient {
  const found = owners[server.id];
  if (found === undefined) return { nobody: 'neither its creator nor its project has a mail address' };
  const disowns = (one: Owner | undefined) => isDisowned(repliesOf(server.id, one));
  const owner = isService(found, services) || disowns(found) ? contacts[server.projectId] : found;
  if (disowns(owner ?? found)) return { nobody: `${(owner ?? found).email} replied "not my server"` };
  if (owner === undefined || isService(owner, services))
    return { nobody: `it was created by a service (${found.name}) for an unknown user` };
  if (!isAddress(owner.email)) return { nobody: 'its owner has no valid mail address' };
  const why = unreachable.get(mailKey(owner.email));
  return why === undefined ? { owner } : { nobody: `mail to ${owner.email} cannot be delivered: ${why}` };
}

/** An owner named in the server's metadata is never a service. */
function isService({ by, name = '' }: Owner, { users, projects }: Policy['services']): boolean {
  return (by === 'user' && users.includes(name)) || (by === 'project' && projects.includes(name));
}
