/** Actions on servers in Nova: cold migration, unrescue, pause, unpause, stop and start. */
import { z } from 'zod';
import { OpenStackError } from './error.ts';
import { readServerRow } from './servers.ts';
import type { Session } from './session.ts';

/** If `serviceHost` is null, the scheduler chooses. */
export async function requestColdMigration(
  session: Session,
  id: string,
  serviceHost: string | null,
): Promise<void> {
  // Nova accepts a host since 2.56. Without one, `null` works with every version.
  const body = { migrate: serviceHost === null ? null : { host: serviceHost } };
  await session(
    { service: 'compute', method: 'POST', path: `/servers/${id}/action`, body, startsMigration: true },
    z.unknown(),
  );
}

/** Does nothing if no resize or cold migration awaits confirmation. */
export async function confirmResize(session: Session, id: string): Promise<void> {
  await actUnless(session, { id, body: { confirmResize: null } }, (status) => status !== 'VERIFY_RESIZE');
}

/** Does nothing if the server is not in rescue mode. */
export async function unrescueServer(session: Session, id: string): Promise<void> {
  await actUnless(session, { id, body: { unrescue: null } }, (status) => status !== 'RESCUE');
}

/** Does nothing if the server is paused. Nova checks its policy before it looks at the state. */
export async function requestServerPause(session: Session, id: string): Promise<void> {
  await actUnless(session, { id, body: { pause: null } }, (status) => status === 'PAUSED');
}

/** Does nothing if the server is not paused. */
export async function requestServerUnpause(session: Session, id: string): Promise<void> {
  await actUnless(session, { id, body: { unpause: null } }, (status) => status !== 'PAUSED');
}

/** Does nothing if the server is stopped or no longer exists. */
export async function requestServerStop(session: Session, id: string): Promise<void> {
  await actUnless(session, { id, body: { 'os-stop': null } }, (status) => status === 'SHUTOFF');
}

/** Does nothing if the server is running or no longer exists. */
export async function requestServerStart(session: Session, id: string): Promise<void> {
  await actUnless(session, { id, body: { 'os-start': null } }, (status) => status === 'ACTIVE');
}

const CONFLICTS = [400, 404, 409];

/** Ignores a conflict if the server is already in the wanted state. */
async function actUnless(
  session: Session,
  { id, body }: { id: string; body: object },
  holds: (status: string) => boolean,
): Promise<void> {
  try {
    await act(session, id, body);
  } catch (error) {
    if (!(error instanceof OpenStackError) || !CONFLICTS.includes(error.status ?? 0)) throw error;
    const server = await readServerRow(session, id);
    if (server !== undefined && !holds(server.status)) throw error;
  }
}

async function act(session: Session, id: string, body: object): Promise<void> {
  await session({ service: 'compute', method: 'POST', path: `/servers/${id}/action`, body }, z.unknown());
}
