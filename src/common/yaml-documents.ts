/**
 * Parses YAML in bounded time. The library's `parseAllDocuments` has no limits: it recurses as deep as the text is
 * nested, and creates an Error with a stack trace for every fault, which takes many seconds for a file that is not YAML.
 */
import { Composer, type CST, type Document, Lexer, LineCounter, Parser } from 'yaml';

/** The text is beyond a limit. The message continues a sentence such as "the file …". */
export class YamlLimitError extends Error {}

export interface YamlDocuments {
  /** At least one. They hold only the first errors of the text, and no warnings. */
  readonly documents: readonly Document.Parsed[];
  readonly lines: LineCounter;
}

type Options = ConstructorParameters<typeof Composer>[0] & {
  /** Keys, values, punctuation, runs of spaces and line breaks each count as a token. */
  readonly maxTokens?: number;
};

const MAX_DEPTH = 100;
const MAX_ERRORS = 100;
/** The library looks through all anchors and aliases to resolve one alias. */
const MAX_ANCHORS_AND_ALIASES = 10_000;

/** @throws YamlLimitError */
export function parseYamlDocuments(text: string, { maxTokens, ...options }: Options = {}): YamlDocuments {
  const lines = new LineCounter();
  const tokens = tokensOf(text, lines, maxTokens ?? Number.POSITIVE_INFINITY);
  return { documents: [...composerWithFewErrors(options).compose(tokens, true, text.length)], lines };
}

function* tokensOf(text: string, lines: LineCounter, maxTokens: number): Generator<CST.Token> {
  lines.addNewLine(0);
  const parser = new Parser(lines.addNewLine);
  let [tokens, references, errors] = [0, 0, 0];
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      if (token.type === 'error') errors += 1;
      yield token;
    }
    if (errors > MAX_ERRORS) return;
    tokens += 1;
    if (lexeme.startsWith('&') || lexeme.startsWith('*')) references += 1;
    if (tokens > maxTokens) throw new YamlLimitError('has too many keys and values; split it');
    if (references > MAX_ANCHORS_AND_ALIASES)
      throw new YamlLimitError(`has more than ${MAX_ANCHORS_AND_ALIASES} anchors and aliases`);
    if (parser.stack.length > MAX_DEPTH)
      throw new YamlLimitError(`is nested more than ${MAX_DEPTH} levels deep`);
  }
  yield* parser.end();
}

/** The library has no option for this, so its private handler is wrapped. A test notices if that stops working. */
function composerWithFewErrors(options: Options): Composer {
  const composer = new Composer(options);
  const hooks = composer as unknown as {
    onError: (source: unknown, code: string, message: string, isWarning?: boolean) => void;
  };
  const { onError } = hooks;
  let errors = 0;
  hooks.onError = (source, code, message, isWarning) => {
    if (isWarning || errors === MAX_ERRORS) return;
    errors += 1;
    onError(source, code, message);
  };
  return composer;
}

/** Text copied from a web page has no-break spaces in its indentation and after its keys. */
export function withOrdinarySpaces(text: string): string {
  if (!text.includes('\u00A0')) return text;
  return text.replaceAll(/^[ \u00A0-]*(?:[\w.-]+:\u00A0+)?/gm, (start) => start.replaceAll('\u00A0', ' '));
}

/** The value of a text with one document. Undefined if the text is not valid YAML or is beyond a limit. */
export function parseYamlValue(text: string, options?: Options): unknown {
  try {
    const [document, second] = parseYamlDocuments(text, { logLevel: 'error', ...options }).documents;
    return second === undefined && document?.errors.length === 0 ? document.toJS() : undefined;
  } catch {
    return undefined;
  }
}
