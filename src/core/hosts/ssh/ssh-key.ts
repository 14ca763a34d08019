/** Parser for private SSH keys in the formats that OpenSSH reads. Its errors never quote the key. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import ssh2, { type ParsedKey } from 'ssh2';
import { messageOf } from '../../../common/errors.ts';
import { withUnixLineEnds } from '../../../common/text/decode-text.ts';
import type { HostAccess } from '../host.ts';
import { type InventoryKey, SshError } from './ssh-connection.ts';

/** Slow for an encrypted key: up to a second. @throws SshError */
export function parsePrivateKey(key: string | Buffer, passphrase: string | undefined): ParsedKey {
  const lines = withUnixLineEnds(key.toString().trim()).split('\n');
  const text = lines.map((line) => line.trim()).join('\n');
  if (text === '') throw unreadable('the key is empty');
  const isPkcs8 = /^-----BEGIN (ENCRYPTED )?PRIVATE KEY-----/m.test(text);
  // `openssl ecparam -genkey` writes the parameters of the curve in front of the key.
  const readable = isPkcs8
    ? fromPkcs8(text, passphrase)
    : text.replace(/^.*-----END EC PARAMETERS-----/s, '');
  // Despite its types, `parseKey` returns an array for OpenSSH's format.
  const [parsed] = [ssh2.utils.parseKey(readable, passphrase)].flat();
  if (parsed === undefined || parsed instanceof Error)
    throw unreadable(parsed?.message ?? 'the key is empty');
  if (!parsed.isPrivateKey()) throw unreadable('this is a public key, but the private key is needed');
  return parsed;
}

/** Undefined if the inventory names no key for the host. An unusable key is no error, because the site's key may work. */
export async function readInventoryKey(access: HostAccess = {}): Promise<InventoryKey | undefined> {
  const { keyFile, storedKey } = access;
  if (keyFile === undefined && storedKey) {
    const why = `The inventory names ${storedKey} in another program's key storage, which Nightshift cannot read.`;
    return { kind: 'unusable', why };
  }
  if (keyFile === undefined) return undefined;
  try {
    const text = await readFile(keyFile.replace(/^~(?=\/)/, homedir()));
    return { kind: 'usable', key: parsePrivateKey(text, undefined) };
  } catch (error) {
    return {
      kind: 'unusable',
      why: `The key ${keyFile} from the inventory was not used: ${messageOf(error)}.`,
    };
  }
}

function unreadable(why: string): SshError {
  const advice = /unsupported/i.test(why)
    ? '; use an Ed25519, ECDSA or RSA key that needs no security token (ssh-keygen -t ed25519)'
    : '';
  return new SshError(`cannot read the private key: ${why}${advice}`, { retryable: false });
}

/** OpenSSL 3 writes PKCS #8, which ssh2 does not read. */
function fromPkcs8(text: string, passphrase = ''): string | Buffer {
  let key: KeyObject;
  try {
    key = createPrivateKey({ key: text, passphrase });
  } catch {
    throw unreadable(
      text.includes('BEGIN ENCRYPTED') ? 'ssh.passphrase is missing or wrong' : 'the key is damaged',
    );
  }
  const type = key.asymmetricKeyType;
  if (type === 'ed25519') return ed25519ForOpenSsh(key);
  if (type === 'rsa' || type === 'ec')
    return key.export({ format: 'pem', type: type === 'rsa' ? 'pkcs1' : 'sec1' });
  throw unreadable(`unsupported key type ${type}`);
}

/** Node cannot export this format, which PROTOCOL.key in OpenSSH's source describes. */
function ed25519ForOpenSsh(key: KeyObject): string {
  const { d = '', x = '' } = key.export({ format: 'jwk' });
  const [seed, point] = [Buffer.from(d, 'base64url'), Buffer.from(x, 'base64url')];
  const publicPart = fields('ssh-ed25519', point);
  const [checkNumbers, padding] = [Buffer.alloc(8), Buffer.of(1, 2, 3, 4, 5)];
  const privatePart = Buffer.concat([
    checkNumbers,
    publicPart,
    fields(Buffer.concat([seed, point]), ''),
    padding,
  ]);
  const header = [Buffer.from('openssh-key-v1\0'), fields('none', 'none', ''), uint32(1)];
  const body = Buffer.concat([...header, fields(publicPart, privatePart)]).toString('base64');
  const label = 'OPENSSH PRIVATE KEY';
  return `-----BEGIN ${label}-----\n${body}\n-----END ${label}-----`;
}

/** Each value behind its length. */
function fields(...values: (string | Buffer)[]): Buffer {
  return Buffer.concat(values.flatMap((value) => [uint32(value.length), Buffer.from(value)]));
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
