/** Client for `/readyz` of the daemon on this machine. Sends no token and uses no proxy. */
import { once } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import { json } from 'node:stream/consumers';
import { z } from 'zod';
import { messageOf } from '../../common/errors.ts';
import { HEALTH_KEY_HEADER } from './daemon-status.ts';

const TIMEOUT_MS = 10_000;
const Answer = z.union([z.object({ status: z.literal('ready') }), z.object({ detail: z.string() })]);

interface Credentials {
  /** The one that the daemon must present, as PEM. */
  readonly certificate?: string | undefined;
  /** Those of the daemons on this machine. Without its own, a daemon gives no reason. */
  readonly healthKeys: readonly string[];
}

/** Why the daemon cannot do all of its work; undefined if it can. */
export async function whyDaemonIsNotReady(
  url: string,
  { certificate, healthKeys }: Credentials,
): Promise<string | undefined> {
  const headers = { [HEALTH_KEY_HEADER]: healthKeys.join() };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const request =
      certificate === undefined
        ? http.get(`${url}/readyz?all=true`, { signal, headers, agent: new http.Agent() })
        : https.get(`${url}/readyz?all=true`, { signal, headers, agent: agentTrusting(certificate) });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const { data } = Answer.safeParse(await json(response).catch(() => undefined));
    if (data === undefined) return `the response (HTTP ${response.statusCode}) is not from Nightshift`;
    return 'detail' in data ? data.detail : undefined;
  } catch (error) {
    return signal.aborted
      ? `no response came within ${TIMEOUT_MS / 1000} s`
      : `the request failed: ${messageOf(error)}`;
  }
}

/** The certificate itself is trusted instead of a name, because it is not issued for the loopback address. */
function agentTrusting(certificate: string): https.Agent {
  return new https.Agent({
    ca: certificate,
    allowPartialTrustChain: true,
    checkServerIdentity: () => undefined,
  });
}
