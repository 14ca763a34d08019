/** Reads from Keystone's effective roles, which include groups and inheritance, whether creators are still members. */

import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import {
  type Creator,
  creatorKey,
  dependsOnFederation,
  judgeMembership,
  type Membership,
  type RoleSighting,
} from '../fleet/membership.ts';
import { ifAnswered } from './error.ts';
import { findFederatedUsers } from './federated-users.ts';
import type { Session } from './session.ts';

const PARALLEL = 8;
/** Up to this many users are asked for one by one, because the list of all roles grows with the cloud. */
const FEW_USERS = { usually: 100, ofWholeCloud: 4 };
/**
 * When it lists all roles, Keystone cuts the members of each group at `list_limit` without saying so. We assume that no
 * site has a lower limit than this.
 */
const LARGE_GROUP = 50;

const Id = z.object({ id: z.string() });
const Assignments = z
  .object({
    role_assignments: z.array(
      z.object({
        user: Id.optional(),
        scope: z.object({ project: Id.optional() }),
        /** `membership` is `…/groups/GROUP/users/USER`. */
        links: z.object({ membership: z.string().optional() }).optional(),
      }),
    ),
  })
  .transform(({ role_assignments }) =>
    role_assignments.flatMap(({ user, scope: { project }, links }): Role[] => {
      const group = /\/groups\/([^/]+)\/users\//.exec(links?.membership ?? '')?.[1];
      return user && project ? [{ userId: user.id, projectId: project.id, group }] : [];
    }),
  );

interface Role {
  readonly userId: string;
  readonly projectId: string;
  readonly group: string | undefined;
}

/** By `creatorKey`. Without the creators about whom Keystone has given no answer. */
type Sightings = Map<string, RoleSighting>;

export async function readMemberships(
  session: Session,
  creators: readonly Creator[],
  { ofWholeCloud = false }: { readonly ofWholeCloud?: boolean | undefined } = {},
): Promise<Record<string, Membership>> {
  const few = ofWholeCloud ? FEW_USERS.ofWholeCloud : FEW_USERS.usually;
  const isMany = new Set(creators.map(({ userId }) => userId)).size > few;
  const sightings = await (isMany ? findInList(session, creators) : findByUser(session, creators));
  const seen = creators.flatMap((creator) => {
    const sighting = sightings.get(creatorKey(creator));
    return sighting === undefined ? [] : [{ ...creator, sighting }];
  });
  const federated = await findFederatedUsers(
    session,
    seen.filter(({ last, sighting }) => dependsOnFederation(last, sighting)).map(({ userId }) => userId),
  );
  return Object.fromEntries(
    seen.flatMap((one) => {
      const membership = judgeMembership(one.last, one.sighting, federated.get(one.userId));
      return membership === undefined ? [] : [[creatorKey(one), membership]];
    }),
  );
}

async function findInList(session: Session, creators: readonly Creator[]): Promise<Sightings> {
  const roles = (await listRoles(session)) ?? [];
  // Our own user has a role, so an empty list is no answer either.
  if (roles.length === 0) return new Map();
  const listed = new Set(roles.map(creatorKey));
  const mayBeCut = projectsWithLargeGroups(roles);
  const sightings: Sightings = new Map();
  const doubtful: Creator[] = [];
  for (const creator of creators) {
    const key = creatorKey(creator);
    const wouldLeave = creator.last === undefined || creator.last === 'member';
    if (listed.has(key)) sightings.set(key, 'role');
    else if (wouldLeave && mayBeCut.has(creator.projectId)) doubtful.push(creator);
    else sightings.set(key, 'none');
  }
  return new Map([...sightings, ...(await findByUser(session, doubtful))]);
}

function projectsWithLargeGroups(roles: readonly Role[]): Set<string> {
  const large = Map.groupBy(roles, ({ group }) => group)
    .entries()
    .filter(
      ([group, rows]) => group !== undefined && new Set(rows.map(({ userId }) => userId)).size >= LARGE_GROUP,
    );
  return new Set(large.flatMap(([, rows]) => rows.map(({ projectId }) => projectId)));
}

async function findByUser(session: Session, creators: readonly Creator[]): Promise<Sightings> {
  const sightings: Sightings = new Map();
  const byUser = Map.groupBy(creators, ({ userId }) => userId);
  await mapWithLimit([...byUser], PARALLEL, async ([userId, inProjects]) => {
    const roles = await listRoles(session, { 'user.id': userId });
    if (roles === undefined) return;
    for (const creator of inProjects) {
      const here = roles.filter(({ projectId }) => projectId === creator.projectId);
      const otherwise = here.length > 0 ? 'some group' : 'none';
      sightings.set(creatorKey(creator), here.some(({ group }) => group === undefined) ? 'role' : otherwise);
    }
  });
  return sightings;
}

/** It is not repeated, because the last answer can stand in. */
function listRoles(
  session: Session,
  filter: Readonly<Record<string, string>> = {},
): Promise<Role[] | undefined> {
  const query = { effective: 'true', ...filter };
  return ifAnswered(
    session(
      { service: 'identity', method: 'GET', path: '/role_assignments', query, once: true },
      Assignments,
    ),
  );
}
