/** Output of a command: text for people, which is fitted to their terminal, or JSON for programs. */

import { withProgram } from '../../../common/suggested-commands.ts';
import { mapStrings } from '../../../common/text/map-strings.ts';
import { withoutNoReason } from '../../../common/text/no-reason.ts';
import { fitLine } from '../../reports/fit-text.ts';

export interface Terminal {
  /** Available columns; infinite if the output is not a terminal. */
  readonly width: number;
  readonly interactive: boolean;
  /** False if the output is not a terminal, or if NO_COLOR is set. */
  readonly colour: boolean;
  /** Prints lines for people, and wraps those that are too long; nothing with --json. */
  print(...lines: readonly string[]): void;
  /** Like `print`, for data that `render` fits to the width itself. */
  printData<Data>(data: Data, render: (data: Data) => readonly string[]): void;
  /** Like `print`, but changes nothing in the lines. */
  printVerbatim(lines: readonly string[]): void;
  /** Prints lines for people on standard error, also with --json. */
  warn(...lines: readonly string[]): void;
  /** Prints a value as JSON; nothing without --json. */
  json(value: unknown): void;
  /** Prints a status line that the next output overwrites; nothing if the output is not a terminal. */
  transient(line: string): void;
}

/** For a terminal that does not report its width. */
const DEFAULT_WIDTH = 80;

export interface Streams {
  readonly out: NodeJS.WriteStream;
  readonly err: NodeJS.WriteStream;
}

/** `program`: how the commands that are suggested in the output begin. */
export function terminalOn(
  { out, err }: Streams,
  { json, program }: { json: boolean; program?: string },
): Terminal {
  const interactive = out.isTTY && !json;
  const forReader = (text: string) => withProgram(withoutNoReason(text), program);
  const begun = new Set<NodeJS.WriteStream>();
  let overwritable = false;
  const clear = (): void => {
    if (overwritable) out.write('\r\u001b[K');
    overwritable = false;
  };
  const write = (stream: NodeJS.WriteStream, lines: readonly string[]): void => {
    clear();
    for (const line of lines) {
      // An empty line only separates.
      if (line === '' && !begun.has(stream)) continue;
      begun.add(stream);
      stream.write(`${line}\n`);
    }
  };
  const fit = (stream: NodeJS.WriteStream, lines: readonly string[]): string[] =>
    lines.flatMap((text) => forReader(text).split('\n')).flatMap((line) => fitLine(line, widthOf(stream)));
  return {
    width: interactive ? widthOf(out) : Number.POSITIVE_INFINITY,
    interactive,
    colour: interactive && out.hasColors(),
    print(...lines) {
      if (!json) write(out, fit(out, lines));
    },
    printData(data, render) {
      if (!json) write(out, render(mapStrings(data, forReader)));
    },
    printVerbatim: (lines) => write(out, json ? [] : lines),
    warn: (...lines) => write(err, fit(err, lines)),
    json: (value) => write(out, json ? [JSON.stringify(value, null, 2)] : []),
    transient(line) {
      if (!interactive) return;
      clear();
      out.write(line);
      overwritable = true;
    },
  };
}

function widthOf({ isTTY, columns }: NodeJS.WriteStream): number {
  return isTTY ? columns || DEFAULT_WIDTH : Number.POSITIVE_INFINITY;
}
