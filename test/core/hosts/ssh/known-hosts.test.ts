/** Host key checks against known_hosts files, including hashed and revoked entries, compared with ssh-keygen. */
import { spawnSync } from 'node:child_process';
import { createHmac, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import {
  explainRefusal,
  hostKeyAlgorithms,
  keyFingerprint,
  lookupNames,
  parseKnownHosts,
  verifyHostKey,
  withoutKeysOf,
} from '../../../../src/core/hosts/ssh/known-hosts.ts';
import { upTo } from '../../../support/property-runs.ts';

const ours = publicKey('ssh-ed25519', 'o'.repeat(32));
const other = publicKey('ssh-ed25519', 'x'.repeat(32));
const rsa = publicKey('ssh-rsa', 'rsa');

const dir = mkdtempSync(join(tmpdir(), 'nightshift-known-hosts-'));
const file = join(dir, 'known_hosts');
afterAll(() => rmSync(dir, { recursive: true }));

describe('verifyHostKey', () => {
  it.each([
    { title: 'the plain host name', lines: [`hv01 ${text(ours)}`], port: 22, verdict: 'trusted' },
    {
      title: 'a comment after the key',
      lines: [`hv01 ${text(ours)} root@hv01`],
      port: 22,
      verdict: 'trusted',
    },
    { title: 'tabs and several spaces', lines: [`  hv01 \t ${text(ours)}`], port: 22, verdict: 'trusted' },
    { title: 'lines that end in CRLF', lines: [`hv01 ${text(ours)}\r`], port: 22, verdict: 'trusted' },
    { title: 'the name in upper case', lines: [`HV01 ${text(ours)}`], port: 22, verdict: 'trusted' },
    { title: 'a list of names', lines: [`10.0.0.7,hv01 ${text(ours)}`], port: 22, verdict: 'trusted' },
    { title: 'a wildcard', lines: [`hv?? ${text(ours)}`], port: 22, verdict: 'trusted' },
    { title: 'a dot, which is not a wildcard', lines: [`hv.1 ${text(ours)}`], port: 22, verdict: 'unknown' },
    {
      title: 'a wildcard that excludes the host',
      lines: [`hv*,!hv01 ${text(ours)}`],
      port: 22,
      verdict: 'unknown',
    },
    {
      title: 'a wildcard that excludes another host',
      lines: [`!hv02,hv* ${text(ours)}`],
      port: 22,
      verdict: 'trusted',
    },
    { title: 'part of a name', lines: [`hv0 ${text(ours)}`], port: 22, verdict: 'unknown' },
    { title: 'the name and port', lines: [`[hv01]:2222 ${text(ours)}`], port: 2222, verdict: 'trusted' },
    { title: 'the name without a port', lines: [`hv01 ${text(ours)}`], port: 2222, verdict: 'trusted' },
    { title: 'another key without the port', lines: [`hv01 ${text(other)}`], port: 2222, verdict: 'unknown' },
    { title: 'another port', lines: [`[hv01]:2223 ${text(ours)}`], port: 2222, verdict: 'unknown' },
    {
      title: 'an explicit port for a host on the standard port',
      lines: [`[hv01]:2222 ${text(ours)}`],
      port: 22,
      verdict: 'unknown',
    },
    {
      title: 'the address at which the host was reached',
      lines: [`10.0.0.7 ${text(ours)}`],
      port: 22,
      verdict: 'trusted',
    },
    { title: 'the entry as a comment', lines: [`# hv01 ${text(ours)}`], port: 22, verdict: 'unknown' },
    {
      title: 'several keys for the host',
      lines: [`hv01 ${text(other)}`, `hv01 ${text(ours)}`],
      port: 22,
      verdict: 'trusted',
    },
    { title: 'another key of the same type', lines: [`hv01 ${text(other)}`], port: 22, verdict: 'changed' },
    { title: 'a key of another type', lines: [`hv01 ${text(rsa)}`], port: 22, verdict: 'changed' },
    {
      title: 'a type that does not match the key',
      lines: [`hv01 ssh-rsa ${text(ours).split(' ')[1]}`],
      port: 22,
      verdict: 'unknown',
    },
    {
      title: 'a revocation',
      lines: [`hv01 ${text(ours)}`, `@revoked * ${text(ours)}`],
      port: 22,
      verdict: 'revoked',
    },
    {
      title: 'a revocation of another key',
      lines: [`hv01 ${text(ours)}`, `@revoked * ${text(other)}`],
      port: 22,
      verdict: 'trusted',
    },
    {
      title: 'a certificate authority',
      lines: [`@cert-authority hv* ${text(ours)}`],
      port: 22,
      verdict: 'unknown',
    },
    { title: 'an unknown marker', lines: [`@trusted hv01 ${text(ours)}`], port: 22, verdict: 'unknown' },
  ])('when known_hosts contains $title, the host key is $verdict', ({ lines, port, verdict }) => {
    const known = parseKnownHosts(lines.join('\n'), 'known_hosts');

    const evaluated = verifyHostKey(known, lookupNames(['10.0.0.7', 'hv01'], port), ours);

    expect(evaluated.verdict).toBe(verdict);
  });

  it('treats a hashed known_hosts entry like a plain entry, for any host and port', async () => {
    await fc.assert(
      fc.property(fc.domain(), fc.integer({ min: 1, max: 65_535 }), fc.boolean(), (host, port, isOurs) => {
        const names = lookupNames([host], port);
        const key = text(isOurs ? ours : other);
        const plain = parseKnownHosts(`${names.exact[0]} ${key}`, 'known_hosts');
        const hashed = parseKnownHosts(
          `${hashedName(names.exact[0], randomBytes(20))} ${key}`,
          'known_hosts',
        );

        expect(verifyHostKey(hashed, names, ours).verdict).toBe(verifyHostKey(plain, names, ours).verdict);
        expect(verifyHostKey(hashed, names, ours).verdict).toBe(isOurs ? 'trusted' : 'changed');
      }),
    );
  });

  it('finds the same known_hosts lines as ssh-keygen, for any file', async () => {
    const name = fc.constantFrom('hv01', 'hv02', '[hv01]:2222', '10.0.0.7', 'HV01.example.org');
    const pattern = fc.oneof(
      name,
      fc.constantFrom('*', 'hv*', 'hv0?', '!hv01', '!*.org', '[hv01]:*', '*.example.org'),
    );
    const hosts = fc.oneof(
      fc.array(pattern, { minLength: 1, maxLength: 3 }).map((patterns) => patterns.join(',')),
      fc
        .tuple(name, fc.uint8Array({ minLength: 20, maxLength: 20 }))
        .map(([n, salt]) => hashedName(n.toLowerCase(), Buffer.from(salt))),
    );
    const line = fc.oneof(
      { weight: 9, arbitrary: hosts.map((field) => `${field} ${text(ours)}`) },
      fc.constant('# hv01'),
      fc.constant('hv01 ssh-ed25519'),
    );

    await fc.assert(
      fc.property(fc.array(line, { minLength: 1, maxLength: 8 }), name, (lines, looked) => {
        writeFileSync(file, `${lines.join('\n')}\n`);

        const found = parseKnownHosts(lines.join('\n'), file).filter(
          (known) => verifyHostKey([known], lookupNames([looked], 22), ours).verdict === 'trusted',
        );

        expect(found.map((known) => known.line)).toEqual(linesFoundBySshKeygen(looked));
      }),
      { numRuns: upTo(40) },
    );
  });

  it('rejects a known_hosts file with an unreadable @revoked entry, and names the file and line', () => {
    const broken = `hv01 ${text(ours)}\n@revoked * ssh-ed25519 %%%`;

    expect(() => parseKnownHosts(broken, '/etc/known_hosts')).toThrow(
      '/etc/known_hosts line 2: the key in this @revoked entry',
    );
  });
});

describe('hostKeyAlgorithms', () => {
  it.each([
    { title: 'nothing listed', lines: [], first: ['ssh-ed25519'] },
    {
      title: 'an RSA key',
      lines: [`hv01 ${text(rsa)}`],
      first: ['rsa-sha2-512', 'rsa-sha2-256', 'ssh-ed25519'],
    },
    { title: 'a revoked RSA key', lines: [`@revoked hv01 ${text(rsa)}`], first: ['ssh-ed25519'] },
    { title: 'an RSA key of another host', lines: [`hv02 ${text(rsa)}`], first: ['ssh-ed25519'] },
  ])('prefers the key types that known_hosts lists for the host: $title', ({ lines, first }) => {
    const offered = hostKeyAlgorithms(parseKnownHosts(lines.join('\n'), 'f'), lookupNames(['hv01'], 22));

    expect(offered.slice(0, first.length)).toEqual(first);
    expect(offered).toHaveLength(6);
  });
});

describe('explainRefusal', () => {
  const host = { name: 'hv01', listAs: '[hv01]:2222', file: '/etc/nightshift/known_hosts' };

  it.each([
    {
      lines: [],
      says: [
        'hv01 is unknown',
        keyFingerprint(ours),
        `echo '[hv01]:2222 ${text(ours)}' >> '/etc/nightshift/known_hosts'`,
      ],
    },
    {
      lines: ['# nothing', `@cert-authority hv* ${text(other)}`],
      says: ['line 2 names a certificate authority', 'not supported'],
    },
    {
      lines: ['# nothing', `[hv01]:2222 ${text(other)}`],
      says: [
        'has changed',
        '/etc/nightshift/known_hosts line 2',
        keyFingerprint(other),
        keyFingerprint(ours),
      ],
    },
    {
      lines: [`@revoked [hv01]:2222 ${text(ours)}`],
      says: ['is revoked by /etc/nightshift/known_hosts line 1', keyFingerprint(ours)],
    },
  ])('explains why a host key was rejected and what to do: $says.0', ({ lines, says }) => {
    const known = parseKnownHosts(lines.join('\n'), host.file);

    const said = explainRefusal(verifyHostKey(known, lookupNames(['hv01'], 2222), ours), host, ours);

    for (const words of says) expect(said).toContain(words);
  });
});

/** A key in wire format: type and one field, each with its length. */
function publicKey(type: string, field: string): Buffer {
  const parts = [type, field].flatMap((part) => {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(part.length);
    return [length, Buffer.from(part)];
  });
  return Buffer.concat(parts);
}

function text(key: Buffer): string {
  return `${key.toString('latin1', 4, 4 + key.readUInt32BE(0))} ${key.toString('base64')}`;
}

function linesFoundBySshKeygen(name: string): number[] {
  const { stdout } = spawnSync('ssh-keygen', ['-F', name.toLowerCase(), '-f', file], { encoding: 'utf8' });
  return [...stdout.matchAll(/found: line (\d+)/g)].map(([, line]) => Number(line));
}

/** A host name as `ssh-keygen -H` writes it; `salt` is 20 random bytes. */
function hashedName(name: string, salt: Buffer): string {
  return `|1|${salt.toString('base64')}|${createHmac('sha1', salt).update(name).digest('base64')}`;
}

it('removes the keys of one host, also hashed ones, and leaves all that concerns others', () => {
  const key = `ssh-ed25519 ${ours.toString('base64')}`;
  const salt = randomBytes(20);
  const hashed = `|1|${salt.toString('base64')}|${createHmac('sha1', salt).update('hv1').digest('base64')}`;
  const kept = ['# hv1', `hv10 ${key}`, `hv* ${key}`, `@revoked hv1 ${key}`];
  const text = [`HV1 ${key}`, `${hashed} ${key}`, `hv2,hv1 ${key} shared`, ...kept, ''].join('\n');

  expect(withoutKeysOf(text, 'hv1')).toBe([`hv2 ${key} shared`, ...kept, ''].join('\n'));
});
