/**
 * The stream that tells open pages to fetch themselves again. Its events carry no data, so pages are rendered in one way
 * only, and a revoked session learns nothing from a stream that is still open.
 */
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { isValidRunId, jobOfRun } from '../../common/run-names.ts';
import type { App } from '../http/context.ts';
import { mayRead } from '../http/permissions.ts';
import { Problem } from '../http/problem.ts';
import { resultIfAvailable } from '../http/redis-timeout.ts';
import { formValuesOf } from './parts/form-values.ts';
import { FILTERING_PAGE, MAX_WATCHED_LOGS } from './respond.ts';
import type { ConsoleContext } from './visit.ts';

const TIMER_SLACK_MS = 2;

/** Gives a text that changes whenever something that a page shows may have changed. */
type ReadState = () => Promise<string>;

export function addEventRoute(app: App, context: ConsoleContext): void {
  const readTableState = tableStateReader(context);
  let streams = 0;
  app.get('/events', { ...FILTERING_PAGE, exposeHeadRoute: false }, ({ query, visitor }, reply) => {
    // A client that disconnected during authentication emits no further `close`.
    if (reply.raw.destroyed) return reply.code(204).send();
    if (streams >= context.limits.followers)
      throw new Problem('too-many-requests', `${streams} pages are already receiving live updates`);
    streams += 1;
    const disconnected = new AbortController();
    reply.raw.once('close', () => {
      streams -= 1;
      disconnected.abort();
    });
    reply.headers({ 'cache-control': 'no-store', 'x-accel-buffering': 'no' }).type('text/event-stream');
    const { logs = '', only } = formValuesOf(query);
    const runs = logs
      .split(',', MAX_WATCHED_LOGS)
      .filter((id) => isValidRunId(id) && visitor !== undefined && mayRead(visitor.may, jobOfRun(id)));
    const readState = only === 'tables' ? readTableState : fullStateReader(context, runs);
    const everyMs = runs.length > 0 ? context.limits.outputMs : context.limits.liveMs;
    return reply.send(
      Readable.from(
        changes(context, { readState, everyMs }, AbortSignal.any([disconnected.signal, context.closing])),
      ),
    );
  });
}

/** Returns the state of a page that shows only tables. Its frame also has the number of needs, which runs can change. */
function tableStateReader({ engine, readOverview }: ConsoleContext): ReadState {
  let counted: { readonly runs: string; readonly needs: Promise<number> } | undefined;
  const countNeeds = async () => (await readOverview()).needs.length;
  return async () => {
    const { tables, runs } = await engine.coarseRevision();
    if (counted?.runs !== runs) counted = { runs, needs: countNeeds() };
    const needs = await counted.needs.catch((error: unknown) => {
      counted = undefined;
      throw error;
    });
    return `${tables} ${needs}`;
  };
}

/** Returns the state of any other page: the revision, and the sizes of the logs of `runs`. */
function fullStateReader({ engine }: ConsoleContext, runs: readonly string[]): ReadState {
  const sizeOf = async (run: string) => (await engine.logs.readMerged(run, 0, 0)).size;
  return async () => (await Promise.all([engine.revision(), ...runs.map(sizeOf)])).join();
}

/**
 * Fires when the state changes, and at every heartbeat, because time passes. All streams keep the same beat, so that
 * their pages share one reading of the overview.
 */
async function* changes(
  { ask, limits }: ConsoleContext,
  { readState, everyMs }: { readonly readState: ReadState; readonly everyMs: number },
  signal: AbortSignal,
): AsyncGenerator<string> {
  let seen: string | undefined;
  while (!signal.aborted) {
    const beat = Math.floor(performance.now() / limits.heartbeatMs);
    const state = `${beat} ${await resultIfAvailable(ask(readState))}`;
    if (state !== seen) {
      seen = state;
      yield 'event: changed\ndata:\n\n';
    }
    // A timer may fire a little early, and must not end the same interval twice.
    const pauseMs = everyMs - (performance.now() % everyMs) + TIMER_SLACK_MS;
    await sleep(pauseMs, undefined, { signal }).catch(() => {});
  }
}
