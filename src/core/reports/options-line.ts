/** The options of a run on one line, as they are typed after `--option`. */
import { asTyped } from '../../common/text/shell-quote.ts';
import { truncate } from './text-width.ts';

/** By name, the texts of the options that set a run apart, with secrets masked. */
export type OwnOptions = Readonly<Record<string, string>>;

/** Options may be whole scripts; --json prints them in full. */
const VALUE_WIDTH = 60;

/** An item of a list that needs neither quotes nor brackets. */
export const PLAIN_ITEM = /^[^\s,;"'[\]{}]+$/;

/**
 * Marks the schema of a list whose items may be typed with spaces in them. Other lists hold names, where `hv01 hv02` is a
 * mistake that must not pass as one name.
 */
export const ALLOWS_SPACES = 'x-allows-spaces';

/** Empty if there are no options. */
export function formatOptions(options: OwnOptions = {}, width = VALUE_WIDTH): string {
  return Object.entries(options)
    .map(([name, text]) => `${name}=${asWord(text, width)}`)
    .join(' ');
}

/** `Options: limit=2`; undefined if there are no options. */
export function optionsLine(options: OwnOptions | undefined, width?: number): string | undefined {
  const line = formatOptions(options, width);
  return line === '' ? undefined : `Options: ${line}`;
}

export function optionText(value: unknown): string {
  if (typeof value === 'string') return value;
  const items: readonly unknown[] = Array.isArray(value) ? value : [];
  const isPlainList =
    items.length > 0 && items.every((item) => typeof item === 'string' && PLAIN_ITEM.test(item));
  return isPlainList ? items.join(',') : JSON.stringify(value);
}

/** Quoted for the shell; long values are shortened. */
function asWord(text: string, width: number): string {
  const line = text.replaceAll(/\s+/g, ' ').trim();
  if (text.includes('\n') || line.length > width) return truncate(line, width - 1).replace(/…?$/, '…');
  return asTyped([text.replaceAll('\0', '�')]);
}
