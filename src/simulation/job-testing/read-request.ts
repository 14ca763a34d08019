/** Reads back the words that Nightshift sends to a host on standard input, because a simulated host runs no real shell. */
import { HELLO, RUN_REQUEST } from '../../core/steps/detached-script.ts';
import { withLoader } from '../../core/yaml-jobs/command-input.ts';

/** A single quote within a quoted word. */
const QUOTE = String.raw`'\''`;

/** A request about a detached command, with the parameters of `formatRequest`. */
export interface DetachedRequest {
  readonly words: readonly string[];
  readonly input: string;
}

/** Undefined for any other command. */
export function readRequest(argv: readonly string[], stdin = ''): DetachedRequest | undefined {
  // The upgrade tests also send the program and its words as arguments.
  if (argv[2]?.startsWith(`\nprintf '${HELLO}'`)) return { words: argv.slice(4), input: stdin };
  if (argv[2] !== RUN_REQUEST[2]) return undefined;
  const request = readWordsAfter('request=', stdin);
  const input = readWordsAfter('input=', request.rest);
  return { words: readWordsAfter('', request.words.join('')).words, input: input.words.join('') };
}

/** The command as its job gives it. The script of a YAML step becomes `script STEP`. */
export function withoutLoader(argv: readonly string[], input: string, step: string): readonly string[] {
  const loader = withLoader([]);
  const at = argv.findIndex((_, start) => loader.every((word, i) => argv[start + i] === word));
  if (at < 0) return argv;
  const isScript = /NIGHTSHIFT_FILES"\/'?script\b/.test(input);
  return [
    ...argv.slice(0, at),
    ...(isScript ? ['script', step] : []),
    ...readWordsAfter('set -- ', input).words,
  ];
}

/** The words that `shellQuote` has written after the first `prefix`, and the text after them. */
function readWordsAfter(prefix: string, text: string): { readonly words: string[]; readonly rest: string } {
  const words: string[] = [];
  let at = text.indexOf(prefix) + prefix.length;
  while (text[at] === "'") {
    let end = text.indexOf("'", at + 1);
    while (text.startsWith(QUOTE, end)) end = text.indexOf("'", end + QUOTE.length);
    if (end < 0) break;
    words.push(text.slice(at + 1, end).replaceAll(QUOTE, "'"));
    at = end + (text[end + 1] === ' ' ? 2 : 1);
  }
  return { words, rest: text.slice(at) };
}
