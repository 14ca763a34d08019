/**
 * Decides what the reboot of a host brings. Every reboot is on trial unless it is shown to bring nothing, so this lists the
 * reasons that a version explains, and any other reason needs a stand-in.
 */

import { asSnapshotVersion, type BatchSort } from '../../names/stand-ins.ts';
import type { BootChange, BootVersions } from '../../names/update.ts';
import type { NeedSettings, PackageSettings } from '../../options/need-options.ts';
import { selectsSnapshot } from '../../options/snapshot-options.ts';
import { type KnownNeed, kernelToBoot, SITE_UPDATE_SIGN } from '../../tables/reboot-need.ts';
import type { SnapshotStatus } from '../package-managers/host-packages.ts';
import { selectedSnapshot } from '../snapshots/package-snapshot.ts';

export interface DueHost {
  readonly need: KnownNeed;
  readonly settings: Pick<NeedSettings, 'update' | 'updateProbe'> & PackageSettings;
  /** With the updates that Nightshift has chosen. Undefined if the host does not list its packages. */
  readonly versions: BootVersions | undefined;
  readonly installsPackages: boolean;
  readonly snapshot: SnapshotStatus | undefined;
}

export interface ForeseenBoot {
  /** It lacks the batches, whose names depend on when the host became due. */
  readonly brings: BootChange;
  readonly batches: readonly BatchSort[];
}

const UNKNOWN: BootVersions = { added: [], kept: [] };
const UPTIME = 'uptime';
const FIRMWARE = 'firmware';
/** The signs that come with new packages. A mitigation is a command of the site. */
const OF_PACKAGES =
  /^(?:kernel:|install:|inactive:|driver:|reboot-required:|needs-restarting$|updated$|fix:.*:(?:reboot|install|snapshot)$)/;
/** The signs that a newer QEMU in the host's container gives. That has a trial of its own. */
const OF_IMAGE = /^(?:inactive|fix):/;

export function foreseeBoot(host: DueHost): ForeseenBoot {
  const { need } = host;
  const snapshot = findNewSnapshot(host);
  const hasOwnUpdate = runsOwnUpdate(host);
  // Nobody knows beforehand which versions the site's own update or another snapshot will bring.
  const versions = (snapshot === undefined && !hasOwnUpdate ? host.versions : undefined) ?? UNKNOWN;
  const added = snapshot === undefined ? versions.added : [asSnapshotVersion(snapshot)];
  const brings = { ...versions, added, previousKernel: need.running };

  const hasVersion = kernelToBoot(need) !== need.running || brings.isKernelRebuilt || added.length > 0;
  const hasOtherChanges =
    // The site's commands select the snapshot, and install from it.
    (snapshot === undefined && (hasOwnUpdate || runsOwnCommands(host))) ||
    (need.signs ?? []).some((sign) => !isExplained(sign, need)) ||
    !(hasVersion || need.firmware || isShownToBringNothing(host));
  return {
    brings,
    batches: [
      ...(need.firmware ? ['firmware' as const] : []),
      ...(hasOtherChanges ? ['changes' as const] : []),
    ],
  };
}

/** The selected snapshot, unless the host is known to be on it. */
function findNewSnapshot({
  settings: { before = [], snapshot },
  snapshot: status,
}: DueHost): string | undefined {
  const selected = selectedSnapshot({ before, snapshot });
  return status?.kind === 'reached' && status.selected === selected ? undefined : selected;
}

function runsOwnUpdate({ need, settings: { update, updateProbe } }: DueHost): boolean {
  return need.signs?.includes(SITE_UPDATE_SIGN) || (update !== undefined && updateProbe === undefined);
}

function runsOwnCommands({ settings: { before = [] } }: DueHost): boolean {
  return !before.every(selectsSnapshot);
}

function isExplained(sign: string, { firmware, signs = [] }: KnownNeed): boolean {
  // Beside the probe's finding, it is unknown whether a request is for that firmware.
  if (sign.startsWith('request:')) return firmware === true && !signs.includes(FIRMWARE);
  return [UPTIME, FIRMWARE, SITE_UPDATE_SIGN].includes(sign) || OF_PACKAGES.test(sign);
}

function isShownToBringNothing({
  need: { signs = [], image },
  versions,
  installsPackages,
}: DueHost): boolean {
  if (installsPackages || versions?.isKernelRebuilt !== false) return false;
  return signs.every((sign) => sign === UPTIME || (image?.hasOlderGuests && OF_IMAGE.test(sign)));
}
