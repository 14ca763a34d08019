/**
 * Replaces Rundeck's placeholders in shell code by variables. Rundeck pastes a value into the code before the shell reads
 * it, whereas a variable is expanded afterwards. Only the places where both are known to agree are converted.
 *
 * Own code, because shell parsers reject `${option.x}`.
 */
import { NotConvertible } from './notes.ts';

/** How the code around a placeholder is quoted. `none` is a word of plain characters. */
export type Quoting = 'none' | 'double' | 'single' | 'heredoc';

/** `placeholder` captures the name in its first group. `expansionOf` gives `${NAME}` or the like. */
export function replaceInShell(
  code: string,
  placeholder: RegExp,
  expansionOf: (name: string, quoting: Quoting) => string,
): string {
  if (code.search(placeholder) < 0) return code;
  // The shell would see letters in place of each placeholder.
  const reader = new ShellReader(code.replaceAll(placeholder, (written) => 'x'.repeat(written.length)));
  return code.replaceAll(placeholder, (written, name: string, at: number) => {
    const place = reader.placeAt(at);
    if (place === 'comment') return written;
    if (place === 'unknown')
      throw new NotConvertible(
        `${written} is in a place where a variable may not mean the same as pasted text, such as braces or a quoted here-document; rewrite that line to use $${environmentName(name)}`,
      );
    const expansion = expansionOf(name, place);
    return place === 'single' ? `'"${expansion}"'` : expansion;
  });
}

type Place = Quoting | 'comment' | 'unknown';

interface Word {
  isPlain: boolean;
}

/** Quotes, parentheses or a here-document that have been opened. */
interface Nesting {
  readonly quoting: Quoting;
  /** The character that closes it, or the position at which a here-document ends. */
  readonly end: string | number;
  /** The word that goes on after it. */
  readonly outerWord: Word;
}

const ESCAPED = /\\./sy;
const VARIABLE = /\$\w+/y;
const COMMENT = /(?<![^\s;&|(])#.*/y;
const SINGLE_QUOTED = /'[^']*'?/y;
const ANSI_QUOTED = /\$'(?:[^'\\]|\\.)*'?/sy;
/** The patterns of `case` have closing parentheses that were never opened, so the rest cannot be read. */
const CASE = /\bcase\s[^]*/y;
const HEREDOC = /(?<!<)<<-?[ \t]*(['"\\]?)([A-Za-z_][\w-]*)['"]?/y;
const HOME = /(?<![^\s=])~\//y;
/** `\0` stands for a literal @. */
const PLAIN = /[\w@%+=:,./*?^$"`\0\u0080-\uffff-]/;
const ENDS_WORD = /[\s;&|<>()]/;
/** With another separator, the shell splits a variable differently from pasted text. */
const SETS_SEPARATOR = /\bIFS=(?!\S{0,20} +read\b)/;

/**
 * Reads the code once, and records for each character how it is quoted and which word it belongs to. The characters of a
 * word share one object, so a special character later in the word also marks the earlier ones as not plain.
 */
class ShellReader {
  readonly #code: string;
  readonly #places: { readonly place: Place; readonly word: Word }[] = [];
  readonly #open: Nesting[] = [];
  /** Here-documents that were announced with `<<`, and whose text begins on a later line. */
  readonly #heredocs: RegExpExecArray[] = [];
  /** The position of the last line with each text, which shows whether a here-document is ever closed. */
  readonly #lastLineWith: ReadonlyMap<string | undefined, number>;
  readonly #setsSeparator: boolean;
  #word: Word = { isPlain: true };
  /** The number of `${` that are open. */
  #braces = 0;
  #at = 0;

  constructor(code: string) {
    this.#code = code;
    this.#lastLineWith = new Map([...code.matchAll(/\n\t*([^\n]*)/g)].map((line) => [line[1], line.index]));
    this.#setsSeparator = SETS_SEPARATOR.test(code);
    while (this.#at < code.length) {
      const read = this.#readPiece();
      const piece = { place: this.#braces > 0 ? 'unknown' : read, word: this.#word };
      while (this.#places.length < this.#at) this.#places.push(piece);
    }
  }

  placeAt(position: number): Place {
    const { place, word } = this.#places[position]!;
    return place === 'none' && (!word.isPlain || this.#setsSeparator) ? 'unknown' : place;
  }

  #readPiece(): Place {
    const { quoting = 'none', end } = this.#open.at(-1) ?? {};
    if (typeof end === 'number' && this.#at >= end) {
      this.#close();
      return 'unknown';
    }
    if (this.#take(ESCAPED) ?? this.#take(VARIABLE)) return 'unknown';
    return (quoting === 'none' ? this.#readUnquotedPiece() : undefined) ?? this.#readCharacter(quoting);
  }

  #readUnquotedPiece(): Place | undefined {
    if (this.#take(ANSI_QUOTED) ?? this.#take(HOME)) return 'unknown';
    if (this.#open.length > 0 && this.#take(CASE)) return 'unknown';
    if (this.#take(SINGLE_QUOTED)) return 'single';
    if (this.#take(COMMENT)) return 'comment';
    const heredoc = this.#take(HEREDOC);
    if (heredoc === null) return this.#code[this.#at] === '\n' ? this.#enterHeredoc() : undefined;
    this.#heredocs.push(heredoc);
    return 'unknown';
  }

  #enterHeredoc(): Place | undefined {
    const [, quote, delimiter] = this.#heredocs.shift() ?? [];
    // If no later line has the delimiter, << was an arithmetic shift.
    if (delimiter === undefined || (this.#lastLineWith.get(delimiter) ?? -1) < this.#at) return undefined;
    const start = this.#at;
    this.#take(RegExp(`[^]*?\\n\\t*${delimiter}(?=\\n|$)`, 'y'));
    if (quote) return 'unknown';
    // The shell expands variables in an unquoted here-document, so its text is read again, piece by piece.
    this.#open.push({ quoting: 'heredoc', end: this.#at, outerWord: this.#word });
    this.#at = start;
    return 'unknown';
  }

  #readCharacter(quoting: Quoting): Place {
    const [previous, character] = [this.#code[this.#at - 1], this.#code[this.#at]!];
    this.#at += 1;
    if (character === this.#open.at(-1)?.end) this.#close();
    else if (character === '{' && previous === '$') this.#braces += 1;
    else if (character === '}' && this.#braces > 0) this.#braces -= 1;
    else if (character === '`') this.#nest('none', '`');
    else if (character === '"' && quoting === 'none') this.#nest('double', '"');
    else if (character === '(' && (quoting === 'none' || previous === '$')) this.#nest('none', ')');
    else if (quoting === 'none' && this.#braces === 0) this.#addToWord(character);
    return quoting;
  }

  #addToWord(character: string): void {
    // Digits directly before < or > would name a file descriptor.
    if (/[<>]/.test(character)) this.#word.isPlain = false;
    if (ENDS_WORD.test(character)) this.#word = { isPlain: true };
    else if (!PLAIN.test(character)) this.#word.isPlain = false;
  }

  #nest(quoting: Quoting, end: string): void {
    this.#open.push({ quoting, end, outerWord: this.#word });
    this.#word = { isPlain: true };
  }

  #close(): void {
    this.#word = this.#open.pop()!.outerWord;
  }

  /** Consumes the text that the pattern matches at the current position, if any. */
  #take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#code);
    this.#at += match?.[0].length ?? 0;
    return match;
  }
}

export function environmentName(name: string): string {
  return `RD_${name
    .replace(/^unquoted/, '')
    .toUpperCase()
    .replaceAll(/\W/g, '_')}`;
}
