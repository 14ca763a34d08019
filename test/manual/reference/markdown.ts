/** The pieces of Markdown that the generated reference pages share. */

/** Makes `text` safe for a line of Markdown, and leaves code spans as they are. */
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

/** A list with one line for each name. */
export function definitions(entries: readonly (readonly [name: string, text: string])[]): string {
  return entries.map(([name, text]) => `- ${name}: ${inline(sentence(text))}`).join('\n');
}
