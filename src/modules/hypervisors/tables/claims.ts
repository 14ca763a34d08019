/** Claims: hypervisors that an operator has reserved for a while, so that jobs skip them. */

import { z } from 'zod';
import { shortName } from '../../../common/names.ts';
import { Timestamp } from '../../../common/record-type.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import { formatText, type ReportText, reportText } from '../../../core/reports/text.ts';

export const CLAIM_INSTANTS = { since: true, until: true } as const;

/** Claims, by hypervisor. */
export const CLAIMS = defineConvertedTable<Claim>('claims', { instants: CLAIM_INSTANTS });

export type Claim = {
  readonly by: string;
  readonly reason: string;
  readonly since: EpochMs;
  readonly until: EpochMs;
};

/** A claim as the API shows it. */
export const ClaimSchema = z.object({
  by: z.string(),
  reason: z.string(),
  since: Timestamp,
  until: Timestamp,
});

export type Claims = Readonly<Record<string, Claim>>;

export function hasClaimEnded({ until }: Claim, now: EpochMs): boolean {
  return until <= now;
}

/** Undefined if none is in force then. */
export function keepClaimsAt(claims: Claims, at: EpochMs): Claims | undefined {
  const inForce = Object.entries(claims).filter(([, claim]) => !hasClaimEnded(claim, at));
  return inForce.length === 0 ? undefined : Object.fromEntries(inForce);
}

/** A claim may name the hypervisor in full or up to the first dot. */
export function claimOn(claims: Claims, hypervisor: string): Claim | undefined {
  return claims[hypervisor] ?? claims[shortName(hypervisor)];
}

/** Returns the claim on a hypervisor, unless it has ended. */
export function currentClaim(claims: Claims, hypervisor: string, now: EpochMs): Claim | undefined {
  const claim = claimOn(claims, hypervisor);
  return claim === undefined || hasClaimEnded(claim, now) ? undefined : claim;
}

export function describeClaim({
  by,
  until,
  reason,
}: Pick<Claim, 'by' | 'reason'> & { readonly until: EpochMs | string }): ReportText {
  return reportText`claimed by ${by} until ${{ at: until }}${quoteReason('', reason)}`;
}

/** Says who has claimed the hypervisor, until when and why. Undefined while nobody claims it. */
export function whyClaimed(
  claims: Claims,
  hypervisor: string,
  { now, zone }: NowAndZone,
): string | undefined {
  const claim = currentClaim(claims, hypervisor, now);
  return claim && formatText(describeClaim(claim), zone);
}

export interface NowAndZone {
  readonly now: EpochMs;
  /** Time zone for times shown to people. */
  readonly zone: string;
}

/** Claims without effect, because no hypervisor has that name. */
export function listClaimsOnUnknownHosts(
  claims: Claims,
  hypervisors: readonly string[],
  now: EpochMs,
): string[] {
  const known = new Set([...hypervisors, ...hypervisors.map(shortName)]);
  return Object.entries(claims).flatMap(([name, claim]) =>
    known.has(name) || hasClaimEnded(claim, now) ? [] : [name],
  );
}
