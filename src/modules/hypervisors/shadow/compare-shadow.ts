/**
 * Shadow mode: compares what an unarmed campaign would have done each night with what operators did themselves. It
 * follows each boot of each hypervisor. A new boot ID shows that operators have rebooted the hypervisor.
 */

import { byName } from '../../../common/names.ts';
import { type EpochMs, parseInstants } from '../../../common/time/instant.ts';
import {
  type CaseTimes,
  createShadowCase,
  readCaseTimes,
  type ShadowCase,
  ShadowVerdict,
} from './shadow-case.ts';
import type { ShadowNight } from './shadow-night.ts';

/** The boots that the hypervisors were running at one time. */
type StoredObservation = Pick<ShadowNight, 'at' | 'boots'>;

/** Nights and observations come from the journal, where their times are text. */
function parseTimes<Stored extends StoredObservation>(stored: Stored) {
  return parseInstants(stored, { at: true, boots: { '*': { bootedAt: true } } });
}

type BootObservation = ReturnType<typeof parseTimes<StoredObservation>>;
type Night = ReturnType<typeof parseTimes<ShadowNight>>;
type SeenBoot = BootObservation['boots'][string] & { readonly at: EpochMs };

/** What a night's plan says about one hypervisor. */
interface Decision {
  readonly kind: 'reboot' | 'over-limit' | 'wait-for-servers' | 'skip';
  readonly at: EpochMs;
  readonly why: string;
  readonly seconds?: number;
}

/** What is known of one boot, from the first observation to the last. */
interface BootHistory {
  /** Absent as long as the hypervisor has never answered. */
  readonly lastSeen?: SeenBoot;
  readonly firstDecisionToReboot?: Decision | undefined;
  readonly latestDecision?: Decision;
}

/** By hypervisor, for its current boot. */
type BootHistories = Map<string, BootHistory>;

/** Returns the cases, sorted by hypervisor. `nights` must be in the order of time, and `now` is the latest observation. */
export function compareShadow(
  nights: readonly ShadowNight[],
  now?: StoredObservation,
): readonly ShadowCase[] {
  const histories: BootHistories = new Map();
  const cases: ShadowCase[] = [];
  for (const night of nights.map(parseTimes)) {
    cases.push(...recordBoots(histories, night));
    recordDecisions(histories, night);
  }
  if (now !== undefined) cases.push(...recordBoots(histories, parseTimes(now)));
  for (const [name, history] of histories) cases.push(...judgeWithoutReboot(name, history));
  return cases.toSorted(byHypervisorAndPlan);
}

function byHypervisorAndPlan(a: ShadowCase, b: ShadowCase): number {
  return byName(a.name, b.name) || (readCaseTimes(a).plannedAt ?? 0) - (readCaseTimes(b).plannedAt ?? 0);
}

/** Begins a new history for each hypervisor that shows a new boot, and returns the cases of the histories that end. */
function recordBoots(histories: BootHistories, { at, boots }: BootObservation): ShadowCase[] {
  return Object.entries(boots).flatMap(([name, boot]) => {
    const history = histories.get(name) ?? {};
    const [before, after] = [history.lastSeen, { ...boot, at }];
    const isSameBoot = before?.bootId === after.bootId;
    histories.set(name, isSameBoot ? { ...history, lastSeen: after } : { lastSeen: after });
    if (isSameBoot) return [];
    if (before === undefined) return judgeWithoutReboot(name, history);
    return [
      judgeReboot(name, history, {
        kernelBefore: before.running,
        rebootedBetween: dateReboot(before.at, after),
      }),
    ];
  });
}

/** The host's own boot time is trusted only if it lies between the two observations. */
function dateReboot(
  seenBefore: EpochMs,
  { bootedAt, at: seenAfter }: SeenBoot,
): CaseTimes['rebootedBetween'] {
  const isExact = bootedAt !== undefined && seenBefore <= bootedAt && bootedAt <= seenAfter;
  return isExact ? { from: bootedAt, to: bootedAt } : { from: seenBefore, to: seenAfter };
}

