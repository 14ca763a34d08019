/**
 * Decides whether a stored plan or forecast still holds. These are the only conclusions that the view reads, because
 * they are too expensive to compute each time.
 */
import type { EpochMs } from '../../../common/time/instant.ts';

interface Conclusion {
  readonly at?: string;
  /** The fingerprint of the settings with which it was made. Earlier releases stored none. */
  readonly fingerprint?: string;
}

interface PresentInputs {
  /** The fingerprint of the present settings, unless the configuration is unknown. */
  readonly fingerprint: string | undefined;
  /** When the machine's present need for a reboot was first seen. */
  readonly unpatchedSince?: EpochMs;
}

/** A conclusion is `outdated` if the settings have changed, and `void` if it was made before the present need arose. */
export function judgeValidity(
  stored: Conclusion,
  { fingerprint, unpatchedSince = 0 }: PresentInputs,
): 'valid' | 'outdated' | 'void' {
  if (stored.at !== undefined && Date.parse(stored.at) < unpatchedSince) return 'void';
  const canCompare = stored.fingerprint !== undefined && fingerprint !== undefined;
  return canCompare && stored.fingerprint !== fingerprint ? 'outdated' : 'valid';
}
