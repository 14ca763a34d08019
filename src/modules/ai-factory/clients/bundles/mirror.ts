/** HTTPS client that fetches only from a channel's allowed hosts, even when redirected, and never from private addresses. */

import { lookup as systemLookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { codeOf, isRetryable, messageOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import {
  type HttpClient,
  openHttpClient,
  type StreamedResponse,
} from '../../../../core/http-client/client.ts';
import { isTlsError } from '../../../../core/http-client/error.ts';
import { proxyFor } from '../../../../core/http-client/proxy.ts';
import { BundleError } from './error.ts';
import { isPublicAddress } from './public-address.ts';
import { LinkRefused } from './refused.ts';

export interface MirrorSettings {
  /** Allowed hosts, matched exactly: `downloads.example.org`, with the port if it is not 443. */
  readonly hosts: readonly string[];
  /** CA certificates (PEM) to trust in addition to the system's. */
  readonly ca?: string;
  /**
   * Addresses of mirrors inside the site, by host name: `192.0.2.20`, or `192.0.2.20:8443`, since links have no port. All
   * other hosts must have public addresses.
   */
  readonly addresses?: Readonly<Record<string, string>>;
  /** Returns all addresses of a host name. Default: the system's resolver. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
  /** Timeout without any data from the server. Default 60 s. */
  readonly silentMs?: number;
  /** Timeout for a whole response. Default 6 h. */
  readonly wholeMs?: number;
}

export interface Mirror {
  /**
   * Follows up to five redirects, by https and among the allowed hosts only. The body is not decompressed. Throws
   * `LinkRefused`, a `BundleError` for network errors, or the signal's reason.
   */
  get(url: URL, signal: AbortSignal, headers?: Readonly<Record<string, string>>): Promise<StreamedResponse>;
  /** Throws `LinkRefused` if `get` would not follow the link. Sends no request. */
  assertAllowed(url: URL): void;
  close(): void;
}

const MOST_REDIRECTS = 5;
const SILENT_MS = 60_000;
const WHOLE_MS = 6 * HOUR_MS;
const REDIRECTS = new Set([301, 302, 303, 307, 308]);
/** Errors of the local disk. */
const FULL = new Set(['ENOSPC', 'EDQUOT', 'EIO', 'EROFS']);

/** Opens no connection before the first call. */
export function openMirror(settings: MirrorSettings): Mirror {
  const { hosts, ca, silentMs = SILENT_MS, wholeMs = WHOLE_MS } = settings;
  const source = openHttpClient({
    ...(ca !== undefined && { ca }),
    silentMs,
    wholeMs,
    lookup: guardedLookup(settings),
    directHosts: Object.keys(settings.addresses ?? {}),
  });
  const allowed = new Set(hosts.map((host) => host.toLowerCase()));
  const assertAllowed = (url: URL): void => {
    const why = whyNotAllowed(url, allowed);
    if (why !== undefined) throw new LinkRefused(why);
  };

  return {
    assertAllowed,
    async get(url, signal, headers) {
      let at = url;
      for (let hop = 0; hop <= MOST_REDIRECTS; hop += 1) {
        assertAllowed(at);
        const answer = await ask(source, at, { ...settings, signal, headers });
        if (!REDIRECTS.has(answer.status)) return answer;
        answer.body.destroy();
        at = nextHop(at, answer.headers.location);
      }
      throw new LinkRefused(`${url.host} redirects more than ${MOST_REDIRECTS} times`);
    },
    close: () => source.close(),
  };
}

/** Host and path of a URL for messages. Leaves out the query, which may hold a key. */
export function formatUrl(url: URL): string {
  return `${url.host}${url.pathname}`.slice(0, 200);
}

function whyNotAllowed(url: URL, allowed: ReadonlySet<string>): string | undefined {
  const { protocol, host, hostname } = url;
  if (protocol !== 'https:') return `${protocol}//${host} does not use https`;
  if (url.username !== '' || url.password !== '')
    return `the link to ${host} contains a user name or password`;
  // With a bare address, neither the certificate nor the resolver can be checked against a name.
  if (isIP(hostname.replaceAll(/[[\]]/g, '')) !== 0) return `${host} is an IP address, not a host name`;
  if (!allowed.has(host)) return `${host} is not one of the allowed hosts`;
  return undefined;
}

function nextHop(from: URL, location: string | undefined): URL {
  const next = location === undefined ? null : URL.parse(location, from.href);
  if (next === null) throw new LinkRefused(`${from.host} sent a redirect without a valid Location header`);
  return next;
}

async function ask(
  source: HttpClient,
  url: URL,
  {
    signal,
    headers,
    ...settings
  }: MirrorSettings & {
    readonly signal: AbortSignal;
    readonly headers: Readonly<Record<string, string>> | undefined;
  },
): Promise<StreamedResponse> {
  const place = new URL(url);
  const inSite = siteAddress(url.hostname, settings.addresses);
  if (url.port === '') place.port = inSite?.port ?? '';
  try {
    if (inSite === undefined && proxyFor(url, process.env)) await checkProxiedHost(url.hostname, settings);
    // The `Host` header keeps the name in the link, so that redirects use it, too.
    return await source.get(place, signal, { host: url.host, 'accept-encoding': 'identity', ...headers });
  } catch (error) {
    signal.throwIfAborted();
    throw networkError(error, url);
  }
}

/** An error whose message leaves out the query of the URL. */
export function networkError(error: unknown, url: URL): Error {
  if (error instanceof LinkRefused || error instanceof BundleError) return error;
  if (error instanceof Error && error.cause instanceof LinkRefused) return error.cause;
  const code = codeOf(error);
  if (FULL.has(code)) return error as Error;
  const why = isTlsError(error) ? `its certificate is not trusted (${code})` : messageOf(error) || code;
  const retryable =
    !isTlsError(error) && (isRetryable(error) || code === 'ENOTFOUND' || code.startsWith('HPE_'));
  return new BundleError(joinClauses(`cannot download from ${url.host}`, why), {
    retryable,
    away: true,
    cause: error,
  });
}

/** The proxy resolves the name itself. Behind one, public names often do not resolve here, which is no error. */
async function checkProxiedHost(host: string, settings: MirrorSettings): Promise<void> {
  await allowedAddresses(host, settings).catch((error: unknown) => {
    if (error instanceof LinkRefused) throw error;
  });
}

/** Throws `LinkRefused` if the host has a private address that is not configured for it. */
export async function allowedAddresses(
  host: string,
  { addresses: known, resolve = resolveBySystem }: MirrorSettings,
): Promise<{ address: string; family: number }[]> {
  const given = siteAddress(host, known)?.address;
  const addresses = given === undefined ? await resolve(host) : [given];
  const inside = addresses.find((address) => address !== given && !isPublicAddress(address));
  if (inside !== undefined)
    throw new LinkRefused(
      `${host} resolves to ${inside}, which is not a public address. If this is your own mirror, add it to announcements.mirrors.addresses`,
    );
  if (addresses.length === 0)
    throw Object.assign(new Error(`${host} does not resolve to an IP address`), { code: 'ENOTFOUND' });
  return addresses.map((address) => ({ address, family: isIP(address) }));
}

/** Checks the addresses of each direct connection, which prevents DNS rebinding. */
function guardedLookup(settings: MirrorSettings): LookupFunction {
  return (host, { all }, answer) => {
    allowedAddresses(host, settings).then(
      (found) => (all ? answer(null, found) : answer(null, found[0]?.address ?? '', found[0]?.family)),
      (error: unknown) => answer(error as NodeJS.ErrnoException, all ? [] : ''),
    );
  };
}

/** The port is empty if it is the default. */
function siteAddress(
  host: string,
  known: MirrorSettings['addresses'] = {},
): { readonly address: string; readonly port: string } | undefined {
  const given = Object.hasOwn(known, host) ? known[host] : undefined;
  if (given === undefined) return undefined;
  if (isIP(given) !== 0) return { address: given, port: '' };
  const { hostname, port } = new URL(`https://${given}`);
  return { address: hostname.replaceAll(/[[\]]/g, ''), port };
}

async function resolveBySystem(host: string): Promise<readonly string[]> {
  return (await systemLookup(host, { all: true })).map(({ address }) => address);
}
