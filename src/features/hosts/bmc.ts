/** The port to a hypervisor's baseboard management controller, and the check that it belongs to the right machine. */

export interface BmcStatus {
  readonly power: 'on' | 'off';
  /** The UUID of its machine; absent if it reports none, or the site does not rely on it. */
  readonly uuid?: string | undefined;
}

/** Implemented for Redfish, IPMI and Ironic. */
export interface Bmc {
  /** Changes nothing. Throws if the machine cannot be reset now. */
  status(signal: AbortSignal): Promise<BmcStatus>;
  /** Restarts the machine without a shutdown, or switches it on. Sends the request once. */
  reset(from: BmcStatus['power'], signal: AbortSignal): Promise<void>;
}

/** Prints the machine's SMBIOS UUID, which only root may read. */
export const UUID_PROBE =
  'cat /sys/class/dmi/id/product_uuid 2>/dev/null || sudo -n cat /sys/class/dmi/id/product_uuid';

/** Ignores the order of bytes, on which SMBIOS, IPMI and vendors disagree. Undefined if either UUID is unknown. */
export function isSameMachine(a: string | undefined, b: string | undefined): boolean | undefined {
  const [first, second] = [a, b].map(sortedBytes);
  return first === undefined || second === undefined ? undefined : first === second;
}

function sortedBytes(uuid = ''): string | undefined {
  const hex = uuid.toLowerCase().replaceAll(/[\s-]/g, '');
  // In SMBIOS, all zeros and all ones mean that there is none.
  if (!/^[\da-f]{32}$/.test(hex) || /^(0+|f+)$/.test(hex)) return undefined;
  return hex.match(/../g)?.toSorted().join('');
}
