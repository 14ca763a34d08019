/** Contacts of servers, from their metadata, or else from Keystone's users and projects. */

import type { Owner, OwnershipKeys } from '../fleet/cloud.ts';
import { ownerByMetadata, ownerByProject, ownerByUser } from '../fleet/owners.ts';
import { readProjects, readUsers } from './keystone-records.ts';
import type { Session } from './session.ts';

export async function readOwners(
  session: Session,
  servers: readonly OwnershipKeys[],
): Promise<Record<string, Owner>> {
  const found: Record<string, Owner> = {};
  for (const server of servers) {
    const owner = ownerByMetadata(server);
    if (owner !== undefined) found[server.id] = owner;
  }
  const unnamed = () => servers.filter(({ id }) => found[id] === undefined);

  const users = await readUsers(
    session,
    unnamed().map(({ userId }) => userId),
  );
  for (const { id, userId } of unnamed()) {
    const user = users.get(userId);
    const owner = user && ownerByUser(user);
    if (owner !== undefined) found[id] = owner;
  }
  const contacts = await readProjectContacts(
    session,
    unnamed().map(({ projectId }) => projectId),
  );
  for (const { id, projectId, userId } of unnamed()) {
    const [owner, user] = [contacts[projectId], users.get(userId)];
    if (owner !== undefined) found[id] = user === undefined ? owner : { ...owner, insteadOf: user.name };
  }
  return found;
}

/** Names by id, including disabled projects. Leaves out projects that Keystone does not show. */
export async function readProjectNames(
  session: Session,
  projectIds: readonly string[],
): Promise<Record<string, string>> {
  return Object.fromEntries(
    Array.from(await readProjects(session, projectIds), ([id, { name }]) => [id, name]),
  );
}

export async function readProjectContacts(
  session: Session,
  projectIds: readonly string[],
): Promise<Record<string, Owner>> {
  return Object.fromEntries(
    [...(await readProjects(session, projectIds))].flatMap(([id, project]) => {
      const contact = ownerByProject(project);
      return contact === undefined ? [] : [[id, contact]];
    }),
  );
}
