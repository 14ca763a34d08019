/** Fits sentences and commands into the width of a terminal. Without a limit, each stays on one line. */
import { findCommand } from '../../common/suggested-commands.ts';
import { widthOf, wrap } from './text-width.ts';

const INDENT = '  ';
const NO_BREAK = '\u00a0';
/** Spaces at which a line would split something that is read or copied as one. */
const UNBREAKABLE_SPACES = [
  // Between backticks.
  /(?<=^[^`]*(?:`[^`]*`[^`]*)*`[^`]{0,60}) (?=[^`]*`)/,
  // Between braces.
  /(?<=\{[^{}]{0,40}) (?=[^{}]{0,40}\})/,
  // `Tue 24`
  /(?<=\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)) (?=\d)/,
  // `24 Nov` and `6 min`
  /(?<=\d) (?=(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec|ms|s|min|h|[KMGT]iB)\b)/,
  // `Nov 2026`
  /(?<=\d [A-Z][a-z]{2}) (?=\d{4}\b)/,
  // `22:58 UTC`
  /(?<=\d\d:\d\d) (?=[A-Z]{3})/,
];
const BETWEEN_WORDS = new RegExp(
  `(?<=\\S)(?= \\S)(?!${UNBREAKABLE_SPACES.map(({ source }) => source).join('|')}) `,
);
/** A word of a shell command, with its quoted parts. A flag keeps its value. */
const ARGUMENT = /(?:--?[a-z][\w-]* (?!-))?(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|\S)+/g;
/** The search for unbreakable parts is quadratic, and the output of a command can be a single huge line. */
const MAX_CAREFUL_LENGTH = 2000;

/** Wraps between words. The first line begins with `lead`, and the others are indented by its width. */
export function fitSentences(lead: string, text: string, width: number): string[] {
  if (widthOf(lead + text) <= width) return [(lead + text).trimEnd()];
  const start = findCommand(text);
  const [prose, command] = start < 0 ? [text, ''] : [text.slice(0, start).trimEnd(), text.slice(start)];
  if (prose === '') return fitCommand(lead, command, width);

  const indent = ' '.repeat(widthOf(lead));
  const [first = '', ...words] = splitWords(prose);
  const lines = [lead + first];
  for (const word of words) {
    const longer = `${lines.at(-1)} ${word}`;
    if (widthOf(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(indent + word);
  }
  if (command === '') return lines;
  const last = `${lines.at(-1)} ${command}`;
  return widthOf(last) <= width
    ? [...lines.slice(0, -1), last]
    : [...lines, ...fitCommand(indent + INDENT, command, width)];
}

/** For a mail, whose lines may be longer than `width`: a command, and anything between backticks, stays on one line. */
export function fitProse(lead: string, text: string, width: number): string[] {
  const start = findCommand(text);
  const end = start < 0 ? text.length : start;
  const join = (words: string): string => words.replaceAll(' ', NO_BREAK);
  const joined = text.slice(0, end).replaceAll(/`[^`]*`/g, join) + join(text.slice(end));
  return fitSentences(lead, joined, width).map((line) => line.replaceAll(NO_BREAK, ' '));
}

/** A command that is too long continues after a backslash, so that its lines can be pasted together. */
export function fitCommand(lead: string, command: string, width: number): string[] {
  // A backslash would not continue a comment.
  if (widthOf(lead + command) <= width || /(?:^| )#/.test(command)) return [lead + command];
  const room = width - widthOf(lead) - ' \\'.length;
  const parts = (command.match(ARGUMENT) ?? []).map((part) =>
    widthOf(INDENT + part) > room ? allowBreaksIn(part) : part,
  );
  // NUL marks the places where a line may be broken, because arguments can contain spaces.
  const rows = wrap(parts.join('\0'), { width: room, hang: INDENT.length, between: /\0/ });
  return rows.map(
    (row, i) => (i === 0 ? lead : ' '.repeat(widthOf(lead))) + row + (i < rows.length - 1 ? ' \\' : ''),
  );
}

/** A flag may be parted from its value. Inside a command substitution, a shell ignores a continued line as well. */
function allowBreaksIn(argument: string): string {
  return argument
    .replace(/^(-\S+) /, '$1\0')
    .replace(/"\$\([^"'\\]*\)"$/, (inner) => inner.replaceAll(' ', '\0'));
}

/** Wraps a line whose structure is not known. It continues below its last column, or else at its own indentation. */
export function fitLine(line: string, width: number): string[] {
  if (widthOf(line) <= width) return [line];
  const gaps = Array.from(line.matchAll(/^ +| {2,}/g), ({ index, 0: gap }) => index + gap.length);
  const start = gaps.findLast((column) => column < width / 2) ?? 0;
  return fitSentences(line.slice(0, start), line.slice(start), width);
}

/** The parts between which a line may be broken. */
export function splitWords(text: string): string[] {
  if (text.length > MAX_CAREFUL_LENGTH) return text.split(/ +/);
  return text.split(/(?<=\S) (?= )/).flatMap((part) => part.split(BETWEEN_WORDS));
}
