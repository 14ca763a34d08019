/** Describes a syntax error in JSON, with its line. */
import { messageOf } from './errors.ts';

/** A longer text would take many seconds to search. */
const MAX_LENGTH = 2_000_000;

export function canNameLines(text: string): boolean {
  return text.length <= MAX_LENGTH && text.trim().includes('\n');
}

/** V8 names the line itself, except for an unexpected token or end. */
export function describeJsonSyntaxError(text: string, error: unknown): string {
  const message = messageOf(error);
  if (/\(line \d+ column \d+\)$/.test(message) || !canNameLines(text)) return message;
  const line = cutAtUnexpectedToken(text).trimEnd().split('\n').length;
  return `${message.replaceAll(/\s+/g, ' ')} (line ${line})`;
}

/** The shortest beginning of the text that has such a token, or else all of it. */
function cutAtUnexpectedToken(text: string): string {
  let [sound, faulty] = [0, text.length];
  while (faulty - sound > 1) {
    const middle = Math.floor((sound + faulty) / 2);
    if (hasUnexpectedToken(text.slice(0, middle))) faulty = middle;
    else sound = middle;
  }
  return text.slice(0, faulty);
}

function hasUnexpectedToken(text: string): boolean {
  try {
    JSON.parse(text);
    return false;
  } catch (error) {
    return messageOf(error).startsWith('Unexpected token');
  }
}
