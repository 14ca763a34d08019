/** A test server shows that a hypervisor can start a guest. Nightshift creates it in its own project, and deletes it. */

export type Firmware = 'BIOS' | 'UEFI';

/** For an image, the sizes are the least that it needs. */
type Part = { readonly id: string; readonly name: string; readonly ramMb: number; readonly diskGb: number };

export type TestImage = Part & {
  readonly firmware: Firmware;
  /** What one unpacked copy takes on a hypervisor. */
  readonly sizeGb: number;
  readonly isSizeEstimated?: true | undefined;
};

/** A `diskGb` of 0 gives a server a disk of its image's size. `hostNeeds` and `requiredTraits` are as for a `Server`. */
export type TestFlavor = Part & {
  readonly vcpus: number;
  readonly hostNeeds?: readonly (readonly string[])[];
  readonly requiredTraits?: readonly string[];
};

export interface TestServerParts {
  /** The public disk images that ask for no special hardware, newest first. */
  readonly images: readonly TestImage[];
  /** The public flavors without devices. */
  readonly flavors: readonly TestFlavor[];
  /** What is left of our own project's quota. Absent if Nova does not tell. */
  readonly freeQuota?:
    | { readonly servers: number; readonly vcpus: number; readonly ramMb: number }
    | undefined;
}

const PREFIX = 'nightshift-canary-';

/** The same for every attempt of a run, so that none is left behind. */
export function nameTestServer(runId: string): string {
  return `${PREFIX}${runId}`.slice(0, 255);
}

export function findRunOfTestServer(name: string): string {
  return name.slice(PREFIX.length);
}

/** The id of every run has a `~`. Anybody can choose such a name, so it alone never makes a server ours. */
export function isTestServerName(name: string): boolean {
  return name.startsWith(PREFIX) && name.includes('~');
}
