/**
 * Rings are derived from the latest reboot of each hypervisor, so a version loses its passes when those hosts get a newer
 * one. This remembers how far it had come, for the hosts that get it later because their date is firm.
 */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';

/** By version, such as `kernel 6.1.0-51-amd64`. It has a row once it is past its first ring. */
export const PASSED_VERSIONS = defineConvertedTable<PassedVersion>('passed-versions', {
  instants: { at: true },
});

export type PassedVersion = {
  /** When it was last seen to come further. */
  readonly at: EpochMs;
  /** The kinds of hypervisors on which it is tried. */
  readonly kinds: readonly string[];
};

/** `first`: the rings before that of each kind. `all`: also that of one host's kind. */
export type PassedRings = 'first' | 'all';
