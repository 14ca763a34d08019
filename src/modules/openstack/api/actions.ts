/** Nova's record of a server's actions: who requested them, and why a migration or a start failed. */
import { z } from 'zod';
import type { Server, ServerAction } from '../fleet/cloud.ts';
import { OpenStackError, unlessGone } from './error.ts';
import type { Session } from './session.ts';
import { utc } from './time.ts';

const Actions = z.object({
  instanceActions: z.array(
    z.object({
      action: z.string(),
      request_id: z.string(),
      user_id: z.string().nullish(),
      /** That of the caller's token. */
      project_id: z.string().nullish(),
      start_time: z.string().nullish(),
      /** `Error` if the action has failed. */
      message: z.string().nullish(),
    }),
  ),
});

/** Nova returns `details` since microversion 2.84. */
const Action = z.object({
  instanceAction: z.object({
    events: z
      .array(
        z.object({
          result: z.string().nullish(),
          details: z.string().nullish(),
        }),
      )
      .default([]),
  }),
});

type ActionRows = z.infer<typeof Actions>['instanceActions'];

/** Newest first. Empty if Nova has no record of the server. */
async function listRows(session: Session, serverId: string): Promise<ActionRows> {
  const path = `/servers/${serverId}/os-instance-actions`;
  const all = await unlessGone(session({ service: 'compute', method: 'GET', path }, Actions));
  return all?.instanceActions ?? [];
}

export async function listActions(session: Session, serverId: string): Promise<ServerAction[]> {
  const rows = await listRows(session, serverId);
  const self = await session.userId();
  return rows.map(({ action, request_id: id, user_id: by, start_time: at }) => ({
    id,
    action,
    ours: self !== undefined && by === self,
    ...(by === null && { byNova: true }),
    ...(at && { at: utc(at) }),
  }));
}

/** Nova's message about the latest action of these kinds. Undefined if it did not fail, or the server does not exist. */
export async function readWhyActionFailed(
  session: Session,
  serverId: string,
  kinds: readonly string[],
): Promise<string | undefined> {
  const latest = (await listRows(session, serverId)).find(({ action }) => kinds.includes(action));
  if (latest === undefined) return undefined;
  const path = `/servers/${serverId}/os-instance-actions/${latest.request_id}`;
  const found = await unlessGone(session({ service: 'compute', method: 'GET', path }, Action));
  // Newest first, so the innermost error comes first. The conductor's, which comes last, says little.
  const events = found?.instanceAction.events ?? [];
  const cause = events.find(({ result, details }) => result === 'Error' && details);
  return cause?.details?.trim();
}

type PauseRecord = Pick<Server, 'wasMovedWhilePaused' | 'isPausedByOwner'>;

/** Empty unless the paused server has been live-migrated since its pause. Without the right to see that, it may have been. */
export async function readPause(session: Session, serverId: string, projectId: string): Promise<PauseRecord> {
  try {
    const rows = (await listRows(session, serverId)).filter(({ message }) => !message);
    const latest = rows.find(({ action }) => action === 'pause' || action === 'live-migration');
    if (latest?.action !== 'live-migration') return {};
    const pause = findOriginalPause(rows, await session.userId());
    return { wasMovedWhilePaused: true, ...(pause?.project_id === projectId && { isPausedByOwner: true }) };
  } catch (error) {
    if (error instanceof OpenStackError && error.status === 403) return { wasMovedWhilePaused: true };
    throw error;
  }
}

/** Where we have unpaused the server and paused it again, the pause before that still counts. */
function findOriginalPause(rows: ActionRows, self: string | undefined): ActionRows[number] | undefined {
  const changes = rows.filter(({ action }) => action === 'pause' || action === 'unpause');
  const isOurs = (index: number, action: string): boolean =>
    changes[index]?.action === action && changes[index].user_id === self;
  return changes.find(
    ({ action }, index) => action === 'pause' && !(isOurs(index, 'pause') && isOurs(index + 1, 'unpause')),
  );
}
