/**
 * Collects the output of a remote command: passes on whole lines as they arrive, and keeps the text, with the middle cut
 * out if it is long. Removes terminal colours, since the text is parsed and appears in errors, mails and logs. Of a
 * progress bar, only the last state is passed on.
 */
import type { Readable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { withoutOverwritten } from '../../../common/text/strip-control-chars.ts';
import { waitForOwnTurn } from '../../engine/own-turn.ts';

/** Number of characters to keep at each end. */
const KEPT = 512 * 1024;
/** Longer lines are passed on in pieces to save memory. */
const LONGEST_LINE = 64 * 1024;
/** After a piece of this length, the stream waits for its turn. */
const LONG_PIECE = 4096;

/** Node would deliver megabytes from each host in one turn of the event loop. This leaves them with the sender meanwhile. */
export function readInTurns(stream: Readable, onText: (text: string) => void): void {
  stream.setEncoding('utf8').on('data', (text: string) => {
    onText(text);
    if (text.length < LONG_PIECE) return;
    stream.pause();
    void waitForOwnTurn().then(() => stream.resume());
  });
}

export class Output {
  readonly #onLine: (line: string) => void;
  #head = '';
  #tail = '';
  #cut = 0;
  #line = '';

  constructor(onLine: (line: string) => void) {
    this.#onLine = onLine;
  }

  push(text: string): void {
    this.#keep(text);
    const [first = '', ...others] = text.split('\n');
    this.#line += first;
    for (const next of others) {
      this.#onLine(asShown(this.#line));
      this.#line = next;
    }
    if (this.#line.length > LONGEST_LINE) this.#dropOverwritten();
    if (this.#line.length > LONGEST_LINE) this.#flush();
  }

  /** Passes on an unfinished last line, and returns up to 1 Mi characters of the output. */
  end(): string {
    this.#flush();
    if (this.#tail.length > KEPT) this.#trim();
    if (this.#cut === 0) return stripVTControlCharacters(this.#head + this.#tail);
    const [head, tail] = [this.#head, this.#tail].map((text) =>
      stripVTControlCharacters(text.toWellFormed()),
    );
    return `${head}\n… ${this.#cut} characters cut …\n${tail}`;
  }

  /** The text after the last carriage return may be incomplete, so the state before it is kept too. */
  #dropOverwritten(): void {
    const end = this.#line.lastIndexOf('\r');
    if (end >= 0) this.#line = asShown(this.#line.slice(0, end)) + this.#line.slice(end);
  }

  #flush(): void {
    if (this.#line !== '') this.#onLine(asShown(this.#line));
    this.#line = '';
  }

  #keep(text: string): void {
    const room = KEPT - this.#head.length;
    this.#head += text.slice(0, room);
    this.#tail += text.slice(room);
    // Trimming at every chunk would copy the whole tail each time.
    if (this.#tail.length > 2 * KEPT) this.#trim();
  }

  #trim(): void {
    this.#cut += this.#tail.length - KEPT;
    this.#tail = this.#tail.slice(-KEPT);
  }
}

function asShown(line: string): string {
  return withoutOverwritten(stripVTControlCharacters(line));
}
