/** A snapshot of the package repositories counts as an update from the day on which the site selects it. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { type AppliedUpdate, type OpenUpdate, REPO_SNAPSHOT } from '../../tables/security-updates.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { isNewerSnapshot } from '../snapshots/package-snapshot.ts';

export type StoppedClock = Pick<AppliedUpdate, 'package' | 'version' | 'firstSeen' | 'running'>;

export interface AdvancedClocks {
  readonly open: readonly OpenUpdate[];
  readonly stopped: readonly StoppedClock[];
}

/** A snapshot that the site no longer selects keeps its clock only if a later one has taken its place. */
export function advanceSnapshots(
  earlierClocks: readonly OpenUpdate[],
  { snapshot }: Pick<JudgedHost, 'snapshot'>,
  now: EpochMs,
): AdvancedClocks {
  if (snapshot === undefined) return { open: [], stopped: [] };
  const { kind, selected } = snapshot;
  const known = earlierClocks.filter(({ version = '' }) => !isNewerSnapshot(version, selected));
  if (kind === 'reached') {
    const stopped = known.map(({ version, firstSeen }) => ({
      package: REPO_SNAPSHOT,
      version,
      firstSeen,
      running: selected,
    }));
    return { open: [], stopped };
  }
  if (kind === 'unknown' || known.some(({ version }) => version === selected))
    return { open: known, stopped: [] };
  const started = { package: REPO_SNAPSHOT, version: selected, firstSeen: now, stage: 'pending' } as const;
  return { open: [...known, started], stopped: [] };
}
