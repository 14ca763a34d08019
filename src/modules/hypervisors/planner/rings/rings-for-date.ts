/** Asks the site's rings how a version stands for the hypervisors of one kind that have a date in the same night. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { SiteWindow } from '../../../../common/time/window.ts';
import { asImageUpdate, packageNameIn, type Update } from '../../names/update.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { PassedRings } from '../../tables/passed-versions.ts';
import { findUpdateStop } from '../../tables/reboot-breakers.ts';
import type { KnownNeed } from '../../tables/reboot-need.ts';
import type { FirmDate } from '../../updates/firm-dates/choose-versions.ts';
import type { Exclusions } from '../exclusions.ts';
import { isTonight } from '../start-limits.ts';
import { limitByRollout, type RolloutRule } from './kind-rings.ts';
import type { RingInput, RingSettings } from './rollout-progress.ts';

export interface SiteRings extends Pick<RingInput, 'fleet' | 'lost' | 'reach'> {
  readonly settings: RingSettings;
  readonly exclusions: Exclusions;
  readonly window: SiteWindow | undefined;
}

export interface DatedGroup {
  readonly kind: string;
  readonly names: readonly string[];
  readonly at: EpochMs;
}

/** `remembered` are the rings that the version is known to have passed, although its hosts may have moved on. */
export function judgeForDate(
  site: SiteRings,
  group: DatedGroup,
  { version, remembered }: { readonly version: string; readonly remembered: PassedRings | undefined },
): ReturnType<FirmDate['judge']> {
  if (findUpdateStop(site.exclusions.breakers, asUpdate(version), group.kind)) return { standing: 'stopped' };
  const judge = (rings: RolloutRule) => {
    if (!isPastFirstRing(rings, group)) return 'untried';
    return group.names.every((name) => takesPlace(rings, name, { ...site, ...group })) ? 'goes' : 'leads';
  };
  const rings = askRings(site, group, version);
  const isPaused = rings.pausedBy(group.names[0]!) !== undefined;
  const standing = judge(rings);
  if (standing === 'goes' || isPaused || remembered === undefined) return { standing };
  return { standing: judge(askRings(site, group, version, remembered)), passed: remembered };
}

/** The rings that the version has passed by now, as the hypervisors of one kind see it. */
export function findPassedRings(
  site: SiteRings,
  { kind, names }: Omit<DatedGroup, 'at'>,
  version: string,
): PassedRings | undefined {
  const [group, name] = [{ kind, names, at: site.exclusions.now }, names[0]!];
  const rings = askRings(site, group, version);
  if (!isPastFirstRing(rings, group)) return undefined;
  return !rings.isAwaited(name) && rings.whyNot({ name, keepsDate: true }) === undefined ? 'all' : 'first';
}

function isPastFirstRing({ forWaits }: RolloutRule, { names: [name = ''] }: DatedGroup): boolean {
  return forWaits.isInLastRing(name) && forWaits.whyNot({ name, keepsDate: true }) === undefined;
}

function takesPlace(
  rings: RolloutRule,
  name: string,
  { window, at }: Pick<SiteRings, 'window'> & Pick<DatedGroup, 'at'>,
): boolean {
  const candidate = { name, keepsDate: true } as const;
  if (rings.whyNot(candidate) === undefined) {
    rings.take(candidate);
    return true;
  }
  const followsAt = rings.followsAt(candidate);
  return followsAt !== undefined && isTonight(followsAt, window, at);
}

function askRings(
  { settings, exclusions, fleet, lost, reach }: SiteRings,
  { names, at }: DatedGroup,
  version: string,
  passed?: PassedRings,
): RolloutRule {
  const { kernel, brings } = asUpdate(version);
  const passedRings = passed && { [version]: passed };
  const need: KnownNeed = {
    need: 'yes',
    why: '',
    bootId: '',
    running: '',
    next: kernel,
    brings,
    passedRings,
  };
  return limitByRollout(settings, {
    ...exclusions,
    now: at,
    fleet,
    lost,
    reach,
    needs: Object.fromEntries(names.map((name) => [name, need])),
    ready: names,
    sources: names.map((name) => ({ name, keepsGuests: true })),
    underWay: [],
  });
}

function asUpdate(version: string): Update {
  return packageNameIn(version) === KERNEL
    ? { kernel: version.slice(KERNEL.length + 1) }
    : asImageUpdate(version);
}
