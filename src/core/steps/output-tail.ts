/** Keeps the last lines of a command's output, which usually name the cause of its failure. */
import { withoutOverwritten } from '../../common/text/strip-control-chars.ts';
import type { LastOutput } from '../engine/runs/records.ts';

/** Every failed host of every stored run has its own copy. */
const MAX_LINES = 20;
const MAX_LENGTH = 1500;

export class OutputTail {
  readonly #lines = { stdout: [] as string[], stderr: [] as string[] };
  /** The blank lines since the last line with text. They are kept only between two such lines, and do not count. */
  readonly #gaps = { stdout: '', stderr: '' };

  readonly onLine = (stream: 'stdout' | 'stderr', line: string): void => {
    const [lines, gap] = [this.#lines[stream], this.#gaps[stream]];
    const isBlank = line.trim() === '';
    this.#gaps[stream] = isBlank ? `${gap}\n`.slice(-MAX_LINES) : '';
    if (!isBlank && lines.push(gap + line) > MAX_LINES) lines.shift();
  };

  /** Secrets are masked before the text is shortened, which could split one. */
  read(redact: (text: string) => string = (text) => text): LastOutput {
    const textOf = (lines: readonly string[]) => shorten(redact(lines.join('\n')).replace(/^\n+/, ''));
    return { stdout: textOf(this.#lines.stdout), stderr: textOf(this.#lines.stderr) };
  }
}

/** The tail of a command whose whole output is at hand. */
export function tailOf(output: Readonly<Record<'stdout' | 'stderr', string>>): OutputTail {
  const tail = new OutputTail();
  for (const stream of ['stdout', 'stderr'] as const)
    for (const line of output[stream].split('\n')) tail.onLine(stream, withoutOverwritten(line));
  return tail;
}

function shorten(text: string): string {
  return text.length <= MAX_LENGTH ? text : `…${text.slice(-MAX_LENGTH).toWellFormed()}`;
}
