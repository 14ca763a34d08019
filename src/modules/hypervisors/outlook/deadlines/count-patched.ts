/** Words the number of patched machines, for the standing rule and for required fixes. */

import { countMachines } from './deadline-outlook.ts';

/** `all 180 hypervisors are patched`, `1 of 3 machines is patched` or `0 of 1 hypervisors are patched`. */
export function describePatchedCount(count: number, machines: Parameters<typeof countMachines>[0]): string {
  const total = countMachines(machines);
  if (count === machines.length && count > 1) return `all ${total} are patched`;
  if (count === 1) return `1 of ${total} is patched`;
  return `${count} of ${total}${machines.length === 1 ? 's' : ''} are patched`;
}
