/**
 * The stream that tells open pages to fetch themselves again. Its events carry no data, so pages are rendered in one way
 * only, and a revoked session learns nothing from a stream that is still open.
 */
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { isValidRunId, jobOfRun } from '../../common/run-names.ts';
import type { App, ServerContext } from '../http/context.ts';
import { mayRead } from '../http/permissions.ts';
import { Problem } from '../http/problem.ts';
import { resultIfAvailable } from '../http/redis-timeout.ts';
import { formValuesOf } from './parts/form-values.ts';
import { FILTERING_PAGE, MAX_WATCHED_LOGS } from './respond.ts';

export function addEventRoute(app: App, context: ServerContext): void {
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
    const { logs = '' } = formValuesOf(query);
    const runs = logs
      .split(',', MAX_WATCHED_LOGS)
      .filter((id) => isValidRunId(id) && visitor !== undefined && mayRead(visitor.may, jobOfRun(id)));
    return reply.send(
      Readable.from(changes(context, runs, AbortSignal.any([disconnected.signal, context.closing]))),
    );
  });
}

/** Fires when the revision changes, when the log of one of `runs` grows, and at every heartbeat, because time passes. */
async function* changes(
  { engine, ask, limits }: ServerContext,
  runs: readonly string[],
  signal: AbortSignal,
): AsyncGenerator<string> {
  const sizeOf = async (run: string) => (await engine.logs.readMerged(run, 0, 0)).size;
  const readState = async () => (await Promise.all([engine.revision(), ...runs.map(sizeOf)])).join();
  let seen: string | undefined;
  let sentAt = Number.NEGATIVE_INFINITY;
  while (!signal.aborted) {
    const state = await resultIfAvailable(ask(readState));
    if (state !== seen || performance.now() - sentAt >= limits.heartbeatMs) {
      [seen, sentAt] = [state, performance.now()];
      yield 'event: changed\ndata:\n\n';
    }
    await sleep(runs.length > 0 ? limits.outputMs : limits.liveMs, undefined, { signal }).catch(() => {});
  }
}
