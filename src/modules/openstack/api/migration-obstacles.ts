/** The features of a server for which Nova refuses to migrate it. */

import type { Server } from '../fleet/cloud.ts';
import { formatObstacles, STANDARD_DEVICES, VTPM } from '../fleet/pinned.ts';
import { type Flavor, type ImageProperties, requestedBy } from './flavor.ts';

/** What is attached to a server, as far as Nova's row of it does not say. */
export interface Attachments {
  /** Custom resource classes in its flavor that stand for devices. */
  readonly deviceClasses?: readonly string[];
  readonly hasShares?: boolean;
  readonly wasMovedWhilePaused?: true;
  readonly isPausedByOwner?: true;
  /** From Glance, or from Cinder for a boot volume. */
  readonly image?: ImageProperties;
}

/** Nova's spellings of true. */
const TRUE = /^\s*(1|t|true|on|y|yes)\s*$/i;

/** Undefined if it can be live-migrated. */
export function obstaclesOf(
  flavor: Flavor,
  image: ImageProperties = {},
  { deviceClasses = [], hasShares = false }: Attachments = {},
): Pick<Server, 'pinned' | 'pinnedBy' | 'coldMigration'> | undefined {
  const profile = flavor.extra_specs['accel:device_profile'];
  const immovable = [
    ...(profile ? [`accelerator of profile ${profile}`] : []),
    ...(hasShares ? ['Manila share'] : []),
  ];
  const devices = [...devicesOf(flavor), ...deviceClasses.map((name) => `device of class ${name}`)];
  const reasons = [...devices, ...immovable, ...encryptionOf(flavor, image)];
  if (reasons.length === 0) return undefined;
  const pinned = { pinned: formatObstacles(reasons), ...(reasons.length > 1 && { pinnedBy: reasons }) };
  if (immovable.length > 0) return { ...pinned, coldMigration: 'refused' };
  return devices.length > 0 ? pinned : { ...pinned, coldMigration: 'possible' };
}

/** Resource classes of which the flavor explicitly requests at least one unit. */
export function classesOf(flavor: Flavor): string[] {
  return [...requestedBy(flavor)].flatMap(([name, amount]) => (amount > 0 ? [name] : []));
}

function devicesOf(flavor: Flavor): string[] {
  const standard = classesOf(flavor).flatMap((name) => STANDARD_DEVICES.get(name) ?? []);
  const alias = flavor.extra_specs['pci_passthrough:alias'];
  if (!alias) return standard;
  const classes = alias.split(',').map((device) => device.split(':')[0]?.trim());
  return [`PCI device of class ${classes.join(', ')}`, ...standard];
}

/** A vTPM can move only if the host keeps its secret, which Nova offers since 2026.1. */
function encryptionOf({ extra_specs: specs }: Flavor, image: ImageProperties): string[] {
  const hasTpm = Boolean(specs['hw:tpm_version'] || image.hw_tpm_version);
  const hasSev = TRUE.test(specs['hw:mem_encryption'] ?? image.hw_mem_encryption ?? '');
  return [
    ...(hasTpm && specs['hw:tpm_secret_security'] !== 'host' ? [VTPM] : []),
    ...(hasSev ? ['SEV memory encryption'] : []),
  ];
}
