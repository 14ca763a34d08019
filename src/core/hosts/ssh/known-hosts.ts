/** Verification of SSH host keys against known_hosts files. Pure functions. */
import { hash } from 'node:crypto';
import { memoize, memoizeWeakly } from '../../../common/memoize.ts';
import { shellQuote } from '../../../common/text/shell-quote.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';

/** One line of a known_hosts file. */
export interface KnownHost {
  readonly file: string;
  readonly line: number;
  readonly marker?: 'revoked' | 'cert-authority';
  /** The host field as written: comma-separated patterns, or one hashed name. */
  readonly hosts: string;
  readonly type: string;
  readonly key: Buffer;
}

export type HostKeyVerdict =
  | { readonly verdict: 'trusted' }
  /** No line lists this host. `authority` is a line for host certificates, which ssh2 cannot verify. */
  | { readonly verdict: 'unknown'; readonly authority?: KnownHost }
  | { readonly verdict: 'changed'; readonly known: KnownHost }
  | { readonly verdict: 'revoked'; readonly known: KnownHost };

/** Host key algorithms in order of preference, without SHA-1 signatures. */
const ALGORITHMS = [
  'ssh-ed25519',
  'ecdsa-sha2-nistp256',
  'ecdsa-sha2-nistp384',
  'ecdsa-sha2-nistp521',
  'rsa-sha2-512',
  'rsa-sha2-256',
] as const;

export type HostKeyAlgorithm = (typeof ALGORITHMS)[number];

/**
 * The lines of a known_hosts file. Skips unreadable lines, but throws for an unreadable `@revoked` line, because
 * skipping it could trust a revoked key.
 */
export function parseKnownHosts(text: string, file: string): KnownHost[] {
  return text.split('\n').flatMap((raw, index) => {
    const fields = raw.trim().split(/[ \t]+/);
    const marker = fields[0]?.startsWith('@') ? fields.shift()?.slice(1) : undefined;
    const [hosts = '', type = '', encoded = ''] = fields;
    if (hosts === '' || hosts.startsWith('#')) return [];

    const key = Buffer.from(encoded, 'base64');
    if (type === '' || typeOf(key) !== type) {
      if (marker !== 'revoked') return [];
      throw new Error(`${file} line ${index + 1}: the key in this @revoked entry cannot be read`);
    }
    const known = { file, line: index + 1, hosts, type, key };
    if (marker === undefined) return [known];
    return marker === 'revoked' || marker === 'cert-authority' ? [{ ...known, marker }] : [];
  });
}

/** The names under which a host's key may be listed. */
export interface LookupNames {
  /** `hv01`, or `[hv01]:2222` for a port other than 22; the first is the one to list a new key under. */
  readonly exact: readonly [string, ...string[]];
  /** As in OpenSSH, a key listed without a port can match on any port, but a different key there is no conflict. */
  readonly portless: readonly string[];
}

export function lookupNames(hosts: readonly [string, ...string[]], port: number): LookupNames {
  const [first, ...others] = hosts.map((host) => host.toLowerCase());
  const portless = [first ?? '', ...others] as const;
  if (port === 22) return { exact: portless, portless: [] };
  return { exact: [`[${portless[0]}]:${port}`, ...others.map((host) => `[${host}]:${port}`)], portless };
}

/**
 * Verifies the key that a host presented. The first exact name that is listed decides; a revocation under any name is
 * final. A key of another type than the listed one counts as changed, because an attacker in the middle could offer just
 * that.
 */
export function verifyHostKey(lines: readonly KnownHost[], names: LookupNames, key: Buffer): HostKeyVerdict {
  const about = linesAbout(lines, names);
  const revoked = about.find((line) => line.marker === 'revoked' && line.key.equals(key));
  if (revoked) return { verdict: 'revoked', known: revoked };

  for (const name of names.exact) {
    const known = about.filter((line) => line.marker === undefined && lists(line, name));
    if (known.some((line) => line.key.equals(key))) return { verdict: 'trusted' };
    const other = known.find((line) => line.type === typeOf(key)) ?? known[0];
    if (other) return { verdict: 'changed', known: other };
  }
  // The remaining lines, except those of authorities, list the host without its port.
  if (about.some((line) => line.marker === undefined && line.key.equals(key))) return { verdict: 'trusted' };
  const authority = about.find((line) => line.marker === 'cert-authority');
  return authority ? { verdict: 'unknown', authority } : { verdict: 'unknown' };
}

/**
 * The algorithms to offer. Those of the host's listed keys come first, so that a server with several keys presents one
 * that is listed.
 */
export function hostKeyAlgorithms(lines: readonly KnownHost[], names: LookupNames): HostKeyAlgorithm[] {
  const known = linesAbout(lines, names).filter((line) => line.marker === undefined);
  const types = new Set(known.map((line) => line.type));
  const isListed = (algorithm: string) => types.has(algorithm.replace(/^rsa-sha2-\d+$/, 'ssh-rsa'));
  return ALGORITHMS.toSorted((a, b) => Number(isListed(b)) - Number(isListed(a)));
}

/** A key that no known_hosts file lists yet. */
export interface NewHostKey {
  /** The host that presented it, which may be a jump host. */
  readonly host: string;
  readonly fingerprint: string;
  /** The command that prints the fingerprint on the host itself. */
  readonly check: string;
  /** Its entry for a known_hosts file. */
  readonly line: string;
}

export function describeHostKey(
  { name, listAs }: { readonly name: string; readonly listAs: string },
  key: Buffer,
): NewHostKey {
  return {
    host: name,
    fingerprint: keyFingerprint(key),
    check: `ssh-keygen -lf /etc/ssh/ssh_host_${shortType(key)}_key.pub`,
    line: `${listAs} ${typeOf(key)} ${key.toString('base64')}`,
  };
}

