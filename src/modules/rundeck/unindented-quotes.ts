/** Rundeck's parser lets a quoted text continue at the start of a line, whereas YAML demands that the line is indented. */
import { type Document, visit } from 'yaml';

const QUOTED = /"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'/sy;

/**
 * Indents the lines of the quoted text at which the parser has given up, which changes neither its value nor the numbers
 * of the lines. Undefined if the first error has another cause.
 */
export function indentFirstQuote(text: string, document: Document.Parsed): string | undefined {
  const [error] = document.errors;
  if (error?.code !== 'MISSING_CHAR') return undefined;
  let indented: string | undefined;
  visit(document, {
    Scalar(_, { range, type }) {
      if (!type?.startsWith('QUOTE') || range?.[1] !== error.pos[0]) return undefined;
      const [start] = range;
      QUOTED.lastIndex = start;
      const [quoted = ''] = QUOTED.exec(text) ?? [];
      const margin = ' '.repeat(start - text.lastIndexOf('\n', start));
      // If the value goes on after the second quote, that one opens another text, and the first was never closed.
      if (quoted !== '' && /^ *(?:$|\n|#)/.test(text.slice(start + quoted.length)))
        indented =
          text.slice(0, start) + quoted.replaceAll('\n', `\n${margin}`) + text.slice(start + quoted.length);
      return visit.BREAK;
    },
  });
  return indented;
}
