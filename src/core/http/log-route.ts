/** Route for the log of a run: the whole log, a byte range, a stream that follows it, or the output as text. */

import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { isValidRunId } from '../../common/run-names.ts';
import { readLog } from '../actions/queries.ts';
import { OutputReader, type OutputSelection } from '../actions/run-output.ts';
import { isOver } from '../engine/runs/runs.ts';
import { type ByteRange, parseRange } from './byte-range.ts';
import { type App, ERROR_RESPONSES, type ServerContext } from './context.ts';
import { runNotFound } from './find-run.ts';
import { followLog } from './follow-log.ts';
import { Problem } from './problem.ts';
import { RunParams } from './schemas.ts';

const NDJSON = 'application/x-ndjson';
const EVENTS = 'text/event-stream';
const TEXT = 'text/plain';
const CHUNK_BYTES = 256 * 1024;
/** Limits what is buffered for slow clients by bytes instead of chunks. */
const BYTE_STREAM = { objectMode: false, highWaterMark: CHUNK_BYTES };

const LogHeaders = z.looseObject({
  range: z
    .string()
    .optional()
    .describe(
      'The byte range of the log to return. For example, `bytes=1000-` returns everything after the first 1000 bytes, or status 416 if there is nothing more yet',
    ),
  'last-event-id': z
    .string()
    .regex(/^\d{1,15}$/)
    .optional()
    .describe(
      'The byte offset from which to continue streaming the log. Use the ID of the last event that you received',
    ),
});

const OutputQuery = z.looseObject({
  host: z.string().optional().describe('With Accept: text/plain, return only the output of this host'),
  step: z
    .string()
    .optional()
    .describe('With Accept: text/plain, return only the output of the step with this name'),
});

const LOG = {
  [TEXT]: {
    schema: z
      .string()
      .describe(
        'What the commands of the run and of its child runs printed. With several hosts, it is grouped by host, and each line starts with `HOST: `',
      ),
  },
  [NDJSON]: { schema: z.string().describe('The log of the run, with one JSON object per line') },
  [EVENTS]: {
    schema: z
      .string()
      .describe(
        'One event for each log line. The event id is the byte offset after that line. An `end` event is sent when the run has ended',
      ),
  },
};

export function addLogRoute(app: App, context: ServerContext): void {
  const { engine, ask, limits } = context;
  let followers = 0;

  function follow(id: string, from: number, reply: FastifyReply): FastifyReply {
    // A client that disconnected during the query to Redis emits no further `close`.
    if (reply.raw.destroyed) return reply.code(204).send();
    if (followers >= limits.followers) {
      throw new Problem(
        'too-many-requests',
        `${limits.followers} logs are already being followed; try again later`,
      );
    }
    followers += 1;
    const disconnected = new AbortController();
    reply.raw.once('close', () => {
      followers -= 1;
      disconnected.abort();
    });
    const signal = AbortSignal.any([disconnected.signal, context.closing]);
    reply.headers({ 'cache-control': 'no-store', 'x-accel-buffering': 'no' }).type(EVENTS);
    return reply.send(Readable.from(followLog(context, { run: id, from, signal }), BYTE_STREAM));
  }

  function sendBytes(id: string, range: ByteRange, reply: FastifyReply): FastifyReply {
    reply.headers({ 'accept-ranges': 'bytes', 'content-length': range.end - range.start }).type(NDJSON);
    return reply.send(Readable.from(bytesOf(context, id, range), BYTE_STREAM));
  }

  function sendOutput(id: string, selection: OutputSelection, reply: FastifyReply): FastifyReply {
    reply.header('x-content-type-options', 'nosniff').type(`${TEXT}; charset=utf-8`);
    return reply.send(Readable.from(new OutputReader(engine, id, selection).read(), BYTE_STREAM));
  }

  app.route({
    method: 'GET',
    url: '/api/v1/runs/:id/log',
    schema: {
      operationId: 'getRunLog',
      summary:
        'Read the log of a run, follow it (Accept: text/event-stream), or read the output of its commands (Accept: text/plain)',
      params: RunParams,
      querystring: OutputQuery,
      headers: LogHeaders,
      response: {
        200: {
          description: 'The whole log of the run, a stream of log lines as they are written, or the output',
          content: LOG,
        },
        204: z.null().describe('The run has ended and its whole log was sent. Do not reconnect'),
        206: { description: 'The requested byte range of the log', content: { [NDJSON]: LOG[NDJSON] } },
        ...ERROR_RESPONSES,
      },
    },
    handler: async (request, reply) => {
      const { id } = request.params;
      const state = isValidRunId(id) ? await ask(() => engine.runs.state(id)) : undefined;
      if (state === undefined) throw runNotFound(engine, id);
      const { size } = await ask(() => engine.logs.readMerged(id, 0, 0));
      reply.header('vary', 'accept');

      if (request.headers.accept?.includes(EVENTS)) {
        const from = Number(request.headers['last-event-id'] ?? 0);
        if (from > 0 && from >= size && isOver(state)) return reply.code(204).send(null);
        return follow(id, from, reply);
      }

      // Some HTTP libraries list this type after JSON by default, and must still get the log.
      if (request.headers.accept?.startsWith(TEXT)) return sendOutput(id, request.query, reply);

      const range = parseRange(request.headers.range, size);
      if (range === 'none') {
        throw new Problem('no-such-bytes', `The log currently has ${size} bytes`, {
          headers: { 'content-range': `bytes */${size}` },
        });
      }
      if (range !== undefined) {
        reply.code(206).header('content-range', `bytes ${range.start}-${range.end - 1}/${size}`);
      }
      return sendBytes(id, range ?? { start: 0, end: size }, reply);
    },
  });
}

/** If the file shrinks meanwhile, the response ends short of its content length, which clients notice. */
async function* bytesOf({ engine }: ServerContext, run: string, range: ByteRange): AsyncGenerator<Buffer> {
  for await (const { text } of readLog(engine, run, range)) yield text;
}
