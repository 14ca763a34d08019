/** Finds links in a text and checks them: only plain links to trusted hosts may be followed. */

/** `refused` is a short reason, such as `the link specifies a port`. A link that is not a valid URL has no `url`. */
export type CheckedLink =
  | { readonly link: string; readonly url: URL }
  | { readonly link: string; readonly refused: string; readonly url?: URL };

/** Searches for `://` first and limits the length of the scheme before it, so that no text makes this slow. */
const LINK = /:\/\/(?<=([a-z][a-z\d+.-]{1,15}):\/\/)[^\s<>"`]+/gi;
/** Punctuation that ends a sentence, not a link. */
const AFTER = new Set(".,;:!?'*_])}’”»>");
const AFTER_OPENED = new Set([...AFTER].filter((sign) => sign !== ')'));
/** Characters that are invisible or change the direction of text. */
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u115f\u3164]/u;
/** Real links are rarely longer than 2000 characters. */
const LONGEST = 4000;

/** All links in a text, in order, without trailing punctuation. */
export function linksIn(text: string): string[] {
  return Array.from(text.matchAll(LINK), ([rest, scheme]) => withoutPunctuation(scheme + rest));
}

/**
 * Checks whether a link may be followed. `hosts` are the trusted hosts, in ASCII, matched exactly. `untrustedHosts` caches the
 * results for other hosts when many links are checked.
 */
export function checkLink(
  link: string,
  hosts: readonly string[],
  untrustedHosts = new Map<string, string>(),
): CheckedLink {
  const url = link.length > LONGEST ? null : URL.parse(link);
  if (url === null) return { link, refused: 'the link is not a valid URL' };
  const refused = faultOf(link, url, { hosts, untrustedHosts });
  if (refused === undefined) return { link, url: withoutTrackers(url) };
  return { link, refused, url };
}

/**
 * The original URL in a link rewritten by Safe Links or URL Defense (versions 2 and 3); undefined for any other link. It
 * has to be checked like any link.
 */
export function unwrapLink(link: string, url = URL.parse(link)): string | undefined {
  if (url === null || link.length > LONGEST) return undefined;
  if (url.hostname.endsWith('.safelinks.protection.outlook.com'))
    return url.searchParams.get('url') ?? undefined;
  if (!/(?:^|\.)urldefense(?:\.proofpoint)?\.com$/.test(url.hostname)) return undefined;
  if (url.pathname.startsWith('/v3/__')) {
    const end = link.indexOf('__;');
    const start = link.indexOf('/v3/__') + '/v3/__'.length;
    return end > start ? link.slice(start, end) : undefined;
  }
  // Version 2 writes % as - and / as _, and escapes the original ones.
  const coded = url.pathname.startsWith('/v2/') ? url.searchParams.get('u') : null;
  return coded === null ? undefined : decoded(coded.replaceAll('-', '%').replaceAll('_', '/'));
}

/** Whether a name has the extension of an archive or an executable. */
export function isArchiveName(name: string): boolean {
  return /\.(?:tar(?:\.[a-z\d]{1,4})?|tgz|tbz2?|txz|zip|7z|run|sh|exe|iso)$/i.test(name);
}

/** A link that is safe to show and store: without its query, which may contain a key. */
export function redactLink(link: string): string {
  const end = link.search(/[?#]/);
  const plain = end === -1 ? link : `${link.slice(0, end)}?…`;
  const safe = plain
    .replace(/\/\/[^/]*@/, '//[secret]@')
    .replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (sign) => `\\u{${sign.codePointAt(0)!.toString(16)}}`);
  return safe.length > 200 ? `${safe.slice(0, 200)}…` : safe;
}

function faultOf(
  link: string,
  url: URL,
  {
    hosts,
    untrustedHosts,
  }: { readonly hosts: readonly string[]; readonly untrustedHosts: Map<string, string> },
): string | undefined {
  const { hostname, protocol } = url;
  if (UNSEEN.test(link)) return 'the link contains invisible characters';
  if (!/^https?:$/.test(protocol)) return `the link uses ${protocol.slice(0, -1)} instead of https`;
  if (url.username !== '' || url.password !== '') return 'the link contains a user name or password';
  if (isAddress(hostname)) return 'the link uses an IP address instead of a host name';
  if (!hosts.includes(hostname))
    return untrustedHosts.getOrInsertComputed(hostname, () => whyUntrustedHost(hostname, hosts));
  // The normalized host is ours, but the written one may look different to a person.
  if (!/^[\p{ASCII}]*$/u.test(link)) return 'the host name imitates a trusted host';
  if (protocol !== 'https:') return 'the link uses http instead of https';
  if (url.port !== '') return 'the link specifies a port';
  return link.includes('\\') ? 'the link contains a backslash' : undefined;
}

function whyUntrustedHost(hostname: string, hosts: readonly string[]): string {
  if (hosts.some((host) => hostname.startsWith(host)))
    return 'the host is not trusted, although its name starts like a trusted one';
  if (hosts.some((host) => hostname.endsWith(host)))
    return 'the host is not trusted, although its name ends like a trusted one';
  const isForeign = hostname.split('.').some((label) => label.startsWith('xn--'));
  if (isForeign || hosts.some((host) => lookalikeFormOf(host) === lookalikeFormOf(hostname)))
    return 'the host name imitates a trusted host';
  return `${hostname} is not a trusted host`;
}

/** Two names with the same outline look alike. */
function lookalikeFormOf(hostname: string): string {
  return hostname
    .replaceAll(/[.-]/g, '')
    .replaceAll('0', 'o')
    .replaceAll(/[1i]/g, 'l')
    .replaceAll('rn', 'm')
    .replaceAll('vv', 'w');
}

function isAddress(hostname: string): boolean {
  return hostname.startsWith('[') || /^\d{1,3}(?:\.\d{1,3}){3}$/.test(hostname);
}

/** Removes tracking parameters only. The rest of the query may be a key that the server needs. */
function withoutTrackers(url: URL): URL {
  const plain = new URL(url);
  plain.hash = '';
  // Left untouched if there are none, because rewriting the query would change its encoding.
  for (const name of [...plain.searchParams.keys()].filter((name) => /^utm_/i.test(name)))
    plain.searchParams.delete(name);
  return plain;
}

function withoutPunctuation(link: string): string {
  // A bracket that was opened in the link belongs to it.
  const after = link.includes('(') ? AFTER_OPENED : AFTER;
  let end = link.length;
  while (end > 0 && after.has(link.charAt(end - 1))) end -= 1;
  return link.slice(0, end);
}

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}
