/** What keeps a server from being live-migrated: as a list for decisions, and as the text of `Server.pinned`. */
import type { Server } from './cloud.ts';

/** A vTPM whose secret belongs to the server's owner. */
export const VTPM = 'vTPM';

export function listMigrationObstacles({
  pinned,
  pinnedBy,
}: Pick<Server, 'pinned' | 'pinnedBy'>): readonly string[] {
  return pinnedBy ?? (pinned === undefined ? [] : [pinned]);
}

/** Fleet files, lifetime statistics and the jobs of sites depend on this form. */
export function formatObstacles(obstacles: readonly string[]): string {
  return obstacles.join(' and ');
}

/** The stored names of devices are fixed, because the option `movable` matches them. This is the name for people. */
export function nameDevice(device: string): string {
  return device === 'PCI device of class gpu' ? 'GPU' : device;
}
