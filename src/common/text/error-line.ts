/** Recognises the lines of a program's output that report an error. The exit code, and not this guess, decides a step. */
import { withoutOverwritten } from './strip-control-chars.ts';

/** Programs say early in a line that it is an error. */
const EXAMINED_LENGTH = 500;
/** Searching more would hold up the daemon. */
const EXAMINED_LINES = 10_000;

const PHRASES = [
  'errors?|fatal|panic|exception|traceback|failed|failure|denied|refused|unreachable|aborted',
  "cannot|can't|could not|couldn't|unable to|not permitted|not found|no such \\w+|no space left",
  'timed out|out of memory|segmentation fault|read-only file system|quota exceeded',
].join('|');
/** Not as a part of a path, a flag, a setting or a package's name, as in `error.log`, `failed=1` or `libgpg-error`. */
const PHRASE = new RegExp(String.raw`(?<![\w/.-])(?:${PHRASES})(?![\w/=-]|\.\w)`, 'i');
/** apt, npm, syslog's levels, and exceptions by their class. */
const LABEL = /^(?:E|Err):|\bERR!|\[(?:emerg|crit)\]|\b(?:CRITICAL|FAIL)\b|[a-z](?:Error|Exception):/;
const NONE_COUNTED =
  /\b(?:0|no|without) (?:errors?|failed|failures?)\b|\b(?:errors?|failed|failures?): ?0(?![\w.])/gi;
/** The line gives itself a lower level, perhaps after a time or a program's name. */
const HARMLESS = /^(?:\S+ ){0,3}?(?:W:|\[?(?:warn|warning|notice|info|debug)[\]:])/i;

/** Of a progress bar, only what stays on the screen counts. */
export function lastErrorLine(lines: readonly string[]): string | undefined {
  return lines.slice(-EXAMINED_LINES).findLast((line) => looksLikeError(withoutOverwritten(line)));
}

export function looksLikeError(line: string): boolean {
  const start = line.slice(0, EXAMINED_LENGTH);
  if (!PHRASE.test(start) && !LABEL.test(start)) return false;
  const rest = start.trim().replaceAll(NONE_COUNTED, '');
  return !HARMLESS.test(rest) && (PHRASE.test(rest) || LABEL.test(rest));
}