/** One line that says why a key is refused and what to do; undefined if it is trusted. */
export function explainRefusal(
  verdict: HostKeyVerdict,
  host: { readonly name: string; readonly listAs: string; readonly file: string },
  key: Buffer,
): string | undefined {
  const { line, check } = describeHostKey(host, key);
  const shown = `${typeOf(key)} ${keyFingerprint(key)}`;
  switch (verdict.verdict) {
    case 'trusted':
      return undefined;
    case 'unknown':
      return (
        `the host key of ${host.name} is unknown: ${host.file} has no key for ${host.listAs}, and the host presented ${shown}.` +
        (verdict.authority
          ? ` ${locationOf(verdict.authority)} names a certificate authority for this host, but host certificates are not supported without ssh.config.`
          : '') +
        ` Compare this fingerprint with the one on the host itself (${check}). If they match, confirm the key with \`nightshift hosts --trust\`, or add it by hand: echo ${shellQuote(line)} >> ${shellQuote(host.file)}`
      );
    case 'changed':
      return (
        `the host key of ${host.name} has changed: ${locationOf(verdict.known)} has ${verdict.known.type} ${keyFingerprint(verdict.known.key)}, but the host presented ${shown}.` +
        ` Either the host was reinstalled, or somebody is intercepting the connection. If the new key matches the one on the host itself, replace the old one with \`nightshift hosts NAME --fingerprint SHA256:…\`, or change that line to: ${line}`
      );
    case 'revoked':
      return `the host key of ${host.name}, ${shown}, is revoked by ${locationOf(verdict.known)}. Generate a new key on the host.`;
  }
}

/** `SHA256:…`, as ssh-keygen -l prints it. */
export function keyFingerprint(key: Buffer): string {
  return `SHA256:${hash('sha256', key, 'base64').replace(/=+$/, '')}`;
}

/** The lines that list any of the names. The other functions give the same answers for these as for all lines. */
export function linesAbout(lines: readonly KnownHost[], names: LookupNames): KnownHost[] {
  const all = [...names.exact, ...names.portless];
  // Most lines of a large file name another host outright, which is much quicker to see than to match.
  const mayList = (hosts: string) =>
    /[|*?]/.test(hosts) || all.some((name) => hosts.toLowerCase().includes(name));
  return lines.filter((line) => mayList(line.hosts) && all.some((name) => lists(line, name)));
}

/**
 * The text of a known_hosts file without the keys of the host that is listed as `name`. Other hosts on the same line keep
 * theirs, and so lines with wildcards stay, as do revocations and authorities.
 */
export function withoutKeysOf(text: string, name: string): string {
  const lines: (string | undefined)[] = text.split('\n');
  for (const known of parseKnownHosts(text, '')) {
    if (known.marker !== undefined || !lists(known, name)) continue;
    const others = known.hosts
      .split(',')
      .filter((host) => host.toLowerCase() !== name && !host.startsWith('|'));
    lines[known.line - 1] =
      others.length === 0 ? undefined : lines[known.line - 1]!.replace(known.hosts, () => others.join(','));
  }
  return lines.filter((line) => line !== undefined).join('\n');
}

/** The host field of its line in a known_hosts file. */
export function listedAs({ line }: NewHostKey): string {
  return line.slice(0, line.indexOf(' '));
}

function lists(line: KnownHost, name: string): boolean {
  if (line.hosts.startsWith('|')) return isHashOf(line, name);
  const patterns = line.hosts.toLowerCase().split(',');
  const denied = patterns.some(
    (pattern) => pattern.startsWith('!') && matchesWildcard(name, pattern.slice(1)),
  );
  return !denied && patterns.some((pattern) => matchesWildcard(name, pattern));
}

const SHA1_BLOCK_BYTES = 64;
const SHA1_BYTES = 20;

/** `ssh-keygen -H` writes `|1|SALT|HASH`. The salt is the key of an HMAC, with the two pads of RFC 2104. */
const parseHashed = memoizeWeakly(({ hosts }: KnownHost) => {
  const [, version, salt = '', ...rest] = hosts.split('|');
  const key = Buffer.from(salt, 'base64');
  if (version !== '1' || key.length > SHA1_BLOCK_BYTES) return false;
  const padded = (pad: number) =>
    Uint8Array.from({ length: SHA1_BLOCK_BYTES }, (_, i) => (key[i] ?? 0) ^ pad);
  return {
    inner: padded(0x36),
    outer: Buffer.concat([padded(0x5c), Buffer.alloc(SHA1_BYTES)]),
    expected: rest.join('|'),
  };
});

/** Leaves room for a pad before the name. */
const afterBlock = memoize((name: string) =>
  Buffer.concat([Buffer.alloc(SHA1_BLOCK_BYTES), Buffer.from(name)]),
);

/** A fleet needs a million of these, and `createHmac` makes a native object for each, which costs more than the hash. */
function isHashOf(line: KnownHost, name: string): boolean {
  const hashed = parseHashed(line);
  if (!hashed) return false;
  const inner = afterBlock(name);
  inner.set(hashed.inner);
  hashed.outer.write(hash('sha1', inner, 'latin1'), SHA1_BLOCK_BYTES, 'latin1');
  return hash('sha1', hashed.outer, 'base64') === hashed.expected;
}

/** The key type from the beginning of a public key; empty if there is none. */
function typeOf(key: Buffer): string {
  return key.length < 4 ? '' : key.toString('latin1', 4, 4 + key.readUInt32BE(0));
}

function shortType(key: Buffer): string {
  return typeOf(key).replace(/^ssh-/, '').replace(/-.*$/, '');
}

function locationOf(line: KnownHost): string {
  return `${line.file} line ${line.line}`;
}
