/** Sends requests to OpenStack with retries where they are safe, and parses the responses. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { z } from 'zod';
import type { HttpRequest, HttpResponse, SendHttpRequest } from '../../../core/http-client/client.ts';
import { connectionError, OpenStackError, openStackStatusError } from './error.ts';
import { pauseBeforeRetry, type Timing } from './retry.ts';

interface RetriedRequest {
  /** Name for errors: `Nova: GET /servers/detail`. */
  readonly name: string;
  readonly method: HttpRequest['method'];
  readonly url: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: object;
  /** Sending it twice has the same effect as sending it once. */
  readonly idempotent: boolean;
  readonly answerMs: number;
}

/** Returns successful responses, and throws an OpenStackError otherwise. */
export type Send = (request: RetriedRequest) => Promise<HttpResponse>;

export function openRequester(timing: Timing, exchange: SendHttpRequest): Send {
  return async function send(request) {
    const began = Date.now();
    for (let tries = 1; ; tries++) {
      try {
        return await attempt(request);
      } catch (error) {
        if (!(error instanceof OpenStackError)) throw error;
        const elapsedMs = Date.now() - began;
        const { idempotent } = request;
        const pauseMs = pauseBeforeRetry({
          error,
          idempotent,
          tries,
          elapsedMs,
          timing,
          random: Math.random(),
        });
        if (pauseMs === undefined) throw error;
        await sleep(pauseMs);
      }
    }
  };

  async function attempt({
    name,
    method,
    url,
    query,
    headers,
    body,
    answerMs,
  }: RetriedRequest): Promise<HttpResponse> {
    const target = new URL(url);
    for (const [key, value] of Object.entries(query ?? {})) target.searchParams.set(key, value);
    const content = body && { 'content-type': 'application/json' };
    let answer: HttpResponse;
    try {
      answer = await exchange({
        method,
        url: target,
        headers: { accept: 'application/json', ...content, ...headers },
        ...(body && { body: JSON.stringify(body) }),
        connectMs: timing.connectMs,
        answerMs,
      });
    } catch (error) {
      throw connectionError(`${name} at ${target.host}`, error);
    }
    if (answer.status < 200 || answer.status > 299) throw openStackStatusError(name, answer);
    return answer;
  }
}

/** Parses the body of a response. Throws an OpenStackError that says what does not match the schema. */
export function parseResponse<T>(name: string, answer: HttpResponse, schema: z.ZodType<T>): T {
  const { status } = answer;
  let body: unknown;
  try {
    if ('body' in answer) body = answer.body;
    else if (answer.text !== '') body = JSON.parse(answer.text);
  } catch {
    // The response probably comes from a proxy, so a retry may succeed.
    const retryable = true;
    throw new OpenStackError(`${name} returned ${status} without valid JSON`, { retryable, status });
  }
  const read = schema.safeParse(body);
  if (read.success) return read.data;
  const faults = read.error.issues.slice(0, 3).map(({ path, message }) => `${path.join('.')}: ${message}`);
  throw new OpenStackError(`${name} returned an unexpected response (${faults.join('; ')})`, {
    retryable: false,
    status,
  });
}
