/** Finds the users who sign in through an identity provider. Keystone's plain list of users does not say so. */

import { z } from 'zod';
import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { ifAnswered } from './error.ts';
import { FIRST_PAGE } from './keystone-records.ts';
import type { ServiceCall, Session } from './session.ts';

const PARALLEL = 8;
/** Up to this many users are asked for one by one. */
const FEW = 4;

const Ids = z.array(z.object({ id: z.string() }).transform(({ id }) => id));
/** A list that Keystone has cut does not pass. */
const WholeList = z.object({ truncated: z.literal(false).optional() });
const Providers = WholeList.extend({
  identity_providers: z.array(z.object({ id: z.string(), domain_id: z.string() })),
});
const Users = WholeList.extend({ users: Ids });
const User = z.object({ user: z.object({ federated: z.array(z.unknown()).default([]) }) });

/** Whether each user is federated. Leaves out those about whom Keystone gives no answer. */
export async function findFederatedUsers(
  session: Session,
  userIds: readonly string[],
): Promise<ReadonlyMap<string, boolean>> {
  const ids = [...new Set(userIds)];
  const listed = ids.length > FEW ? await ifAnswered(listFederatedUsers(session, ids.length)) : undefined;
  if (listed !== undefined) return new Map(ids.map((id) => [id, listed.has(id)]));
  const answers = await mapWithLimit(ids, PARALLEL, async (id) => {
    const answer = await ifAnswered(session(read(`/users/${encodeURIComponent(id)}`), User));
    return answer === undefined ? [] : [[id, answer.user.federated.length > 0] as const];
  });
  return new Map(answers.flat());
}

/** Undefined if that would take more requests than `most`. */
async function listFederatedUsers(session: Session, most: number): Promise<Set<string> | undefined> {
  const providers = (await session(read('/OS-FEDERATION/identity_providers', FIRST_PAGE), Providers))
    .identity_providers;
  // With a backend for each domain, a list that names no domain has only the users of ours.
  const filters = providers.flatMap(({ id, domain_id }): Record<string, string>[] => [
    { idp_id: id },
    { idp_id: id, domain_id },
  ]);
  if (filters.length > most) return undefined;
  const lists = await mapWithLimit(filters, PARALLEL, (filter) =>
    session(read('/users', { ...FIRST_PAGE, ...filter }), Users),
  );
  return new Set(lists.flatMap(({ users }) => users));
}

function read(path: string, query?: ServiceCall['query']): ServiceCall {
  return { service: 'identity', method: 'GET', path, once: true, ...(query && { query }) };
}
