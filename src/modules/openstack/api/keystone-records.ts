/**
 * Reads Keystone's users and projects by their ids. Many are taken from a list, but a list proves nothing about an id
 * that it lacks: `list_limit` may have cut it, and with a backend for each domain it has only the users of our own
 * domain. Every such id is therefore asked for by itself, as all are if the list is refused or fails.
 */

import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { memoizeWeakly } from '../../../common/memoize.ts';
import type { KnownProject, KnownUser } from '../fleet/owners.ts';
import { ifAnswered, ifVisible } from './error.ts';
import type { Session } from './session.ts';

const PARALLEL = 8;

/**
 * Keystone 27 and later cut a list at `max_db_limit`, which is 1,000 by default, but say so only if the request has a limit.
 * Older ones ignore the parameter.
 */
export const FIRST_PAGE: Readonly<Record<string, string>> = { limit: '1000' };

const User = z.object({ name: z.string(), email: z.string().nullish(), enabled: z.boolean().optional() });

const Project = z.object({
  name: z.string(),
  email: z.unknown().optional(),
  description: z.string().nullish(),
  enabled: z.boolean().optional(),
});

const Links = z.object({ next: z.string().nullish() }).optional();

interface RecordKind<Row> {
  readonly path: string;
  /** Up to this many ids are asked for one by one, because that is cheaper than the list may be. */
  readonly few: number;
  readonly one: z.ZodType<Row>;
  readonly page: z.ZodType<{
    readonly rows: readonly (Row & { readonly id: string })[];
    readonly next: string | null | undefined;
  }>;
}

const USERS: RecordKind<KnownUser> = {
  path: '/users',
  // Users may come from the LDAP directory of a whole organisation, however small the cloud is.
  few: 100,
  one: z.object({ user: User }).transform(({ user }) => user),
  page: z
    .object({ users: z.array(User.extend({ id: z.string() })), links: Links })
    .transform(({ users, links }) => ({ rows: users, next: links?.next })),
};

const PROJECTS: RecordKind<KnownProject> = {
  path: '/projects',
  few: PARALLEL,
  one: z.object({ project: Project }).transform(({ project }) => project),
  page: z
    .object({ projects: z.array(Project.extend({ id: z.string() })), links: Links })
    .transform(({ projects, links }) => ({ rows: projects, next: links?.next })),
};

/** By the ids that were asked for. */
const projectReadsOf = memoizeWeakly<Session, Map<string, Promise<ReadonlyMap<string, KnownProject>>>>(
  () => new Map(),
);

/** Leaves out the users that Keystone does not show. */
export function readUsers(session: Session, ids: readonly string[]): Promise<ReadonlyMap<string, KnownUser>> {
  return readRecords(session, USERS, ids);
}

/** Leaves out the projects that Keystone does not show. Calls for the same ids at the same time share their requests. */
export function readProjects(
  session: Session,
  ids: readonly string[],
): Promise<ReadonlyMap<string, KnownProject>> {
  const [reads, key] = [projectReadsOf(session), ids.join()];
  return reads.getOrInsertComputed(key, () =>
    readRecords(session, PROJECTS, ids).finally(() => reads.delete(key)),
  );
}

async function readRecords<Row>(
  session: Session,
  kind: RecordKind<Row>,
  ids: readonly string[],
): Promise<Map<string, Row>> {
  const wanted = new Set(ids.filter((id) => id !== ''));
  const found = await findInList(session, kind, wanted);
  await mapWithLimit([...wanted.difference(found)], PARALLEL, async (id) => {
    const path = `${kind.path}/${encodeURIComponent(id)}`;
    const row = await ifVisible(session({ service: 'identity', method: 'GET', path }, kind.one));
    if (row !== undefined) found.set(id, row);
  });
  // The order of the answers must not show in the result.
  return new Map([...wanted].flatMap((id) => (found.has(id) ? [[id, found.get(id)!]] : [])));
}

/** Keystone 27 and later link to a next page. It is read only if the last page has saved requests. */
async function findInList<Row>(
  session: Session,
  { path, few, page }: RecordKind<Row>,
  wanted: ReadonlySet<string>,
): Promise<Map<string, Row>> {
  const found = new Map<string, Row>();
  if (wanted.size <= few) return found;
  let query = FIRST_PAGE;
  while (wanted.size - found.size > PARALLEL) {
    // It is not repeated, because an LDAP server that is over its size limit makes it fail with a 500 every time.
    const answer = await ifAnswered(
      session({ service: 'identity', method: 'GET', path, query, once: true }, page),
    );
    const countBefore = found.size;
    for (const row of answer?.rows ?? []) if (wanted.has(row.id)) found.set(row.id, row);
    // Only the marker is used, because the link's host may not be reachable from here.
    const marker = URL.parse(answer?.next ?? '', 'http://service')?.searchParams.get('marker');
    if (!marker || found.size === countBefore) break;
    query = { ...FIRST_PAGE, marker };
  }
  return found;
}
