/** A test server shows that a hypervisor can start a guest. Nightshift creates it in its own project, and deletes it. */

export type Firmware = 'BIOS' | 'UEFI';

/** For an image, the sizes are the least that it needs. */
type Part = { readonly id: string; readonly name: string; readonly ramMb: number; readonly diskGb: number };

export interface TestServerParts {
  /** The public disk images, newest first. */
  readonly images: readonly (Part & { readonly firmware: Firmware })[];
  /** The public flavors without devices. A `diskGb` of 0 gives a server a disk of its image's size. */
  readonly flavors: readonly Part[];
}

const PREFIX = 'nightshift-canary-';

/** The same for every attempt of a run, so that none is left behind. */
export function nameTestServer(runId: string): string {
  return `${PREFIX}${runId}`.slice(0, 255);
}

/** The id of every run has a `~`. Anybody can choose such a name, so it alone never makes a server ours. */
export function isTestServerName(name: string): boolean {
  return name.startsWith(PREFIX) && name.includes('~');
}
