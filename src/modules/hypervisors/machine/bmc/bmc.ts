/** The port to a hypervisor's baseboard management controller, and the check that it belongs to the right machine. */

export interface BmcStatus {
  readonly power: 'on' | 'off';
  /** The UUID of its machine; absent if it reports none, or the site does not rely on it. */
  readonly uuid?: string;
}

/** Implemented for Redfish, IPMI and Ironic. */
export interface Bmc {
  /** Where requests go; absent if it is simulated. */
  readonly address?: string;
  /** Changes nothing. Throws if the machine cannot be reset now. */
  status(signal: AbortSignal): Promise<BmcStatus>;
  /** Restarts the machine without a shutdown, or switches it on. Sends the request once. */
  reset(from: BmcStatus['power'], signal: AbortSignal): Promise<void>;
}

/** Prints the machine's SMBIOS UUID, which only root may read. */
export const UUID_PROBE =
  'cat /sys/class/dmi/id/product_uuid 2>/dev/null || sudo -n cat /sys/class/dmi/id/product_uuid';

/** Accepts the byte orders of RFC 4122, SMBIOS and IPMI, because BMCs use all three. Undefined if either is unknown. */
export function isSameMachine(ofHost: string | undefined, ofBmc: string | undefined): boolean | undefined {
  const [hostBytes, bmcBytes] = [ofHost, ofBmc].map(parseUuid);
  if (hostBytes === undefined || bmcBytes === undefined) return undefined;
  const smbios = [...[3, 2, 1, 0, 5, 4, 7, 6].map((i) => hostBytes[i]), ...hostBytes.slice(8)];
  return [hostBytes, smbios, hostBytes.toReversed()].some((order) => order.join('') === bmcBytes.join(''));
}

interface BmcIdentity {
  /** The UUID that the host reports. */
  readonly ofHost?: string;
  /** The UUID that the BMC reports. */
  readonly ofBmc?: string;
  /** Another hypervisor whose BMC has the same address. */
  readonly sharedWith?: string;
}

/** Why the BMC may belong to another machine. */
export function whyWrongBmc(name: string, { ofHost, ofBmc, sharedWith }: BmcIdentity): string | undefined {
  const isSame = isSameMachine(ofHost, ofBmc);
  if (isSame) return undefined;
  if (isSame === false)
    return `the BMC controls the machine with UUID ${ofBmc}, but the UUID of ${name} is ${ofHost}; check \`bmc\` in the configuration`;
  if (sharedWith !== undefined)
    return `its BMC has the same address as the BMC of ${sharedWith}; give each hypervisor its own entry under \`bmc\` in the configuration`;
  if (parseUuid(ofBmc) === undefined) return undefined;
  return `the BMC controls the machine with UUID ${ofBmc}, but the UUID of ${name} could not be read; allow the SSH user to run \`sudo cat /sys/class/dmi/id/product_uuid\`, or set \`checkUuid: false\``;
}

function parseUuid(uuid = ''): readonly string[] | undefined {
  const hex = uuid.toLowerCase().replaceAll(/[\s-]/g, '');
  // In SMBIOS, all zeros and all ones mean that there is none.
  return /^[\da-f]{32}$/.test(hex) && !/^(0+|f+)$/.test(hex) ? hex.match(/../g)! : undefined;
}
