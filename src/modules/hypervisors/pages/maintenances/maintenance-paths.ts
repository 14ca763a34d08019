/** Where the console shows maintenances. */

import { nameExactly } from '../../outlook/maintenances/choose-maintenance.ts';
import type { Maintenance } from '../../tables/maintenances.ts';

export const MAINTENANCES_PATH = '/maintenances';

/** A list of hosts can be too long for a path, so its first one stands for it. */
export function maintenancePath(row: Maintenance, all: readonly Maintenance[]): string {
  const name = nameExactly(row, all);
  const subject = name.includes(',') ? Object.keys(row.hosts)[0]! : name;
  return `${MAINTENANCES_PATH}/${encodeURIComponent(subject.toWellFormed())}`;
}

/** It stays valid once the maintenance is over, and its name has been used again. */
export function pathOfMaintenanceRun(run: string): string {
  return `${MAINTENANCES_PATH}/${encodeURIComponent(run)}`;
}
