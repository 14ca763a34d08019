/** Removes secrets from log lines, in any common encoding. */
import { revisionOf, type Secret } from '../config/secret.ts';
import { partsOf, SECRET_NAME } from '../config/secret-parts.ts';

export const MASK = '[secret]';

/** V8 refuses a large pattern with an error that quotes it, so a long secret is searched for in pieces. */
const PIECE_LENGTH = 256;
/** Pieces overlap, so that together they also cover the characters of base64 that depend on two of them. */
const PIECE_OVERLAP = 4;

/**
 * Returns a function that removes secrets from a line of JSON: the values of fields with a secret's name, and the
 * given secrets anywhere, also in base64, URL-encoded or escaped. Anything else than JSON is treated as text. Secrets
 * shorter than 4 characters are ignored. The list may grow during use, as clients add their credentials when they are
 * opened.
 */
export function redactor(secrets: readonly Secret[]): (line: string) => string {
  const hide = textRedactor(secrets);
  function clean(value: unknown, name = ''): unknown {
    if (value === null || typeof value === 'boolean') return value;
    if (SECRET_NAME.test(name)) return MASK;
    if (typeof value === 'string') return hide(value);
    if (Array.isArray(value)) return value.map((item) => clean(item));
    if (typeof value !== 'object') return hide(`${value as number}`) === `${value as number}` ? value : MASK;
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [hide(key), clean(inner, key)]));
  }
  return (line) => {
    try {
      return JSON.stringify(clean(JSON.parse(line)));
    } catch {
      return hide(line);
    }
  };
}

/** Like `redactor`, but changes nothing in a text except the given secrets. */
export function textRedactor(secrets: readonly Secret[]): (text: string) => string {
  let known = 0;
  let hide = hider([]);
  return (text) => {
    if (revisionOf(secrets) !== known) {
      known = revisionOf(secrets);
      hide = hider(secrets);
    }
    return hide(text);
  };
}

function hider(secrets: readonly Secret[]): (text: string) => string {
  const parts = new Set(secrets.flatMap((secret) => secret.revealRecent()).flatMap(partsOf));
  const patterns = Array.from(
    new Set([...parts].flatMap(piecesOf)),
    (piece) => new RegExp([spellingsOf(piece), ...inBase64(piece)].join('|'), 'g'),
  );
  return (text) => maskSpans(text, findSpans(text, patterns));
}

type Span = readonly [start: number, end: number];

/** Includes matches that overlap, because a secret may contain another, or repeat itself. */
function findSpans(text: string, patterns: readonly RegExp[]): Span[] {
  const spans: Span[] = [];
  for (const pattern of patterns)
    for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
      spans.push([match.index, pattern.lastIndex]);
      pattern.lastIndex = match.index + 1;
    }
  return spans;
}

/** Spans that overlap share one mask. */
function maskSpans(text: string, spans: readonly Span[]): string {
  let masked = '';
  let position = 0;
  for (const [start, end] of spans.toSorted(([a], [b]) => a - b)) {
    if (start >= position) masked += text.slice(position, start) + MASK;
    position = Math.max(position, end);
  }
  return masked + text.slice(position);
}

/** The last piece has the full length too, because a short one would match by chance. */
function piecesOf(text: string): string[] {
  const signs = Array.from(text);
  const pieces = [signs.slice(-PIECE_LENGTH)];
  for (let start = 0; start + PIECE_LENGTH < signs.length; start += PIECE_LENGTH - PIECE_OVERLAP)
    pieces.push(signs.slice(start, start + PIECE_LENGTH));
  return pieces.map((piece) => piece.join(''));
}

/** A pattern for `text` as it is, JSON-escaped or URL-encoded, whichever characters an encoder leaves unchanged. */
function spellingsOf(text: string): string {
  return Array.from(text.toWellFormed(), (sign) => {
    if (/[a-z0-9]/i.test(sign)) return sign;
    const encoded = `%${Buffer.from(sign).toString('hex').match(/../g)!.join('%')}`;
    // Each spelling appears once, or a near miss would take exponential time.
    const spellings = new Set([sign, JSON.stringify(sign).slice(1, -1), encoded, encoded.toUpperCase()]);
    return `(?:${[...spellings, ...(sign === ' ' ? ['+'] : [])].map((text) => RegExp.escape(text)).join('|')})`;
  }).join('');
}

/**
 * Patterns for the base64 of any text that contains `text`, such as `user:password`. There is one for each position
 * within a group of three bytes; characters that also depend on neighbouring bytes are left out.
 */
function inBase64(text: string): string[] {
  return [0, 1, 2].map((shift) => {
    const bytes = Buffer.concat([Buffer.alloc(shift), Buffer.from(text)]);
    const [first, end] = [Math.ceil((shift * 8) / 6), Math.floor((bytes.length * 8) / 6)];
    return bytes.toString('base64').slice(first, end).replaceAll('+', '[+-]').replaceAll('/', '[/_]');
  });
}
