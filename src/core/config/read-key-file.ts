/** Reads files of certificates and public keys. These are ASCII, so an odd byte can only be in a comment. */
import { readFile } from 'node:fs/promises';
import { PermanentError } from '../../common/errors.ts';
import {
  decodeDespiteDamage,
  looksLikeUtf16,
  NOT_UTF8,
  NOT_UTF8_CODE,
  withUnixLineEnds,
} from '../../common/text/decode-text.ts';

/** Throws for UTF-16, in which nothing would be found, so that a server would be distrusted without a reason. */
export async function readKeyFile(path: string): Promise<string> {
  return decodeKeyFile(path, await readFile(path));
}

export function decodeKeyFile(path: string, bytes: Uint8Array): string {
  if (looksLikeUtf16(bytes)) throw new PermanentError(`${path} ${NOT_UTF8}`, { code: NOT_UTF8_CODE });
  return withUnixLineEnds(decodeDespiteDamage(bytes));
}
