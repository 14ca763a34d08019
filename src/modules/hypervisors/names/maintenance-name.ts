/** The name of a maintenance consists of the hosts and aggregates that the operator has typed, joined by commas. */

import { formatList } from '../../../common/format.ts';

export function listWords(name: string): string[] {
  return name
    .split(',')
    .map((word) => word.trim())
    .filter((word) => word !== '');
}

/** For a sentence, such as "hv03 and hv04". Commands need the name itself. */
export function formatSet(name: string): string {
  return formatList(listWords(name), 2);
}

/** Begins a sentence, such as "rack-a is" or "hv03 and hv04 are". */
export function formatSetIs(name: string): string {
  return `${formatSet(name)} ${listWords(name).length === 1 ? 'is' : 'are'}`;
}
