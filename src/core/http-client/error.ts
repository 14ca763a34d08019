/** The error of all HTTP calls. Its message never contains credentials or the query of a URL. */

import { CallError, codeOf, isRetryable, messageOf } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';

interface Details {
  readonly retryable: boolean;
  readonly status?: number;
  readonly sent?: boolean;
  readonly cause?: unknown;
}

export class HttpError extends CallError {
  override readonly name = 'HttpError';
  /** Undefined if there was no response. */
  readonly status: number | undefined;

  constructor(message: string, { retryable, status, sent = true, cause }: Details) {
    super(message, { retryable, sent, cause });
    this.status = status;
  }

  /** For the outbox, which limits the retries of a message that may have been accepted. */
  get outcome(): 'not sent' | 'unknown' {
    return this.sent && this.status === undefined ? 'unknown' : 'not sent';
  }
}

/** Server errors, timeouts and rate limits. */
export function isRetryableStatus(status: number): boolean {
  return status >= 500 || status === 408 || status === 425 || status === 429;
}

/** Certificate and handshake errors, which a retry does not fix. */
export function isTlsError(error: unknown): boolean {
  return /CERT|SIGNATURE|ISSUER|^ERR_(TLS|SSL)/.test(codeOf(error));
}

/** `call` names the request: `GET /api/v1/query to Prometheus at example.org`. */
export function statusError(call: string, status: number, details: string): HttpError {
  const isRedirect = status >= 300 && status <= 399;
  const said = details === '' ? '' : ` with "${details}"`;
  const rest = isRedirect ? '. Redirects are not followed, so configure the final URL' : said;
  return new HttpError(`${call} returned ${status}${rest}`, {
    retryable: isRetryableStatus(status),
    status,
  });
}

/** Adds the name of the request to an error of the client. `caKey` is the setting for this server's CA. */
export function noResponse(
  call: string,
  cause: unknown,
  { retryable = isRetryable(cause), caKey = 'ca' }: { retryable?: boolean; caKey?: string } = {},
): HttpError {
  const advice = /SELF_SIGNED|LEAF_SIGNATURE|ISSUER/.test(codeOf(cause))
    ? `Add its CA to the system's certificates, or set \`${caKey}\``
    : undefined;
  const sent = !(cause instanceof HttpError) || cause.sent;
  return new HttpError(joinClauses(`${call} got no response: ${messageOf(cause)}`, advice), {
    retryable,
    sent,
    cause,
  });
}
