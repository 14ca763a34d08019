/** A case of shadow mode: whether Nightshift's plan and the operators agreed about one reboot. */

import { type EpochMs, formatInstants, parseInstants } from '../../../common/time/instant.ts';

/** How Nightshift's decision compares with what operators did. The values appear in JSON, so only the names may change. */
export const ShadowVerdict = {
  bothRebooted: 'both',
  rebootedBeforeItsTurn: 'sooner',
  bothLeftAlone: 'left',
  onlyNightshift: 'only we',
  onlyOperators: 'only they',
  turnNotReached: 'open',
  hostUnreachable: 'unseen',
} as const;

export type ShadowVerdict = (typeof ShadowVerdict)[keyof typeof ShadowVerdict];

export const SHADOW_VERDICTS = Object.values(ShadowVerdict);

/** One reboot that Nightshift has considered or that operators have performed. Journals store these field names. */
export type ShadowCase = {
  readonly name: string;
  readonly verdict: ShadowVerdict;
  /** Why Nightshift would have rebooted it, waited, or left it alone. */
  readonly why: string;
  /** The estimated duration of the drain. */
  readonly seconds?: number;
  /** The night on which it would have been rebooted. */
  readonly ours?: string;
  /** Operators rebooted the hypervisor between these two times. */
  readonly theirs?: { readonly from: string; readonly to: string };
};

export interface CaseTimes {
  /** Absent if Nightshift has not planned the reboot. */
  readonly plannedAt?: EpochMs | undefined;
  /** Absent if operators have not rebooted the hypervisor. Both times are equal if the exact time is known. */
  readonly rebootedBetween?: { readonly from: EpochMs; readonly to: EpochMs } | undefined;
}

const CASE_INSTANTS = { ours: true, theirs: { from: true, to: true } } as const;

export function readCaseTimes(shadowCase: ShadowCase): CaseTimes {
  const { ours, theirs } = parseInstants(shadowCase, CASE_INSTANTS);
  return { plannedAt: ours, rebootedBetween: theirs };
}

export function createShadowCase({
  plannedAt,
  rebootedBetween,
  ...facts
}: Omit<ShadowCase, 'ours' | 'theirs'> & CaseTimes): ShadowCase {
  return { ...facts, ...formatInstants({ ours: plannedAt, theirs: rebootedBetween }, CASE_INSTANTS) };
}

/** Number of cases per verdict. */
export function countShadow(cases: readonly ShadowCase[]): Readonly<Record<ShadowVerdict, number>> {
  const count = (verdict: ShadowVerdict) =>
    cases.filter((shadowCase) => shadowCase.verdict === verdict).length;
  return Object.fromEntries(SHADOW_VERDICTS.map((verdict) => [verdict, count(verdict)])) as Record<
    ShadowVerdict,
    number
  >;
}

/** Cases with the same decision on both sides, out of those where both sides have decided. */
export function countAgreement(cases: readonly ShadowCase[]): {
  readonly agreed: number;
  readonly evaluated: number;
} {
  const counts = countShadow(cases);
  const agreed =
    counts[ShadowVerdict.bothRebooted] +
    counts[ShadowVerdict.rebootedBeforeItsTurn] +
    counts[ShadowVerdict.bothLeftAlone];
  const disagreed = counts[ShadowVerdict.onlyNightshift] + counts[ShadowVerdict.onlyOperators];
  return { agreed, evaluated: agreed + disagreed };
}
