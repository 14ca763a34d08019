/** Operator actions on sessions of the web console. They need nothing but Redis. */

import { z } from 'zod';
import { formatCount } from '../../common/format.ts';
import { type RecordOf, Timestamp } from '../../common/record-type.ts';
import { RefusedError } from '../engine/errors.ts';
import type { ConsoleSession } from '../engine/sessions.ts';
import { defineRedisAction, ReasonBody } from './action.ts';

const SessionSchema = z
  .object({
    id: z.string().describe('The ID of the web console session. It cannot be used to sign in'),
    name: z.string(),
    method: z.enum(['token', 'oidc']),
    address: z.string().describe('The IP address from which the user signed in'),
    createdAt: Timestamp,
    usedAt: Timestamp.describe('When the session was last used, accurate to ten minutes'),
    expiresAt: Timestamp,
  })
  .meta({ id: 'Session', description: 'A browser that is signed in to the console' });

export const LIST_SESSIONS = defineRedisAction({
  id: 'sessions',
  redis: 'reads',
  route: ['GET', '/sessions', 'List sessions of the web console, the most recently used first'],
  result: z.array(SessionSchema),
  run: async (_, { engine, now }) => (await engine.sessions.list(now)).map(withoutCredential),
  description: 'Lists sessions of the web console.',
  print(sessions) {
    if (sessions.length === 0) return ['Nobody is signed in.'];
    const rows = sessions.map(({ name, method, address, usedAt, id }) => [
      name,
      method,
      address,
      { at: usedAt },
      id,
    ]);
    return [{ columns: ['name', 'method', 'from', 'last used', 'id'], rows }];
  },
});

export const END_SESSIONS = defineRedisAction({
  id: 'endSessions',
  redis: 'changes',
  history: 'It concerns no host.',
  route: ['DELETE', '/sessions/:who', 'End one session by its id, or all sessions of a user by name'],
  params: z.object({ who: z.string().min(1) }),
  body: ReasonBody,
  result: z.object({ ended: z.array(SessionSchema) }),
  async run({ who, why }, { engine, by, via, now }) {
    const ended = (await engine.sessions.list(now)).filter(({ id, name }) => id === who || name === who);
    if (ended.length === 0)
      throw new RefusedError(
        `no session has the name or id ${JSON.stringify(who)}; see: nightshift sessions`,
      );
    for (const { id, name } of ended)
      await engine.sessions.end(id, { by, via, why, did: `ended a session of ${name}` });
    return { ended: ended.map(withoutCredential) };
  },
  description:
    'Ends one session by its id, or all sessions of a user by name. The user can sign in again as long as their token ' +
    'or group is in the configuration.',
  print: ({ ended }) => [`Ended ${formatCount(ended.length, 'session')} of ${ended[0]?.name}.`],
});

function withoutCredential({ credential, ...session }: ConsoleSession): RecordOf<typeof SessionSchema> {
  return { ...session, method: 'issuer' in credential ? 'oidc' : 'token' };
}
