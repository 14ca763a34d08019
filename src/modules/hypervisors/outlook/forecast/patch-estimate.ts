/** When a machine is expected to be patched, or why there is no date. */

import type { EpochMs } from '../../../../common/time/instant.ts';

export type PatchEstimate =
  | { readonly kind: 'dated'; readonly at: EpochMs }
  /** `awaitedServers`: only so many servers with devices are in the way, and such servers also end by themselves. */
  | { readonly kind: 'needs-somebody'; readonly awaitedServers?: number; readonly awaitsKernel?: true }
  | { readonly kind: 'no-forecast' };

/** The machine stays unpatched until a person acts. */
export const NEEDS_SOMEBODY: PatchEstimate = { kind: 'needs-somebody' };

/** Nobody at the site can act, because its distribution has yet to correct a bad kernel. */
export const AWAITS_KERNEL: PatchEstimate = { kind: 'needs-somebody', awaitsKernel: true };

/** No valid forecast covers the machine. */
export const NO_FORECAST: PatchEstimate = { kind: 'no-forecast' };

export function patchedBy(at: EpochMs): PatchEstimate {
  return { kind: 'dated', at };
}

/** Returns undefined if none of the estimates has a date. */
export function lastDate(estimates: readonly PatchEstimate[]): EpochMs | undefined {
  const dates = estimates.flatMap((estimate) => (estimate.kind === 'dated' ? [estimate.at] : []));
  return dates.length === 0 ? undefined : Math.max(...dates);
}

/** Returns undefined unless each of these machines is only waiting for servers to end. */
export function countAwaitedServers(estimates: readonly PatchEstimate[]): number | undefined {
  const counts = estimates.map(
    (estimate) => (estimate.kind === 'needs-somebody' && estimate.awaitedServers) || 0,
  );
  return counts.length === 0 || counts.includes(0) ? undefined : counts.reduce((sum, count) => sum + count);
}
