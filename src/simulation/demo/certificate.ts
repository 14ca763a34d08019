/** A self-signed TLS certificate (RFC 5280) for the demo's download site. Node cannot make one, and openssl may be missing. */
import { generateKeyPairSync, sign, X509Certificate } from 'node:crypto';

/** The tags of ASN.1 values. */
const TAG = {
  integer: 0x02,
  bits: 0x03,
  oid: 0x06,
  text: 0x0c,
  time: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;
const ED25519 = encode('sequence', encode('oid', Buffer.from('2b6570', 'hex')));
const COMMON_NAME = encode('oid', Buffer.from('550403', 'hex'));

/** Both are in the PEM format. */
export function selfSignedCertificate(host: string): { cert: string; key: string } {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const name = encode(
    'sequence',
    encode('set', encode('sequence', COMMON_NAME, encode('text', Buffer.from(host)))),
  );
  const validity = ['20200101000000Z', '99991231235959Z'].map((time) => encode('time', Buffer.from(time)));
  const serial = encode('integer', Buffer.of(1));
  const subjectKey = publicKey.export({ type: 'spki', format: 'der' });
  const signed = encode('sequence', serial, ED25519, name, encode('sequence', ...validity), name, subjectKey);
  const signature = encode('bits', Buffer.of(0), sign(null, signed, privateKey));
  return {
    cert: new X509Certificate(encode('sequence', signed, ED25519, signature)).toString(),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
}

/** Encodes a value of up to 65,535 bytes in DER. */
function encode(tag: keyof typeof TAG, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  return Buffer.concat([Buffer.of(TAG[tag], ...(length < 128 ? [length] : long)), content]);
}
