/** Shadow mode: compares what an unarmed campaign would have done each night with what operators did themselves. */
import { byName } from '../../../common/names.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';

/** Recorded nights, by run. */
export const SHADOW = defineTable<ShadowNight>('shadow');

type HostReason = { readonly name: string; readonly why: string };
type Boot = { readonly bootId: string; readonly running: string; readonly bootedAt?: string };
type Boots = Readonly<Record<string, Boot>>;

/** What one campaign would have done. */
export type ShadowNight = {
  readonly run: string;
  readonly at: string;
  /** In the order in which they would have been rebooted, with the estimated duration. */
  readonly order: readonly (HostReason & { readonly seconds: number })[];
  /** In the order in which they would follow on later nights. */
  readonly later: readonly string[];
  readonly waits: readonly HostReason[];
  /** The hypervisors that the campaign would have left alone. */
  readonly held: readonly HostReason[];
  /** The current boot of each hypervisor that could be reached. */
  readonly boots: Boots;
};

/** The part of a campaign's plan that is recorded. */
export interface ShadowPlan {
  readonly order: readonly (HostReason & { readonly drainSeconds: number })[];
  readonly waits: readonly HostReason[];
  readonly held: readonly HostReason[];
  readonly later: readonly string[];
  /** Why nothing would have been started. */
  readonly stopped: string | null;
}

type Needs = Readonly<Record<string, RebootNeed>>;

export function shadowNight(
  { order, waits, held, later, stopped }: ShadowPlan,
  needs: Needs,
  { run, at }: { readonly run: string; readonly at: string },
): ShadowNight {
  const toReason = ({ name, why }: HostReason) => ({ name, why });
  const notStarted = stopped === null ? [] : order.map(({ name }) => ({ name, why: stopped }));
  return {
    run,
    at,
    order:
      stopped === null
        ? order.map((planned) => ({ ...toReason(planned), seconds: Math.ceil(planned.drainSeconds) }))
        : [],
    later,
    waits: waits.map(toReason),
    held: [...notStarted, ...held.map(toReason)],
    boots: listBoots(needs),
  };
}

export function listBoots(needs: Needs): Boots {
  const known = Object.entries(needs).flatMap(([name, need]) => {
    if (need.need === 'unclear') return [];
    const { bootId, running, bootedAt } = need;
    return [[name, { bootId, running, bootedAt }] as const];
  });
  return Object.fromEntries(known);
}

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

export const VERDICTS = Object.values(ShadowVerdict);

/** One reboot that Nightshift has considered or that operators have performed. */
export type ShadowCase = {
  readonly name: string;
  readonly verdict: ShadowVerdict;
  /** Why Nightshift would have rebooted it, waited, or left it alone. */
  readonly why: string;
  readonly seconds?: number;
  /** The night on which it would have been rebooted. */
  readonly ours?: string;
  /** Operators rebooted the hypervisor between these two times. */
  readonly theirs?: { readonly from: string; readonly to: string };
};

type BootObservation = { readonly at: string; readonly boots: Boots };
type Decision = {
  readonly kind: 'reboot' | 'later' | 'wait' | 'skip';
  readonly why: string;
  readonly seconds?: number;
};
/** What is known of one boot, from the first observation to the last. */
interface BootHistory {
  bootId?: string;
  running?: string;
  /** The first night in which Nightshift would have rebooted the hypervisor. */
  firstPlanned?: DatedDecision;
  /** The decision of the latest night. */
  last?: DatedDecision;
  /** When the boot was last observed. */
  seenAt?: string;
}

type DatedDecision = { readonly at: string; readonly decision: Decision };

/** Returns the cases, sorted by hypervisor. `nights` must be in the order of time, and `now` is the latest observation. */
export function compareShadow(nights: readonly ShadowNight[], now?: BootObservation): readonly ShadowCase[] {
  const histories = new Map<string, BootHistory>();
  const cases: ShadowCase[] = [];
  for (const night of nights) {
    cases.push(...recordBoots(histories, night));
    recordDecisions(histories, night);
  }
  if (now !== undefined) cases.push(...recordBoots(histories, now));
  for (const [name, history] of histories) cases.push(...judgeRunningBoot(name, history));
  return cases.toSorted((a, b) => byName(a.name, b.name) || (a.ours ?? '').localeCompare(b.ours ?? ''));
}

