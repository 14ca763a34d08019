/** Makes untrusted text safe to display, so that it can neither control a terminal nor reorder the text around it. */

/** Replaces control characters and bidirectional formatting characters. */
export function stripControlChars(text: string): string {
  return text.replace(/[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu, '�');
}

/** The same, on a single line. */
export function toSingleLine(text: string): string {
  return stripControlChars(text.replace(/\s+/g, ' ').trim());
}

/** The same for a line that a command has printed, which keeps its spaces and tabs. */
export function asPrinted(line: string): string {
  return line.replace(/[^\t]+/g, stripControlChars);
}

/** What remains of a line that a progress bar has redrawn: the text after the last carriage return that has any. */
export function withoutOverwritten(line: string): string {
  return line.split('\r').findLast((part) => part.trim() !== '') ?? line.replaceAll('\r', '');
}
