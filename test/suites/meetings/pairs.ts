/** The pairs of the table, and those of them that CI plays. */
import { listCombinations } from '../harms/pairs.ts';
import { COLUMNS, type ColumnName } from './columns.ts';
import { ROWS, type RowName } from './rows.ts';

export interface Pair {
  readonly row: RowName;
  readonly column: ColumnName;
}

export const PAIRS = listCombinations<Pair>({
  row: Object.keys(ROWS) as RowName[],
  column: Object.keys(COLUMNS) as ColumnName[],
});

export function nameOf({ row, column }: Pair): string {
  return `${row} + ${column}`;
}

/** Each of these has once found a fault. */
export const CHOICE: readonly Pair[] = [
  { row: 'a drain', column: 'a claim' },
  { row: 'a drain', column: 'a claim on a target' },
  { row: 'a drain', column: 'a webhook' },
  { row: 'a drain', column: "a site's scheduled job" },
  { row: 'a drain', column: 'dryRun: true' },
  { row: 'a drain', column: 'armed: false' },
  { row: 'the last move of a drain', column: 'a freeze' },
  { row: 'the outage of a failed host', column: 'a resume' },
  { row: 'the outage of a failed host', column: 'its death' },
  { row: 'a maintenance', column: 'a claim' },
  { row: 'an outage that is draining', column: 'a stop of everything' },
];