/** Begins a new history for each hypervisor that shows a new boot, and returns the cases of the histories that end. */
function recordBoots(histories: Map<string, BootHistory>, observation: BootObservation): ShadowCase[] {
  return Object.entries(observation.boots).flatMap(([name, boot]) => {
    const history = histories.get(name) ?? {};
    const isSameBoot = history.bootId === boot.bootId;
    const continued = isSameBoot ? history : {};
    histories.set(name, { ...continued, ...boot, seenAt: observation.at });
    if (isSameBoot) return [];
    const wasNeverReached = history.bootId === undefined;
    return wasNeverReached
      ? judgeRunningBoot(name, history)
      : judgeEndedBoot(name, history, { observation, boot });
  });
}

/** Adds the night's decision on each hypervisor to its history. */
function recordDecisions(histories: Map<string, BootHistory>, night: ShadowNight): void {
  const { at, order, later, waits, held } = night;
  const record = (name: string, decision: Decision): void => {
    const history = histories.get(name) ?? {};
    histories.set(name, history);
    history.last = { at, decision };
    if (decision.kind === 'reboot') history.firstPlanned ??= { at, decision };
  };
  const wasPlanned = (name: string): boolean => histories.get(name)?.firstPlanned !== undefined;
  // Dry runs reboot nothing, so each night plans the same hypervisors again. A real campaign would have finished those,
  // and would have given their places to the first ones in `later`.
  const freedPlaces = order.filter(({ name }) => wasPlanned(name)).length;
  for (const { name, why, seconds } of order) record(name, { kind: 'reboot', why, seconds });
  const next = later.filter((name) => !wasPlanned(name));
  for (const [place, name] of next.entries())
    record(name, { kind: place < freedPlaces ? 'reboot' : 'later', why: 'the hypervisor needed a reboot' });
  for (const { name, why } of waits) record(name, { kind: 'wait', why });
  for (const { name, why } of held) record(name, { kind: 'skip', why });
}

/** The case of a boot that operators have ended. */
function judgeEndedBoot(
  name: string,
  { firstPlanned, last, running, seenAt }: BootHistory,
  { observation, boot }: { observation: BootObservation; boot: Boot },
): ShadowCase[] {
  const { bootedAt } = boot;
  const from = seenAt ?? observation.at;
  // The host's own boot time is trusted only if it lies between the two observations.
  const isExact = bootedAt !== undefined && bootedAt >= from && bootedAt <= observation.at;
  const theirs = isExact ? { from: bootedAt, to: bootedAt } : { from, to: observation.at };
  if (firstPlanned !== undefined)
    return [
      { ...toCase(name, ShadowVerdict.bothRebooted, firstPlanned.decision), ours: firstPlanned.at, theirs },
    ];
  if (last === undefined) {
    const why = `the hypervisor did not need a reboot, because it was already running the kernel that would boot next${running === undefined ? '' : ` (${running})`}`;
    return [{ name, verdict: ShadowVerdict.onlyOperators, why, theirs }];
  }
  const verdict =
    last.decision.kind === 'later' ? ShadowVerdict.rebootedBeforeItsTurn : ShadowVerdict.onlyOperators;
  return [{ ...toCase(name, verdict, last.decision), theirs }];
}

const VERDICT_WITHOUT_REBOOT = {
  reboot: ShadowVerdict.onlyNightshift,
  later: ShadowVerdict.turnNotReached,
  wait: ShadowVerdict.bothLeftAlone,
  skip: ShadowVerdict.bothLeftAlone,
} as const;

/** The case of a boot that is still running, as far as is known. */
function judgeRunningBoot(name: string, { firstPlanned, last, seenAt }: BootHistory): ShadowCase[] {
  if (last === undefined) return [];
  const { decision, at } = firstPlanned ?? last;
  const wasSeenAfterDecision = seenAt !== undefined && seenAt > at;
  if (!wasSeenAfterDecision)
    return [{ ...toCase(name, ShadowVerdict.hostUnreachable, decision), ours: firstPlanned?.at }];

  return [{ ...toCase(name, VERDICT_WITHOUT_REBOOT[decision.kind], decision), ours: firstPlanned?.at }];
}

function toCase(name: string, verdict: ShadowVerdict, { why, seconds }: Decision): ShadowCase {
  return { name, verdict, why, seconds };
}

/** Number of cases per verdict. */
export function countShadow(cases: readonly ShadowCase[]): Readonly<Record<ShadowVerdict, number>> {
  const count = (verdict: ShadowVerdict) =>
    cases.filter((shadowCase) => shadowCase.verdict === verdict).length;
  return Object.fromEntries(VERDICTS.map((verdict) => [verdict, count(verdict)])) as Record<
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
