/** The markup of lines of output. Their numbers and times are not text, so that what is copied is what was printed. */
import { memoize } from '../../../common/memoize.ts';
import type { LineRange, OutputLine } from '../../actions/numbered-output.ts';
import { type Html, html } from '../parts/html.ts';
import { clockTime } from '../parts/times.ts';

export interface LineMarks {
  /** The query of the links to these lines, to which the number is added. */
  readonly query: string;
  readonly zone: string;
  readonly errors: ReadonlySet<number>;
  readonly selected?: LineRange | undefined;
  /** The line to which the box is scrolled. */
  readonly focus?: number | undefined;
  readonly searched?: string | undefined;
}

/** The results of a search show this much of a line. */
const FOUND_LENGTH = 2000;

export function numberedLines(lines: readonly OutputLine[], marks: LineMarks): Html {
  const { query, zone, errors, selected, focus, searched } = marks;
  const clockOf = memoize((second: string) => clockTime(`${second}Z`, zone));
  const rows = lines.map(({ number, time, text }) => {
    const isSelected = selected !== undefined && number >= selected.first && number <= selected.last;
    const isError = errors.has(number);
    const classes = ['line', isError && 'error', isSelected && 'selected', number === focus && 'focus'];
    // A browser scrolls to the element that has the focus, also after signing in, which drops a `#`.
    const takesFocus = isSelected && number === focus;
    const label = `Line ${number}${isError ? ', an error' : ''}`;
    const anchor = html`<a href="${query}&amp;lines=${number}" data-n="${number}" aria-label="${label}" tabindex="-1"${takesFocus && ' autofocus'}></a>`;
    const content = searched === undefined ? verbatim(`${text}\n`) : highlighted(text, searched);
    return html`<span class="${classes.filter(Boolean).join(' ')}" data-time="${time && clockOf(time.slice(0, 19))}">${anchor}${content}</span>`;
  });
  return html`<pre>${rows}</pre>`;
}

function verbatim(text: string): Html {
  return html`<samp data-verbatim>${text}</samp>`;
}

function highlighted(line: string, searched: string): Html[] {
  const text = `${around(line, searched)}\n`;
  const parts = searched === '' ? [text] : text.split(new RegExp(`(${RegExp.escape(searched)})`, 'iu'));
  return parts.map((part, i) => (i % 2 === 0 ? verbatim(part) : html`<mark data-verbatim>${part}</mark>`));
}

/** A line that is too long is cut around the text that was searched for. */
export function around(line: string, searched: string): string {
  if (line.length <= FOUND_LENGTH) return line;
  const start = Math.max(0, line.toLowerCase().indexOf(searched.toLowerCase()) - FOUND_LENGTH / 2);
  const end = start + FOUND_LENGTH;
  return `${start > 0 ? '…' : ''}${line.slice(start, end).toWellFormed()}${end < line.length ? '…' : ''}`;
}
