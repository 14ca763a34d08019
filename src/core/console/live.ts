/**
 * The stream that tells open pages to fetch themselves again. Its events carry no data, so pages are rendered in one way
 * only, and a revoked session learns nothing from a stream that is still open.
 */
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { App, ServerContext } from '../http/context.ts';
import { Problem } from '../http/problem.ts';
import { resultIfAvailable } from '../http/redis-timeout.ts';
import { PAGE } from './respond.ts';

export function addEventRoute(app: App, context: ServerContext): void {
  let streams = 0;
  app.get('/events', { ...PAGE, exposeHeadRoute: false }, (_, reply) => {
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
    return reply.send(
      Readable.from(changes(context, AbortSignal.any([disconnected.signal, context.closing]))),
    );
  });
}

/** Also fires at every heartbeat, because times and logs change without a new revision. */
async function* changes({ engine, ask, limits }: ServerContext, signal: AbortSignal): AsyncGenerator<string> {
  let seen: string | undefined;
  let sentAt = Number.NEGATIVE_INFINITY;
  while (!signal.aborted) {
    const revision = await resultIfAvailable(ask(() => engine.revision()));
    if (revision !== seen || performance.now() - sentAt >= limits.heartbeatMs) {
      [seen, sentAt] = [revision, performance.now()];
      yield 'event: changed\ndata:\n\n';
    }
    await sleep(limits.liveMs, undefined, { signal }).catch(() => {});
  }
}
