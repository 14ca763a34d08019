/**
 * The MIME parser: splits a mail into its parts, in time proportional to its length. Text is Latin-1 here: one character
 * is one byte. mailparser cannot replace it: it drops the original bytes, which signatures and digests need, and folds
 * the status of a delivery report into the text.
 */

/** Unfolded but not decoded, by lower-case name; values in the order of the header. */
export type HeaderFields = ReadonlyMap<string, readonly string[]>;

export interface MimePart {
  /** Header and body, unchanged. */
  readonly raw: string;
  readonly body: string;
  readonly fields: HeaderFields;
  /** `text/plain`, in lower case. */
  readonly type: string;
  /** Empty if this is not a multipart. */
  readonly parts: readonly MimePart[];
}

/** Limits beyond which a mail is not read further. No announcement comes near them. */
const LONGEST_HEAD = 256 * 1024;
const MOST_FIELDS = 2000;
const MOST_PARTS = 1000;
const DEEPEST = 8;

/** Number of parts that may still be read. Decoding a part costs far more than its few bytes suggest. */
export interface PartBudget {
  parts: number;
}

/** For one mail, including the mails attached to it. */
export function newPartBudget(): PartBudget {
  return { parts: MOST_PARTS };
}

export function mimeTree(
  raw: string,
  { defaultType = 'text/plain', depth = 0, room = newPartBudget() } = {},
): MimePart {
  const { head, body } = splitHeader(raw);
  const fields = fieldsOf(head);
  const given = fields.get('content-type')?.[0] ?? defaultType;
  const type = given.split(';', 1)[0]!.trim().toLowerCase() || defaultType;
  const boundary = type.startsWith('multipart/') ? parameter(given, 'boundary') : undefined;
  const optionsOfParts = {
    defaultType: type === 'multipart/digest' ? 'message/rfc822' : 'text/plain',
    depth: depth + 1,
    room,
  };
  const isAtLimit = depth >= DEEPEST || room.parts === 0;
  const parts = boundary === undefined || isAtLimit ? [] : splitParts(body, boundary, room.parts);
  room.parts -= parts.length;
  return { raw, body, fields, type, parts: parts.map((part) => mimeTree(part, optionsOfParts)) };
}

/** The part and all parts below it, parents first. */
export function allParts(part: MimePart): MimePart[] {
  return [part, ...part.parts.flatMap(allParts)];
}

/** The value of `name=` in a field such as `text/plain; charset="utf-8"`. */
export function parameter(field: string, name: string): string | undefined {
  const found = new RegExp(`;\\s*${name}\\s*=\\s*(?:"([^"]*)"|([^\\s;]*))`, 'i').exec(field.slice(0, 4096));
  return found?.[1] ?? found?.[2];
}

/** The fields of a part, with their values read as UTF-8 (RFC 6532). */
export function unicodeFields({ fields }: Pick<MimePart, 'fields'>): HeaderFields {
  const decode = (value: string) => Buffer.from(value, 'latin1').toString();
  return new Map([...fields].map(([name, values]) => [name, values.map(decode)]));
}

/** The first blocks of fields in a body such as `message/delivery-status`, where empty lines separate them. */
export function fieldBlocks(part: MimePart, most: number): HeaderFields[] {
  const blocks = decodedBody(part)
    .toString()
    .trim()
    .split(/\r?\n(?:[ \t]*\r?\n)+/, most);
  return blocks.filter((block) => block !== '').map((block) => fieldsOf(block.slice(0, LONGEST_HEAD)));
}

/** The body without its transfer encoding. */
function decodedBody({ fields, body }: MimePart): Buffer {
  const encoding = fields.get('content-transfer-encoding')?.[0]?.toLowerCase();
  if (encoding !== 'quoted-printable') return Buffer.from(body, encoding === 'base64' ? encoding : 'latin1');
  const bytes = body
    .replaceAll(/=[ \t]*\r?\n/g, '')
    .replaceAll(/=([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(bytes, 'latin1');
}

/** A part without a header begins with an empty line. */
function splitHeader(raw: string): { head: string; body: string } {
  const empty = /^\r?\n/.exec(raw);
  if (empty !== null) return { head: '', body: raw.slice(empty[0].length) };
  const end = /\r?\n\r?\n/.exec(raw);
  if (end === null) return { head: raw.slice(0, LONGEST_HEAD), body: '' };
  return {
    head: raw.slice(0, Math.min(end.index, LONGEST_HEAD)),
    body: raw.slice(end.index + end[0].length),
  };
}

function fieldsOf(head: string): HeaderFields {
  const fields = new Map<string, string[]>();
  for (const line of head.replaceAll(/\r?\n(?=[ \t])/g, '').split(/\r?\n/, MOST_FIELDS)) {
    const at = line.indexOf(':');
    const name = line.slice(0, Math.max(0, at)).trimEnd().toLowerCase();
    if (!/^[!-9;-~]{1,100}$/.test(name)) continue;
    const all = fields.get(name);
    const value = line.slice(at + 1).trim();
    if (all === undefined) fields.set(name, [value]);
    else all.push(value);
  }
  return fields;
}

/** The text between boundary lines. The line break before a boundary belongs to the boundary (RFC 2046). */
function splitParts(body: string, boundary: string, most: number): string[] {
  const parts: string[] = [];
  const mark = `--${boundary}`;
  let partStart: number | undefined;
  for (let at = lineStart(body, mark, 0); at !== -1; at = lineStart(body, mark, at + mark.length)) {
    const end = body.indexOf('\n', at);
    const rest = body.slice(at + mark.length, end === -1 ? body.length : end);
    if (!/^(?:--)?[ \t]*\r?$/.test(rest.slice(0, 200))) continue;
    if (partStart !== undefined) parts.push(body.slice(partStart, at).replace(/\r?\n$/, ''));
    const isLastBoundary = rest.startsWith('--') || end === -1;
    if (isLastBoundary || parts.length >= most) return parts;
    partStart = end + 1;
  }
  // The closing boundary is missing.
  return partStart === undefined ? parts : [...parts, body.slice(partStart)];
}

function lineStart(body: string, mark: string, from: number): number {
  if (from === 0 && body.startsWith(mark)) return 0;
  const at = body.indexOf(`\n${mark}`, Math.max(0, from - 1));
  return at === -1 ? -1 : at + 1;
}
