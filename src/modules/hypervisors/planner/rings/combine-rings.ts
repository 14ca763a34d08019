/** A hypervisor that gets several updates at once needs a place in the rings of each. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { STAND_IN_SORTS, sortOfStandIn } from '../../names/stand-ins.ts';
import { limitByRollout, type RolloutRule } from './kind-rings.ts';
import type { RingRule } from './rings.ts';
import type { RingInput, RingSettings } from './rollout-progress.ts';

/** Packages share their rings. Each sort of stand-in has its own, whose free places must not let a host pass the others. */
export function limitByBoots(settings: RingSettings, input: RingInput): RolloutRule {
  const added = Object.values(input.needs).flatMap(
    (need) => (need.need === 'yes' && need.brings?.added) || [],
  );
  const present = new Set(added.map(sortOfStandIn));
  return STAND_IN_SORTS.filter((sort) => present.has(sort))
    .map((sort) => limitByRollout(settings, { ...input, sort }))
    .reduce(combineRollouts, limitByRollout(settings, input));
}

export function combineRollouts(one: RolloutRule, other: RolloutRule): RolloutRule {
  const rules = [one, other];
  return {
    ...combineRings(one, other),
    forWaits: combineRings(one.forWaits, other.forWaits),
    isAwaited: (name) => rules.some((rule) => rule.isAwaited(name)),
    awaitsTrial: (name) => rules.some((rule) => rule.awaitsTrial(name)),
    followsAt: (candidate, lastMemberMs) =>
      findLatest(
        rules
          .filter((rule) => rule.whyNot(candidate) !== undefined)
          .map((rule) => rule.followsAt(candidate, lastMemberMs)),
      ),
  };
}

function combineRings(one: RingRule, other: RingRule): RingRule {
  const rules = [one, other];
  return {
    code: one.code,
    whyNot: (candidate) => one.whyNot(candidate) ?? other.whyNot(candidate),
    take(candidate) {
      for (const rule of rules) rule.take(candidate);
    },
    bringsFirstGuests: (name) => rules.some((rule) => rule.bringsFirstGuests(name)),
    competesForPlace: (name) => rules.some((rule) => rule.competesForPlace(name)),
    isInLastRing: (name) => rules.every((rule) => rule.isInLastRing(name)),
    pausedBy: (name) => one.pausedBy(name) ?? other.pausedBy(name),
    opensAt: (name) => findLatest(rules.map((rule) => rule.opensAt(name))),
  };
}

/** Undefined if there is no time, or if one of them is unknown. */
function findLatest(times: readonly (EpochMs | undefined)[]): EpochMs | undefined {
  const known = times.filter((time) => time !== undefined);
  return known.length > 0 && known.length === times.length ? Math.max(...known) : undefined;
}
