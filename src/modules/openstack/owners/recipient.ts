/** Finds the person who gets every mail about a server, or the reason why there is none. */

import { z } from 'zod';
import { isPlainAddress } from '../../../common/text/mail-address.ts';
import type { Owner, Server } from '../fleet/cloud.ts';
import { mailKey } from '../fleet/owners.ts';
import { isInProject } from '../fleet/projects.ts';
import { isDisowned, type RepliesOf } from './replies.ts';

export const USUAL_SERVICE_PROJECTS: readonly string[] = ['service', 'services'];

export const ServicesSchema = z
  .strictObject({
    users: z
      .array(z.string().min(1))
      .default(['octavia', 'trove', 'magnum', 'heat', 'sahara', 'manila'])
      .describe('Keystone user names of these services'),
    projects: z
      .array(z.string().min(1))
      .default([...USUAL_SERVICE_PROJECTS])
      .describe('Names or IDs of the projects of these services'),
  })
  .prefault({})
  .describe(
    'OpenStack services that create servers on behalf of users. Notices about their servers go to the project contact',
  );
type Services = z.output<typeof ServicesSchema>;

/** Why the project's contact gets the mail, and in whose place. */
export interface Takeover {
  readonly reason: 'bounced' | 'disowned' | 'left' | 'no account' | 'service';
  readonly from: string;
}

export type Recipient =
  | { readonly owner: Owner; readonly takeover?: Takeover }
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
  /** The ids of the servers whose creator has left their project. */
  readonly departed: ReadonlySet<string>;
}

/**
 * Servers that a service created (a load balancer, a database, a cluster) belong to the contact of their project. If
 * that is the service's own project, nobody is responsible, as the requester is unknown. The contact also
 * takes the place of an owner who has left the project or replied "not my server", or whose address bounces.
 */
export function recipientFor(
  server: Pick<Server, 'id' | 'projectId'>,
  { owners, contacts, unreachable, departed, repliesOf = () => [] }: RecipientData,
  services: Services,
): Recipient {
  const found = owners[server.id];
  if (found === undefined)
    return { nobody: 'Keystone shows Nightshift no mail address for its creator or its project' };
  const disowns = (one: Owner | undefined) => isDisowned(repliesOf(server.id, one));
  const bounces = ({ email }: Owner) => unreachable.has(mailKey(email));
  const contact = contacts[server.projectId];
  const isService = (one: Owner) => belongsToService(one, server.projectId, services);
  const isFit = (one: Owner) => isPlainAddress(one.email) && !isService(one) && !disowns(one);
  const takeOver = (reason: Takeover['reason'], from = '') =>
    contact !== undefined && isFit(contact) ? { owner: contact, takeover: { reason, from } } : undefined;
  const disownedBy = ({ email }: Owner) => ({ nobody: `${email} replied "not my server"` });

  const needsContact = disowns(found) || isService(found) || departed.has(server.id);
  if (needsContact && contact !== undefined && disowns(contact)) return disownedBy(contact);
  if (disowns(found)) return takeOver('disowned', found.email) ?? disownedBy(found);
  if (isService(found)) {
    const nobody = `it was created by a service (${found.name}) for an unknown user`;
    return takeOver('service', found.name) ?? { nobody };
  }
  if (departed.has(server.id)) {
    const nobody = `its creator (${found.name}) has left the project, which has no contact`;
    return takeOver('left', found.name) ?? { nobody };
  }
  if (!isPlainAddress(found.email)) return { nobody: 'its owner has no valid mail address' };
  if (found.by === 'project')
    return { owner: found, takeover: { reason: 'no account', from: found.insteadOf ?? '' } };
  // Without a contact who can be reached, the notice is held and operators hear of it.
  const isReplaceable = bounces(found) && contact !== undefined && !bounces(contact);
  return (isReplaceable ? takeOver('bounced', found.email) : undefined) ?? { owner: found };
}

/** An owner named in the server's metadata is never a service. */
function belongsToService({ by, name = '' }: Owner, projectId: string, services: Services): boolean {
  if (by === 'user') return services.users.includes(name);
  const project = { projectId, projectName: name };
  return by === 'project' && services.projects.some((other) => isInProject(project, other, 'protects'));
}
