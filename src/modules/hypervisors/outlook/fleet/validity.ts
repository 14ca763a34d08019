/**
 * Decides whether a stored plan or forecast still holds. These are the only conclusions that the view reads, because
 * they are too expensive to compute each time.
 */
import type { EpochMs } from '../../../../common/time/instant.ts';

interface Conclusion {
  readonly at: EpochMs;
  /** The fingerprint of the settings with which it was made, if those are known. */
  readonly fingerprint?: string;
}

interface PresentInputs {
  /** The fingerprint of the present settings, unless the configuration is unknown. */
  readonly fingerprint?: string;
  /** When the machine's present need for a reboot was first seen. */
  readonly unpatchedSince?: EpochMs;
}

/** A conclusion is `outdated` if the settings have changed, and `predates-need` if it was made before the present need arose. */
export function checkValidity(
  stored: Conclusion,
  { fingerprint, unpatchedSince = 0 }: PresentInputs,
): 'valid' | 'outdated' | 'predates-need' {
  if (stored.at < unpatchedSince) return 'predates-need';
  const canCompare = stored.fingerprint !== undefined && fingerprint !== undefined;
  return canCompare && stored.fingerprint !== fingerprint ? 'outdated' : 'valid';
}
