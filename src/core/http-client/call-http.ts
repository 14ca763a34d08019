/** HTTP calls of jobs. Implements the `CallHttp` port. Errors name only the host, because the URL may hold a token. */

import { readingFault } from '../../common/errors.ts';
import { assertMayAct } from '../../common/step-guard.ts';
import { readKeyFile } from '../config/read-key-file.ts';
import { readStart } from './body.ts';
import { openHttpClient } from './client.ts';
import { HttpError, isTlsError, noResponse } from './error.ts';
import type { CallHttp } from './http-call.ts';

const MAX_LENGTH = 1024 * 1024;

export const callHttp: CallHttp = async (call, { timeoutMs, signal, ca }) => {
  const client = openHttpClient(ca === undefined ? {} : { ca: await readCa(ca) });
  const url = new URL(call.url);
  const headers = {
    ...(call.body !== undefined && { 'content-type': 'text/plain;charset=UTF-8' }),
    ...call.headers,
    'accept-encoding': 'identity',
  };
  // Even a GET of a job may change something.
  assertMayAct();
  try {
    const response = await client.stream({ ...call, url, headers, signal, answerMs: timeoutMs });
    return { status: response.status, body: await readStart(response, MAX_LENGTH) };
  } catch (error) {
    signal.throwIfAborted();
    throw noResponse(`${call.method} to ${url.host}`, error, { retryable: !isTlsError(error) });
  } finally {
    client.close();
  }
};

function readCa(path: string): Promise<string> {
  return readKeyFile(path).catch((error: unknown) => {
    throw new HttpError(`ca: ${path} ${readingFault(error)}`, { retryable: false, sent: false });
  });
}
