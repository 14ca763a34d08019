/** A short, non-cryptographic hash of a string. It is stable across processes, and collisions are rare. */

/** Eight hexadecimal digits, by FNV-1a. For modules that may not import `node:crypto`. */
export function fingerprint(text: string): string {
  let hash = 0x81_1c_9d_c5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01_00_01_93);
  return (hash >>> 0).toString(16).padStart(8, '0');
}
