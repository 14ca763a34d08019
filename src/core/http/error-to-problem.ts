/** Maps errors to problem documents. Unexpected errors reveal nothing internal. */
import { UserError } from '../../common/user-error.ts';
import { formatPath } from '../../common/validation-messages.ts';
import { InvalidField } from '../actions/action.ts';
import { RedisDistrusted, RefusedError } from '../engine/errors.ts';
import { IdempotencyKeyReused } from '../engine/runs/idempotency-key.ts';
import { faulty, Problem, type ProblemKind } from './problem.ts';
import { RedisTimeout, SlowQuery } from './redis-timeout.ts';

export interface FailedRequest {
  readonly id: string;
  /** A read-only request: even if it failed midway, nothing has changed. */
  readonly readOnly: boolean;
  readonly bodyBytes: number;
}

const SOON = { 'retry-after': '2' };
const CHECK_FIRST = 'Check before you try again (a request with an Idempotency-Key can be repeated safely)';

export function toProblem(error: unknown, request: FailedRequest): Problem {
  if (error instanceof Problem) return error;
  if (error instanceof InvalidField) return faulty([error.fault]);
  if (error instanceof UserError) {
    if (error.faults.length === 0) return new Problem('not-found', error.message);
    return faulty(
      error.faults.map(({ path, message }) => ({ path: formatPath(['options', ...path]), message })),
    );
  }
  if (error instanceof IdempotencyKeyReused) {
    const what = `This Idempotency-Key was already used with a different request, for ${error.run}`;
    return new Problem('key-reused', `${what}. Use a new key for a new run`);
  }
  if (error instanceof RefusedError) return new Problem('refused', error.message);
  if (error instanceof RedisDistrusted) {
    if (!error.isAcceptable) return new Problem('unavailable', error.message);
    return new Problem(
      'unavailable',
      `${error.message}. No jobs will start until an operator has checked the data and run: nightshift accept-redis`,
    );
  }
  if (error instanceof SlowQuery)
    return new Problem('unavailable', describeSlowQuery(error, request), { headers: SOON });
  if (error instanceof RedisTimeout)
    return new Problem('unavailable', describeOutage(error, request), { headers: SOON });
  return fromFastify(error, request) ?? unexpected(request);
}

function describeOutage({ asked }: RedisTimeout, { readOnly }: FailedRequest): string {
  if (readOnly) return 'Redis is not responding, so there is no data to show; try again when it is back';
  if (!asked) return 'Redis is not responding, so nothing was done; try again when it is back';
  return `Redis stopped responding during the request, which may still take effect when Redis is back. ${CHECK_FIRST}`;
}

function describeSlowQuery({ message }: SlowQuery, { readOnly }: FailedRequest): string {
  const next = readOnly ? 'Try again in a moment' : `The request may still take effect. ${CHECK_FIRST}`;
  return `${message}. The daemon's machine may be overloaded. ${next}`;
}

/** Fastify's own errors that are caused by the client. */
function fromFastify(error: unknown, request: FailedRequest): Problem | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code, statusCode } = error as Error & { code?: string; statusCode?: number };
  if (code === 'FST_ERR_CTP_BODY_TOO_LARGE')
    return new Problem('body-too-large', `The body must not be larger than ${request.bodyBytes / 1024} KiB`);
  const known = KNOWN[code ?? ''];
  if (known !== undefined) return new Problem(...known);
  if (statusCode === undefined || statusCode < 400 || statusCode >= 500) return undefined;
  return new Problem('unreadable-request', error.message);
}

const KNOWN: Readonly<Record<string, readonly [ProblemKind, string]>> = {
  FST_ERR_CTP_INVALID_MEDIA_TYPE: ['body-not-json', 'Send the body as application/json'],
  FST_ERR_CTP_EMPTY_JSON_BODY: [
    'unreadable-request',
    'The body is empty: send {}, or omit the Content-Type header',
  ],
  FST_ERR_BAD_URL: [
    'unreadable-request',
    'The path is not a valid URL: a % must be followed by two hexadecimal digits, as in %20',
  ],
};

function unexpected({ id }: FailedRequest): Problem {
  return new Problem('internal', `See the daemon log for request ${id}`);
}
