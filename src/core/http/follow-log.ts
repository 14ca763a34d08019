/**
 * The growing log of a run as server-sent events, one per line. The id of an event is the byte offset after its line, so
 * a client that reconnects with `Last-Event-ID` misses no line and gets none twice.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isOver } from '../engine/runs/runs.ts';
import type { ServerContext } from './context.ts';
import { resultIfAvailable } from './redis-timeout.ts';

const CHUNK_BYTES = 256 * 1024;
const RECONNECT_MS = 1000;
const NEWLINE = '\n'.charCodeAt(0);

export interface FollowLogOptions {
  readonly run: string;
  /** First byte to send. */
  readonly from: number;
  /** Aborts when the client has disconnected. */
  readonly signal: AbortSignal;
}

/** Ends with an event `end` when the run is over; without one when the server closes or the client disconnects. */
export async function* followLog(
  { engine, ask, limits }: ServerContext,
  { run, from, signal }: FollowLogOptions,
): AsyncGenerator<string> {
  const { heartbeatMs, pollMs } = limits;
  yield `retry: ${RECONNECT_MS}\n\n`;
  let sentAt = performance.now();
  let at = from;
  let pending = Buffer.alloc(0);
  while (!signal.aborted) {
    // Reads the state before the log, so that every line is sent before the event `end`.
    const state = await resultIfAvailable(ask(() => engine.runs.state(run)));
    let over = state !== undefined && isOver(state);
    for (;;) {
      const read = () => engine.logs.readMerged(run, at + pending.length, CHUNK_BYTES);
      const chunk = await (engine.logs.isShared ? resultIfAvailable(ask(read)) : read());
      over &&= chunk !== undefined;
      if (chunk === undefined || chunk.text.length === 0 || signal.aborted) break;
      pending = Buffer.concat([pending, chunk.text]);
      const complete = pending.lastIndexOf(NEWLINE) + 1;
      if (complete === 0) continue;
      yield eventsOf(pending.subarray(0, complete), at);
      at += complete;
      pending = pending.subarray(complete);
      sentAt = performance.now();
    }
    if (over) {
      yield `event: end\ndata: ${JSON.stringify({ state })}\n\n`;
      return;
    }
    if (performance.now() - sentAt >= heartbeatMs) {
      yield ':\n\n';
      sentAt = performance.now();
    }
    await sleep(pollMs, undefined, { signal }).catch(() => {});
  }
}

/** One event per line; `at` is the byte offset of the first. */
function eventsOf(lines: Buffer, at: number): string {
  const events: string[] = [];
  for (let start = 0; start < lines.length;) {
    const end = lines.indexOf(NEWLINE, start) + 1;
    events.push(`id: ${at + end}\ndata: ${lines.toString('utf8', start, end - 1)}\n\n`);
    start = end;
  }
  return events.join('');
}
