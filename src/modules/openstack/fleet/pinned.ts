/** What keeps a server from being live-migrated: as a list for decisions, and as the text of `Server.pinned`. */
import type { Server } from './cloud.ts';

/** A vTPM whose secret belongs to the server's owner. */
export const VTPM = 'vTPM';

/** The obstacle that each of Placement's standard classes of devices stands for. */
export const STANDARD_DEVICES: ReadonlyMap<string, string> = new Map([
  ['PGPU', 'physical GPU'],
  ['VGPU', 'virtual GPU'],
  ['FPGA', 'FPGA'],
]);

const NAMED_DEVICES = /^(?:(?:PCI )?device of class|accelerator of profile) (.+)$/;

/** The aliases, resource classes and profiles by which its flavor asks for devices. */
export function listDevicesOf(server: Pick<Server, 'pinned' | 'pinnedBy'>): string[] {
  const obstacles = listMigrationObstacles(server);
  return [
    ...obstacles.flatMap((obstacle) => NAMED_DEVICES.exec(obstacle)?.[1]?.split(', ') ?? []),
    ...[...STANDARD_DEVICES].flatMap(([name, obstacle]) => (obstacles.includes(obstacle) ? name : [])),
  ];
}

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
