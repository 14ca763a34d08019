/** Text files are UTF-8, with or without a byte order mark. Other encodings are never guessed, because a wrong guess changes names. */

/** To be put behind the name of the file. */
export const NOT_UTF8 = 'is not UTF-8; save it as UTF-8';
/** The code of `TextDecoder`'s error. */
export const NOT_UTF8_CODE = 'ERR_ENCODING_INVALID_ENCODED_DATA';

const STRICT = new TextDecoder('utf-8', { fatal: true });

/** The text without its byte order mark. Throws an error with `NOT_UTF8_CODE` if any byte is not UTF-8. */
export function decodeText(bytes: Uint8Array): string {
  refuseUtf16(bytes);
  return STRICT.decode(bytes);
}

/** For files in which an odd byte must not stop the rest: it becomes U+FFFD. Throws like `decodeText` for UTF-16. */
export function decodeDespiteDamage(bytes: Uint8Array): string {
  refuseUtf16(bytes);
  return new TextDecoder().decode(bytes);
}

/** Turns CR LF and a lone CR into LF. */
export function withUnixLineEnds(text: string): string {
  return text.replaceAll(/\r\n?/g, '\n');
}

/** Whether `decodeDespiteDamage` has replaced a byte in this text. */
export function isDamaged(text: string): boolean {
  return text.includes('\uFFFD');
}

/** By its byte order mark, or the zero byte beside a first ASCII character, which `TextDecoder` takes for valid UTF-8. */
export function looksLikeUtf16(bytes: Uint8Array): boolean {
  return /^(?:\xFF\xFE|\xFE\xFF|[\t-~]\0|\0[\t-~])/.test(String.fromCharCode(...bytes.subarray(0, 2)));
}

function refuseUtf16(bytes: Uint8Array): void {
  if (looksLikeUtf16(bytes))
    throw Object.assign(new TypeError(`the file ${NOT_UTF8}`), { code: NOT_UTF8_CODE });
}
