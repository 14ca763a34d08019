/** Converts the name of an archive member to a safe relative path. Refuses ambiguous names. */
import { ArchiveRefused, type RefusalReason } from './archive-refused.ts';

/** Limits of Linux for a name, and a safe limit for a path below our folder. */
const LONGEST_SEGMENT = 255;
const LONGEST_PATH = 1024;
/** Each level is a folder to create, even if the archive does not list it. */
const DEEPEST = 100;
const SHOWN = 80;

/** The first match gives the reason. */
const REFUSED: readonly (readonly [RefusalReason, RegExp, string])[] = [
  ['not-utf8', /\ufffd/, 'the name is not valid UTF-8'],
  [
    'control-character',
    /[\p{Cc}\p{Cf}\u2028\u2029]/u,
    'the name contains control characters or characters that change the text direction',
  ],
  ['backslash', /\\/, 'the name contains a backslash, which some programs treat as a path separator'],
  ['absolute-path', /^\//, 'absolute paths are not allowed'],
  ['drive-path', /^(?:\.\/)*[A-Za-z]:/, 'paths that start with a drive letter are not allowed'],
  ['path-escape', /(?:^|\/)\.\.(?:\/|$)/, 'paths that contain ".." are not allowed'],
  ['leading-dash', /(?:^|\/)-/, 'the name starts with "-", so programs could mistake it for an option'],
];

/**
 * The path below the folder, without leading `./` and trailing `/`; empty for the folder itself (`./`). It resolves to a
 * place in the folder on every system. Throws `ArchiveRefused`.
 */
export function memberPath(name: string): string {
  const found = REFUSED.find(([, pattern]) => pattern.test(name));
  if (found !== undefined) throw new ArchiveRefused(found[0], `${quoted(name)}: ${found[2]}`);
  const path = name.replace(/^(?:\.\/)+/, '').replace(/\/$/, '');
  if (path === '.' || (path === '' && name !== '')) return '';
  const segments = path.split('/');
  if (segments.some((segment) => segment === '' || segment === '.'))
    throw new ArchiveRefused('no-name', `${quoted(name)}: the path has an empty segment`);
  const longest = Math.max(...segments.map(bytesOf));
  if (longest > LONGEST_SEGMENT || bytesOf(path) > LONGEST_PATH)
    throw new ArchiveRefused('name-too-long', `${quoted(name)}: the name is too long`);
  if (segments.length > DEEPEST)
    throw new ArchiveRefused(
      'name-too-long',
      `${quoted(name)}: the path is more than ${DEEPEST} levels deep`,
    );
  return path;
}

/** The name of a member for people: on one line, shortened, with control characters escaped. */
export function quoted(name: string): string {
  const line = name
    .slice(0, SHOWN)
    .toWellFormed()
    .replaceAll(/[\p{Cc}\p{Cf}\u2028\u2029"\\]/gu, (sign) => `\\u{${sign.codePointAt(0)?.toString(16)}}`);
  return `"${line}${name.length > SHOWN ? '…' : ''}"`;
}

function bytesOf(text: string): number {
  return new TextEncoder().encode(text).length;
}