/** Adds the night's decision on each hypervisor to its history. */
function recordDecisions(histories: BootHistories, night: Night): void {
  const { order, later: overLimit, waits: waiting, held: skipped } = night;
  const record = (name: string, undated: Omit<Decision, 'at'>): void => {
    const decision = { ...undated, at: night.at };
    const history = histories.get(name) ?? {};
    const firstDecisionToReboot =
      history.firstDecisionToReboot ?? (decision.kind === 'reboot' ? decision : undefined);
    histories.set(name, { ...history, firstDecisionToReboot, latestDecision: decision });
  };
  const wasPlanned = (name: string): boolean => histories.get(name)?.firstDecisionToReboot !== undefined;
  // Dry runs reboot nothing, so each night plans the same hypervisors again. A real campaign would have finished those,
  // and would have given their places to the first ones that are over the limit.
  const freedPlaces = order.filter(({ name }) => wasPlanned(name)).length;
  for (const { name, why, seconds } of order) record(name, { kind: 'reboot', why, seconds });
  const nextInLine = overLimit.filter((name) => !wasPlanned(name));
  for (const [place, name] of nextInLine.entries())
    record(name, {
      kind: place < freedPlaces ? 'reboot' : 'over-limit',
      why: 'the hypervisor needed a reboot',
    });
  for (const { name, why } of waiting) record(name, { kind: 'wait-for-servers', why });
  for (const { name, why } of skipped) record(name, { kind: 'skip', why });
}

/** The case of a hypervisor that operators have rebooted. */
function judgeReboot(
  name: string,
  { firstDecisionToReboot, latestDecision }: BootHistory,
  { kernelBefore, rebootedBetween }: { readonly kernelBefore: string } & Pick<CaseTimes, 'rebootedBetween'>,
): ShadowCase {
  if (latestDecision === undefined) {
    const why = `the hypervisor did not need a reboot, because it was already running the kernel that would boot next (${kernelBefore})`;
    return createShadowCase({ name, verdict: ShadowVerdict.onlyOperators, why, rebootedBetween });
  }
  const { kind, why, seconds } = firstDecisionToReboot ?? latestDecision;
  const plannedAt = firstDecisionToReboot?.at;
  return createShadowCase({
    name,
    verdict: VERDICTS[kind].ifRebooted,
    why,
    seconds,
    plannedAt,
    rebootedBetween,
  });
}

/** The case of a hypervisor that has not been seen to reboot. There is none if no plan has mentioned it. */
function judgeWithoutReboot(
  name: string,
  { firstDecisionToReboot, latestDecision, lastSeen }: BootHistory,
): ShadowCase[] {
  if (latestDecision === undefined) return [];
  const { kind, at: decidedAt, why, seconds } = firstDecisionToReboot ?? latestDecision;
  const wasSeenAfterDecision = lastSeen !== undefined && lastSeen.at > decidedAt;
  const verdict = wasSeenAfterDecision ? VERDICTS[kind].ifNotRebooted : ShadowVerdict.hostUnreachable;
  return [createShadowCase({ name, verdict, why, seconds, plannedAt: firstDecisionToReboot?.at })];
}

/** By Nightshift's decision, and by what operators did. */
const VERDICTS: Record<Decision['kind'], Record<'ifRebooted' | 'ifNotRebooted', ShadowVerdict>> = {
  reboot: { ifRebooted: ShadowVerdict.bothRebooted, ifNotRebooted: ShadowVerdict.onlyNightshift },
  'over-limit': {
    ifRebooted: ShadowVerdict.rebootedBeforeItsTurn,
    ifNotRebooted: ShadowVerdict.turnNotReached,
  },
  'wait-for-servers': { ifRebooted: ShadowVerdict.onlyOperators, ifNotRebooted: ShadowVerdict.bothLeftAlone },
  skip: { ifRebooted: ShadowVerdict.onlyOperators, ifNotRebooted: ShadowVerdict.bothLeftAlone },
};
