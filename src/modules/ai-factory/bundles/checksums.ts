/** Finds the SHA-256 of a file in a free text. */

const DIGEST = /(?<![\da-z])[\da-f]{64}(?![\da-z])/gi;
/** Number of characters that are searched before and after a digest. */
const BESIDE = 200;

export type GivenChecksum =
  | { readonly state: 'given'; readonly sha256: string }
  | { readonly state: 'none' }
  /** Several different checksums. */
  | { readonly state: 'disputed'; readonly all: readonly string[] };

/**
 * The checksum of a file by its name. A line with the name (`hash  name`, `hash *name`, `SHA256 (name) = hash`) takes
 * precedence over a bare hash. Checksums of other files are ignored.
 */
export function checksumIn(text: string, isFile: (name: string) => boolean): GivenChecksum {
  const [named, alone]: [Set<string>, Set<string>] = [new Set(), new Set()];
  for (const { 0: digest, index } of text.matchAll(DIGEST)) {
    const name = nameBeside(text, index, digest.length);
    const place = name === undefined ? alone : named;
    if (name === undefined || isFile(name)) place.add(digest.toLowerCase());
  }
  const all = [...(named.size > 0 ? named : alone)];
  if (all.length > 1) return { state: 'disputed', all };
  return all[0] === undefined ? { state: 'none' } : { state: 'given', sha256: all[0] };
}

/** The file name in the line of a digest, without folders. */
function nameBeside(text: string, index: number, length: number): string | undefined {
  const before = text
    .slice(Math.max(0, index - BESIDE), index)
    .split('\n')
    .at(-1)!;
  const [behind = ''] = text.slice(index + length, index + length + BESIDE).split('\n', 1);
  const name =
    /\bSHA-?256 ?\(([^()]{1,150})\) ?= ?$/i.exec(before)?.[1] ??
    /^ [ *]?([\w./+~-]{1,150}\.[a-z\d]{1,10})\s*$/i.exec(behind)?.[1];
  return name?.split('/').at(-1);
}
