/**
 * How far an update has come in its trial. The planner, the views and every rule that opens a breaker get their answer
 * here, and nothing stores it.
 */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { isStandIn } from '../../names/stand-ins.ts';
import {
  bringsNothing,
  listNewVersions,
  listVersions,
  needsFirstRing,
  packageNameIn,
  type Update,
} from '../../names/update.ts';
import type { Trial } from '../../tables/trial.ts';
import type { GuestPeriod, GuestTimes } from '../../tables/watched-machines.ts';
import { listGuestPeriods, whenGuestsHaveRun } from './guest-time.ts';

const STAGES = [
  'first ring',
  /** Too few hosts of its kind have passed their checks with it, or without `perKind` too few of all. */
  'later ring',
  /** Enough have passed, but guests have not lived on them for long enough. */
  'awaiting guests',
  'tried',
  'proven',
] as const;

export type Stage = (typeof STAGES)[number];

/** A version is proven once so many hosts have run it with guests for a day. */
const PROVEN_BY = 20;

/** A hypervisor that has passed its checks after its latest reboot. It speaks for all versions that it runs. */
export type Pass = Update &
  GuestTimes & {
    readonly kind?: string | undefined;
    readonly at: EpochMs;
    /** When it crashed, or was taken down. */
    readonly until?: EpochMs | undefined;
  };

/** Without `trial`, as at a site without rings, an update stays on trial until it is proven. */
export type UpdateOnHost = Update & { readonly trial?: Trial | undefined };

export interface TrialProgress {
  readonly stage: Stage;
  /** When the rings are over if nothing goes wrong. Undefined while they lack hosts or guests. */
  readonly triedAt: EpochMs | undefined;
}

/** The stage at the time `at`, which is the lowest among the versions that the update brings. */
export function judgeTrial(update: UpdateOnHost, passes: readonly Pass[], at: EpochMs): TrialProgress {
  if (update.brings?.isReturn || bringsNothing(update)) return { stage: 'proven', triedAt: undefined };
  const earlier = passes.filter((pass) => pass.at <= at);
  const ofVersions = listNewVersions(update).map((version) =>
    judgeTrialOf(version, update.trial, selectPasses(version, update, earlier), at),
  );
  const triedAt = Math.max(...ofVersions.map((progress) => progress.triedAt));
  return {
    stage: STAGES.find((stage) => ofVersions.some((progress) => progress.stage === stage))!,
    triedAt: Number.isFinite(triedAt) ? triedAt : undefined,
  };
}

/** The new versions that have passed their trial, if others have not. Harm will not be put down to them. */
export function listTriedVersions(
  update: UpdateOnHost,
  passes: readonly Pass[],
  at: EpochMs,
): string[] | undefined {
  const versions = listNewVersions(update);
  const tried = versions.filter(
    (version) =>
      !isOnTrial(judgeTrialOf(version, update.trial, selectPasses(version, update, passes), at).stage),
  );
  return tried.length > 0 && tried.length < versions.length ? tried : undefined;
}

export function isOnTrial(stage: Stage | undefined): boolean {
  return stage !== undefined && stage !== 'tried' && stage !== 'proven';
}

/**
 * The passes that count for one version of an update. A driver that only some hosts have gets no ring of its own, so a
 * host without that package counts if it runs the weightiest version of the update. For a stand-in, only those count that got it.
 */
export function selectPasses<Host extends Update>(
  version: string,
  update: Update,
  passes: readonly Host[],
): Host[] {
  const weightiest = listNewVersions(update)[0]!;
  return passes.filter((pass) => {
    const versions = listVersions(pass);
    if (versions.includes(version)) return true;
    if (isStandIn(version)) return false;
    return versions.includes(weightiest) && !versions.map(packageNameIn).includes(packageNameIn(version));
  });
}

/** `passes` are those that count for the version. `triedAt` is Infinity while its rings lack hosts or guests. */
export function judgeTrialOf(
  version: string,
  trial: Trial | undefined,
  passes: readonly Pass[],
  at: EpochMs,
): { readonly stage: Stage; readonly triedAt: EpochMs } {
  const isWidelyRun =
    passes.filter((pass) => whenGuestsHaveRun(periodsOf(pass), DAY_MS) <= at).length >= PROVEN_BY;
  if (trial === undefined) return { stage: isWidelyRun ? 'proven' : 'awaiting guests', triedAt: Infinity };

  const { kind, hosts, firstRing = 0 } = trial;
  const alike = passes.filter((pass) => kind === undefined || pass.kind === kind);
  const triedAt = findEndOfRings(trial, alike);
  if (isWidelyRun && (kind === undefined || triedAt <= at)) return { stage: 'proven', triedAt };
  const isInFirstRing =
    firstRing === 'of its kind'
      ? alike.length < hosts
      : passes.length < firstRing && (kind === undefined || needsFirstRing(version));
  if (isInFirstRing) return { stage: 'first ring', triedAt };
  if (alike.length < hosts) return { stage: 'later ring', triedAt };
  return { stage: triedAt <= at ? 'tried' : 'awaiting guests', triedAt };
}

/** A kind waits only for its guests. A ring that all kinds share also waits after the reboot of its last member. */
function findEndOfRings({ kind, hosts, guestsMs }: Trial, passes: readonly Pass[]): EpochMs {
  const fullAt = passes.map(({ at }) => at).toSorted((a, b) => a - b)[Math.max(0, hosts - 1)] ?? Infinity;
  const withGuestsAt = whenGuestsHaveRun(passes.flatMap(periodsOf), guestsMs);
  return Math.max(withGuestsAt, kind === undefined ? fullAt + guestsMs : fullAt);
}

function periodsOf(pass: Pass): GuestPeriod[] {
  return listGuestPeriods(pass, pass.until);
}
