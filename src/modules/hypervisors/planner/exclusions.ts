/** Exclusions from rebooting: claims by people, open breakers and reboots known to be futile. */

import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { type Breakers, whyOpen } from '../../../core/breakers/breakers.ts';
import { ALL_REBOOTS, LIVE_MIGRATION } from '../names/breakers.ts';
import type { Reason } from '../names/reason.ts';
import { type Update } from '../names/update.ts';
import { type Claims, currentClaim } from '../tables/claims.ts';
import type { FutileReboot } from '../tables/futile-reboots.ts';
import { findUpdateStop } from '../tables/reboot-breakers.ts';
import type { RebootRecords } from '../tables/reboots.ts';
import type { WatchedMachines } from '../tables/watched-machines.ts';

/** The exclusions as they were when the fleet was read. */
export interface Exclusions {
  readonly now: EpochMs;
  /** Time zone for times shown to people. */
  readonly zone: string;
  readonly claims: Claims;
  readonly breakers: Breakers;
  readonly records: RebootRecords;
  readonly machines: WatchedMachines;
  /** Reboots known to be futile, by hypervisor. */
  readonly futileReboots: Readonly<Record<string, FutileReboot>>;
}

/** Why this hypervisor must not be rebooted into this update, regardless of its guests; undefined when it may be. */
export function whyExcluded(
  exclusions: Exclusions,
  { name, kernel, brings, kind }: Partial<Update> & { readonly name: string; readonly kind?: string },
): Reason | undefined {
  const claim = currentClaim(exclusions.claims, name, exclusions.now);
  if (claim !== undefined)
    return { code: 'claimed', facts: { by: claim.by, until: toIso(claim.until), reason: claim.reason } };
  return kernel === undefined
    ? undefined
    : whyBreakerIsOpen(exclusions, findUpdateStop(exclusions.breakers, { kernel, brings }, kind));
}

/** The breaker that keeps a hypervisor of this kind from an unattended reboot into this update, if any. */
export function whyStopped(
  exclusions: Pick<Exclusions, 'breakers'>,
  { kind, ...update }: Update & { readonly kind: string | undefined },
): Reason<'breaker-open'> | undefined {
  return whyBreakerIsOpen(exclusions, findUpdateStop(exclusions.breakers, update, kind) ?? ALL_REBOOTS);
}

export function whyBreakerIsOpen(
  { breakers }: Pick<Exclusions, 'breakers'>,
  name: string | undefined,
): Reason<'breaker-open'> | undefined {
  if (name === undefined) return undefined;
  const breaker = breakers[name];
  if (breaker?.state !== 'open') return undefined;
  const { since, why, causes } = breaker;
  return {
    code: 'breaker-open',
    facts: { name, since: toIso(since), why, ...(causes && { closesByItself: true }) },
  };
}

/** Why no hypervisor may be rebooted at all; undefined when reboots are allowed. */
export function whyAllStopped({ breakers, zone }: Exclusions): string | undefined {
  return whyOpen(breakers, ALL_REBOOTS, zone);
}

/** The same for work that consists only of migrations. */
export function whyNothingMayMove(exclusions: Exclusions): string | undefined {
  return whyAllStopped(exclusions) ?? whyOpen(exclusions.breakers, LIVE_MIGRATION, exclusions.zone);
}
