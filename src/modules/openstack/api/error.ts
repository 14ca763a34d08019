/** Errors of OpenStack calls, with the service's own message and whether a retry may help. */

import type { HttpResponse } from '../../../core/http-client/client.ts';
import { noResponse } from '../../../core/http-client/error.ts';
import { parseRetryAfter } from '../../../core/http-client/retry-after.ts';
import { CLOUD_UNAVAILABLE, CREDENTIAL_REFUSED } from '../fleet/no-cloud.ts';

export interface OpenStackFault {
  readonly retryable: boolean;
  /** HTTP status; absent if there was no response. */
  readonly status?: number;
  /** The request's id in the logs of OpenStack. */
  readonly requestId?: string;
  /** The service's own message; absent if the response came from something else, such as a proxy. */
  readonly said?: string;
  /** How long the service wants us to wait. */
  readonly retryAfterMs?: number;
  /** Hosts in cells that do not respond to Nova. */
  readonly silentHosts?: readonly string[];
  readonly cause?: unknown;
}

export class OpenStackError extends Error {
  override readonly name = 'OpenStackError';
  declare readonly code?: typeof CLOUD_UNAVAILABLE | typeof CREDENTIAL_REFUSED;
  readonly retryable: boolean;
  readonly status: number | undefined;
  readonly requestId: string | undefined;
  readonly said: string | undefined;
  readonly retryAfterMs: number | undefined;
  readonly silentHosts: readonly string[] | undefined;

  constructor(message: string, fault: OpenStackFault) {
    super(message, fault.cause === undefined ? undefined : { cause: fault.cause });
    this.retryable = fault.retryable;
    this.status = fault.status;
    this.requestId = fault.requestId;
    this.said = fault.said;
    this.retryAfterMs = fault.retryAfterMs;
    this.silentHosts = fault.silentHosts;
    if (fault.retryable && (fault.status === undefined || fault.status >= 500)) this.code = CLOUD_UNAVAILABLE;
    if (fault.status === 401) this.code = CREDENTIAL_REFUSED;
  }
}

/** Error for a response with an error status. `call` names the request: `GET /servers to Nova`. */
export function openStackStatusError(call: string, answer: HttpResponse): OpenStackError {
  const { status } = answer;
  const requestId = header(answer, 'x-openstack-request-id') ?? header(answer, 'x-compute-request-id');
  const said = ownMessage(answer.text);
  const retryAfterMs = parseRetryAfter(header(answer, 'retry-after'), new Date());
  const details = said ?? plainText(answer.text);
  const trace = requestId === undefined ? '' : ` [${requestId}]`;
  return new OpenStackError(`${call} returned ${status}${details && ` with "${details}"`}${trace}`, {
    retryable: isTemporaryStatus(status, said),
    status,
    ...(requestId !== undefined && { requestId }),
    ...(said !== undefined && { said }),
    ...(retryAfterMs !== undefined && { retryAfterMs }),
  });
}

/** Error for a missing or incomplete response. */
export function connectionError(call: string, cause: unknown): OpenStackError {
  const { message, retryable } = noResponse(call, cause, { caKey: 'cacert' });
  return new OpenStackError(message, { retryable, cause });
}

/**
 * Whether the same call may succeed later. A conflict is temporary if the server is busy with a task, but not if its
 * state (stopped, locked) or one of its features (shares, vTPM, SEV, vDPA) forbids the call.
 */
export function isTemporaryStatus(status: number, said = ''): boolean {
  if (status === 409) return !/\bin vm_state\b|\bis locked\b|\bnot supported\b/.test(said);
  return status === 408 || status === 429 || (status >= 500 && status !== 501 && status !== 505);
}

/** Undefined if the service itself says that the resource does not exist. */
export async function unlessGone<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    // A 404 without the service's own message comes from a proxy or a wrong endpoint, and proves nothing.
    if (error instanceof OpenStackError && error.status === 404 && error.said !== undefined) return undefined;
    throw error;
  }
}

export function header(answer: HttpResponse, name: string): string | undefined {
  const value = answer.headers[name];
  return Array.isArray(value) ? value[0] : value;
}

/**
 * The message in the error bodies of OpenStack services:
 * `{"conflictingRequest": {"message": …}}`, `{"error": {"message": …}}`, `{"errors": [{"detail": …}]}`.
 */
function ownMessage(text: string): string | undefined {
  let body: unknown;
  try {
    body = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof body !== 'object' || body === null) return undefined;
  const first: unknown = Object.values(body)[0];
  const fault: unknown = Array.isArray(first) ? first[0] : first;
  if (typeof fault !== 'object' || fault === null) return undefined;
  if ('message' in fault && typeof fault.message === 'string') return oneLine(fault.message);
  if ('detail' in fault && typeof fault.detail === 'string') return oneLine(fault.detail);
  return undefined;
}

function plainText(text: string): string {
  return oneLine(text.replaceAll(/<[^>]*>/g, ' ')).slice(0, 200);
}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ').trim();
}

/** Undefined if it was deleted, or is hidden from our user. */
export async function ifVisible<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof OpenStackError && (error.status === 403 || error.status === 404)) return undefined;
    throw error;
  }
}

/** Undefined if the service refuses, fails or is away. */
export async function ifAnswered<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof OpenStackError) return undefined;
    throw error;
  }
}
