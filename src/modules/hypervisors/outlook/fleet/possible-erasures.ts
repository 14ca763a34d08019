/**
 * The hypervisors that the next campaign may erase. The forecast cannot name them all: it allows each command its whole
 * time limit, and a host becomes due for a new system only when a campaign finds it patched.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { asSystemVersion } from '../../names/stand-ins.ts';
import { judgeSystem } from '../../names/system.ts';
import { createErasableTest, type Reinstall } from '../../options/reinstall-option.ts';
import type { SiteSettings } from '../../options/site.ts';
import { hasOnlyDryRuns, NEVER, nextStart, type Timetable } from '../../options/timetable.ts';
import { findUpdateStop } from '../../tables/reboot-breakers.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import { needsSomebody } from './obstacles.ts';
import type { StoredFacts } from './stored-facts.ts';

export interface PossibleErasures {
  /** The start of that campaign. */
  readonly start: EpochMs;
  readonly names: readonly string[];
}

interface ErasureFacts {
  readonly site: SiteSettings;
  readonly observed: ReadonlyMap<string, StoredFacts>;
  readonly campaignTimetable: Timetable;
  readonly now: EpochMs;
}

export function findPossibleErasures(
  hypervisors: readonly HypervisorStatus[],
  { site, observed, campaignTimetable, now }: ErasureFacts,
): PossibleErasures | undefined {
  const { reinstall } = site.rules;
  if (reinstall === undefined || hasOnlyDryRuns(campaignTimetable)) return undefined;
  const start = nextStart(campaignTimetable, now);
  if (start === NEVER || isReinstallationStopped(reinstall.to, observed)) return undefined;
  const isErasable = findErasable(reinstall, observed);
  const mayBeErased = (host: HypervisorStatus): boolean => {
    const { seen, claim, maintenance } = observed.get(host.name)!;
    // A host that has not named its system may turn out to have the old one.
    const mayBeOld =
      !seen.system || 'unknown' in seen.system || judgeSystem(seen.system, reinstall) === 'old';
    const isHeld = maintenance !== undefined || (claim?.until ?? 0) > start || needsSomebody(host);
    const isPatchedFirst = host.unpatchedSince !== undefined || OUT_OF_SERVICE.has(host.state);
    return isErasable(host.name) && mayBeOld && !isHeld && (host.newSystem !== undefined || !isPatchedFirst);
  };
  return { start, names: hypervisors.filter(mayBeErased).map(({ name }) => name) };
}

export function findErasable(
  reinstall: Reinstall,
  observed: ErasureFacts['observed'],
): (name: string) => boolean {
  return createErasableTest(
    reinstall,
    Array.from(observed, ([name, { seen }]) => ({ name, aggregates: seen.aggregates })),
  );
}

const OUT_OF_SERVICE = new Set<HypervisorStatus['state']>(['failed', 'down', 'disabled']);

export function isReinstallationStopped(to: string, observed: ErasureFacts['observed']): boolean {
  const { breakers = {} } = observed.values().next().value ?? {};
  const brings = { previousKernel: '', added: [asSystemVersion(to)], kept: [] };
  return findUpdateStop(breakers, { kernel: '', brings }) !== undefined;
}
