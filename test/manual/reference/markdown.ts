/** The pieces of Markdown that the generated reference pages share. */

/** Makes `text` safe for a table cell or a paragraph, and leaves code spans as they are. */
export function inline(text: string): string {
  return text
    .replace(/\s*\n\s*/g, ' ')
    .split(/(`[^`]*`)/)
    .map((part, index) => (index % 2 === 1 ? part : part.replace(/[<*]|\](?=\()/g, '\\$&')))
    .join('');
}

export function sentence(text: string): string {
  const start = /^[a-z]+[ ,]/.test(text) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return start === '' || /[.?!]$/.test(start) ? start : `${start}.`;
}

export function code(text: string): string {
  return `\`${text}\``;
}

/** Leaves out empty columns. Returns nothing if there are no rows. */
export function table(headings: readonly string[], rows: readonly (readonly string[])[]): string[] {
  if (rows.length === 0) return [];
  const columns = [...headings.keys()].filter((column) => rows.some((row) => row[column]));
  const line = (cells: readonly string[]): string =>
    `| ${columns.map((column) => inline(cells[column] ?? '').replaceAll('|', '\\|')).join(' | ')} |`;
  return [[line(headings), `|${'---|'.repeat(columns.length)}`, ...rows.map(line)].join('\n')];
}
