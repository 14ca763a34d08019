/** The results of health checks under the names with which journals store them. */
import type { HealthResult } from './health-check.ts';

/** A result as journals store it. */
export type StoredResult = Pick<HealthResult, 'name' | 'faults'> & {
  readonly green: boolean;
  readonly says: string;
};

export function toStoredResults(results: readonly HealthResult[]): readonly StoredResult[] {
  return results.map(({ name, passed, finding, faults }) => ({ name, green: passed, says: finding, faults }));
}

export function fromStoredResults(stored: readonly StoredResult[]): readonly HealthResult[] {
  return stored.map(({ name, green, says, faults }) => ({ name, passed: green, finding: says, faults }));
}
