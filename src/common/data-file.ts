/** Errors in data files supplied by users. All errors are reported at once, with their position. */

import { formatCount } from './format.ts';
import { describeJsonSyntaxError } from './json-syntax-error.ts';
import { type Fault, formatPath } from './validation-messages.ts';

/** Maximum number of errors listed, because a generated file may have one in each row. */
const MAX_LISTED = 50;

/** The file is invalid and was not used. */
export class DataFileError extends Error {
  override readonly name = 'DataFileError';
  readonly retryable = false;
  /** The listed errors. */
  readonly faults: readonly Fault[];

  constructor(place: string, faults: readonly Fault[]) {
    const named = faults.slice(0, MAX_LISTED);
    const lines = named.map(({ path, message }) =>
      path.length === 0 ? `  ${message}` : `  ${formatPath(path)}: ${message}`,
    );
    const more = faults.length - named.length;
    const end = more === 0 ? [] : [`  and ${more} more`];
    super([place, ...lines, ...end, `${formatCount(faults.length, 'error')}; nothing was done.`].join('\n'));
    this.faults = named;
  }
}

/** Parses JSON. Throws `DataFileError` if it is invalid; `place` is the name of the file for people. */
export function parseJson(text: string, place: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new DataFileError(place, [
      { path: [], message: `is not valid JSON: ${describeJsonSyntaxError(text, error)}` },
    ]);
  }
}
