/** Finds a mail address in stored rows, and removes it from them. */

import type { Json } from '../../../core/engine/runs/records.ts';

/** Replaces an erased address. */
const ERASED = '(erased)';

/** Rows that contain the address in the key or the value. Does not match longer addresses that contain it. */
export function rowsAbout<T>(rows: ReadonlyMap<string, T>, address: string): Map<string, T> {
  const pattern = buildPattern(address);
  return new Map([...rows].filter(([key, row]) => pattern.test(key) || pattern.test(JSON.stringify(row))));
}

export function containsAddress(text: string, address: string): boolean {
  return buildPattern(address).test(text);
}

/**
 * Her part of a row that several people share, such as the servers of a hypervisor. A list, or a map of records, that
 * names her keeps only the members that do.
 */
export function withoutOtherPeople(value: Json, address: string): Json {
  const namesHer = (part: unknown) => containsAddress(JSON.stringify(part), address);
  if (!isCollection(value) || !namesHer(value)) return value;
  if (Array.isArray(value))
    return value.filter(namesHer).map((item: Json) => withoutOtherPeople(item, address));
  const fields = Object.entries(value as Readonly<Record<string, Json>>);
  const isMap = fields.every(([, field]) => isCollection(field));
  const kept = isMap ? fields.filter(namesHer) : fields;
  return Object.fromEntries(kept.map(([key, field]) => [key, withoutOtherPeople(field, address)]));
}

function isCollection(value: Json): boolean {
  return typeof value === 'object' && value !== null;
}

/** The row without the address. */
export function withoutAddress<T>(row: T, address: string): T {
  return JSON.parse(JSON.stringify(row).replaceAll(buildPattern(address, 'g'), ERASED)) as T;
}

/** Matches in JSON, where an address at the start of a line follows the letter of `\n`. */
function buildPattern(address: string, flags = ''): RegExp {
  const start = String.raw`(?:(?<![\w.+\\-])|(?<=\\[nrt]))`;
  const end = String.raw`(?![\w-]|\.\w)`;
  return new RegExp(start + RegExp.escape(address) + end, `i${flags}`);
}
