/**
 * Strict checker for the structure of a tar stream. Refuses what tar programs read differently: a second archive after the
 * end, contradicting sizes, global names.
 */
import { ArchiveRefused } from '../../bundles/archive-refused.ts';

const BLOCK = 512;
const FIELD = { name: [0, 100], size: [124, 136], type: 156, magic: [257, 263] } as const;
/** The largest size that fits into the octal digits of a header. */
const MOST_OCTAL = 0o77777777777;
const LONGEST_EXTENSION = 64 * 1024;
/** PAX keys that change which bytes are read, or where they go. */
const STEERING = /^(?:path|linkpath|size|hdrcharset|GNU\.sparse\..*)$/;

type Expect = 'header' | 'skip' | 'extension' | 'end';

/** Checks one archive. Throws `ArchiveRefused` at the first fault. */
export class StrictTarChecker {
  readonly #block = Buffer.alloc(BLOCK);
  #filled = 0;
  #expect: Expect = 'header';
  #left = 0;
  /** Extension headers that apply to the next member. */
  #extensions = new Map<string, Buffer>();
  #type = '';
  #text: Buffer[] = [];
  #zeroBlocks = 0;

  push(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) at += this.#take(chunk.subarray(at));
  }

  /** Call at the end of the stream. */
  end(): void {
    if (this.#expect === 'end') {
      if (this.#zeroBlocks < 2)
        throw new ArchiveRefused('no-end-mark', 'the end-of-archive marker is incomplete');
      return;
    }
    const isCut = this.#filled > 0 || this.#expect !== 'header' || this.#extensions.size > 0;
    if (isCut) throw new ArchiveRefused('truncated', 'the archive ends in the middle of an entry');
    throw new ArchiveRefused(
      'no-end-mark',
      'the archive has no end-of-archive marker, so it may be truncated',
    );
  }

  #take(chunk: Buffer): number {
    if (this.#expect === 'skip') {
      const taken = Math.min(chunk.length, this.#left);
      this.#left -= taken;
      if (this.#left === 0) this.#expect = 'header';
      return taken;
    }
    const taken = Math.min(chunk.length, BLOCK - this.#filled);
    chunk.copy(this.#block, this.#filled, 0, taken);
    this.#filled += taken;
    if (this.#filled < BLOCK) return taken;
    this.#filled = 0;
    if (this.#expect === 'extension') this.#readExtension();
    else this.#readHeader();
    return taken;
  }

  #readHeader(): void {
    const block = this.#block;
    const isZero = block.every((byte) => byte === 0);
    if (this.#expect === 'end' && !isZero)
      throw new ArchiveRefused(
        'data-after-end',
        'the archive has extra data after its end-of-archive marker',
      );
    if (isZero) {
      if (this.#extensions.size > 0)
        throw ambiguous('the archive ends with an extended header that belongs to no entry');
      this.#expect = 'end';
      this.#zeroBlocks += 1;
      return;
    }
    if (
      !block
        .subarray(...FIELD.magic)
        .toString('latin1')
        .startsWith('ustar')
    )
      throw new ArchiveRefused(
        'not-tar',
        'the file is not a tar archive in a supported format (it has no ustar header)',
      );
    const type = String.fromCharCode(block[FIELD.type] || 48);
    const size = sizeIn(block.subarray(...FIELD.size));
    if ('xgLK'.includes(type)) this.#beginExtension(type, size);
    else this.#beginMember(type, size);
  }

  #beginExtension(type: string, size: number): void {
    const kind = type === 'x' || type === 'g' ? type : 'long name';
    if (this.#extensions.has(kind) || size > LONGEST_EXTENSION || size === 0)
      throw ambiguous('an archive entry has an extended header that is duplicated or has an invalid length');
    this.#type = type;
    this.#text = [];
    this.#left = size;
    this.#expect = 'extension';
  }

  #readExtension(): void {
    const used = Math.min(BLOCK, this.#left);
    this.#text.push(Buffer.from(this.#block.subarray(0, used)));
    this.#left -= used;
    if (this.#left > 0) return;
    this.#expect = 'header';
    const text = Buffer.concat(this.#text);
    if (this.#type === 'g') {
      const steering = paxRecords(text).find(([key]) => STEERING.test(key));
      if (steering !== undefined)
        throw ambiguous(`a global header in the archive sets ${steering[0]} for all entries`);
      return;
    }
    this.#extensions.set(this.#type === 'x' ? 'x' : 'long name', text);
  }

  #beginMember(type: string, headerSize: number): void {
    const records = paxRecords(this.#extensions.get('x') ?? Buffer.alloc(0));
    const hasLongName = this.#extensions.has('long name');
    this.#extensions = new Map();
    const steering = records.filter(([key]) => STEERING.test(key));
    const sparse = steering.find(([key]) => key.startsWith('GNU.sparse'));
    if (sparse !== undefined || type === 'S')
      throw new ArchiveRefused('sparse', 'the archive contains a GNU sparse file, which is not supported');
    if (new Set(records.map(([key]) => key)).size < records.length)
      throw ambiguous('an extended header contains the same field twice');
    if (hasLongName && steering.some(([key]) => key === 'path'))
      throw ambiguous('an archive entry has two names');
    if (steering.some(([, value]) => value.includes('\0')))
      throw new ArchiveRefused('control-character', 'the name of an archive entry contains a NUL byte');
    const isLink = type === '1' || type === '2';
    if (steering.some(([key]) => key === 'hdrcharset' || (key === 'linkpath' && !isLink)))
      throw ambiguous(
        'an extended header sets a link target or character set that does not apply to its entry',
      );
    if (type === 'N') throw ambiguous('the archive stores a long file name in an obsolete format');
    assertNameEnds(this.#block);
    const size = this.#agreedSize(headerSize, steering.find(([key]) => key === 'size')?.[1]);
    this.#left = Math.ceil(size / BLOCK) * BLOCK;
    this.#expect = this.#left === 0 ? 'header' : 'skip';
  }

  /** A PAX size may differ from the header's only if it does not fit into the header. */
  #agreedSize(headerSize: number, record: string | undefined): number {
    if (record === undefined || record === String(headerSize)) return headerSize;
    const size = /^\d{1,15}$/.test(record) ? Number(record) : Number.NaN;
    if (size > MOST_OCTAL) return size;
    throw ambiguous('an archive entry has two different sizes');
  }
}

/** Octal digits, or GNU's binary form for larger sizes. */
function sizeIn(field: Buffer): number {
  if (field[0] === 0x80) {
    const size = field.subarray(1).reduce((sum, byte) => sum * 256 + byte, 0);
    if (size > MOST_OCTAL && Number.isSafeInteger(size)) return size;
  } else {
    const digits = /^ *([0-7]{0,12})[ \0]*$/.exec(field.toString('latin1'))?.[1];
    if (digits !== undefined) return digits === '' ? 0 : Number.parseInt(digits, 8);
  }
  throw ambiguous('the size of an archive entry is not a number');
}

/** Refuses data after the NUL that ends a name: other programs may read it as part of the name. */
function assertNameEnds(block: Buffer): void {
  const [from, to] = FIELD.name;
  const end = block.indexOf(0, from);
  if (end < to && block.subarray(end, to).some((byte) => byte !== 0))
    throw new ArchiveRefused(
      'control-character',
      'the name of an archive entry has data after its terminating NUL byte',
    );
}

/** Parses PAX records: `27 path=…\n`. */
function paxRecords(text: Buffer): (readonly [key: string, value: string])[] {
  const records: (readonly [string, string])[] = [];
  let at = 0;
  while (at < text.length) {
    const digits = /^([1-9]\d{0,5}) /.exec(text.subarray(at, at + 7).toString('latin1'))?.[1];
    const length = Number(digits ?? 0);
    const record = text.subarray(at + (digits ?? '').length + 1, at + length).toString('utf8');
    const equals = record.indexOf('=');
    if (digits === undefined || at + length > text.length || equals < 1 || !record.endsWith('\n'))
      throw ambiguous('the extended header of an archive entry cannot be parsed');
    records.push([record.slice(0, equals), record.slice(equals + 1, -1)]);
    at += length;
  }
  return records;
}

function ambiguous(why: string): ArchiveRefused {
  return new ArchiveRefused(
    'ambiguous-header',
    `${why}, so different tar programs could unpack different files`,
  );
}
