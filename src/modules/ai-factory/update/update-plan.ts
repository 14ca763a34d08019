/** Plans the update of a site to a release: components in order, downtime, notices and approvals. */

import { joinClauses } from '../../../common/text/sentence.ts';
import { combineOffers } from '../announcements/statements.ts';
import { laterMails } from '../announcements/vendor-mails.ts';
import { approvalReasons, openConditions } from '../releases/approval-reasons.ts';
import { installedFor } from '../releases/needed-releases.ts';
import { isSameLine, skippedBetween } from '../releases/release-order.ts';
import type { ReleaseRecord } from '../releases/release-record.ts';
import { compareVersions } from '../releases/version.ts';
import { DOWNTIME_CLASSES } from './downtime-matrix.ts';
import type { PlannedNotice, PlanRequest, SkippedRelease, UpdatePlan } from './plan-format.ts';
import { classifyChange, listUnknowns, planSteps, undecidedComponents } from './plan-steps.ts';

/** The verdict is `nothing` if this version is already installed, or if the release must not be used. */
export function planUpdate(request: PlanRequest): UpdatePlan {
  const { release } = request;
  const installed = installedFor(release, request);
  const head = {
    format: 'update-plan/1',
    product: release.product,
    version: release.version,
    installed,
    change: classifyChange(release, installed),
  } as const;
  const whyNothingToDo = whyNoUpdate(release, installed);
  if (whyNothingToDo !== undefined)
    return { ...head, verdict: 'nothing', why: whyNothingToDo, ...EMPTY_PLAN };

  const skipped = skippedBetween(
    installed,
    release,
    request.cases.filter((other) => isSameLine(release, other)),
  );
  const context = { ...request, installed, skipped };
  const { steps, assumes } = planSteps(context);
  const downtime = sumDowntime(steps, [release, ...skipped]);
  // "No downtime" is not promised while the announcement mentions a component that the plan leaves out.
  const isUndecided = downtime.worst === 'none' && undecidedComponents(context, steps).length > 0;
  const unmetCondition = openConditions(context).find(({ isUnmet }) => isUnmet)?.condition;
  return {
    ...head,
    verdict: 'update',
    why: installed === undefined ? 'the installed version is unknown' : `${installed} is installed`,
    approval: approvalReasons(context, steps),
    unmetCondition,
    hasLaterMails: laterMails(release, request.mails).length > 0 ? true : undefined,
    steps,
    downtime: isUndecided ? { ...downtime, worst: 'depends' } : downtime,
    tell: planNotices(steps, request),
    read: listReading(release, skipped),
    skipped: skipped.map(toSkippedRelease),
    assumes: [...assumes, ...listUnknowns(context, steps)],
    bundle: findUsableBundle(release),
  };
}

function findUsableBundle({ bundle }: ReleaseRecord): UpdatePlan['bundle'] {
  if (bundle?.path === undefined || bundle.state === 'refused') return undefined;
  return { path: bundle.path, sha256: bundle.sha256, state: bundle.state };
}

const EMPTY_PLAN = {
  approval: [],
  steps: [],
  downtime: { worst: 'none', unknown: [] },
  tell: [],
  read: [],
  skipped: [],
  assumes: [],
} as const;

const NOT_TO_BE_USED: Readonly<Partial<Record<ReleaseRecord['state'], string>>> = {
  withdrawn: 'the release was withdrawn',
  disputed: 'the release has conflicting checksums',
  refused: 'the bundle was refused',
};

/** Why an update to the release is not possible or not allowed; undefined if it is. */
export function whyNoUpdate(
  { state, why, version }: ReleaseRecord,
  installed: string | undefined,
): string | undefined {
  const unusable = NOT_TO_BE_USED[state];
  if (unusable !== undefined) return joinClauses(unusable, why);
  if (installed === undefined) return undefined;
  const order = compareVersions(installed, version);
  if (order === 0) return `${version} is already installed`;
  if (order > 0)
    return `the installed version ${installed} is newer, and a downgrade to ${version} is not possible`;
}

/** The worst downtime class, and the total length of the windows. */
function sumDowntime(steps: UpdatePlan['steps'], releases: readonly ReleaseRecord[]): UpdatePlan['downtime'] {
  const windows = steps.filter(({ downtime }) => downtime === 'maintenance-window');
  const asksForUnplannedWindow =
    releases.some((release) => release.maintenanceWindow) && windows.length === 0;
  const classes = [
    ...steps.map(({ downtime }) => downtime),
    ...(asksForUnplannedWindow ? (['maintenance-window'] as const) : []),
  ];
  const worst = DOWNTIME_CLASSES.findLast((downtimeClass) => classes.includes(downtimeClass)) ?? 'none';
  const unknown = [
    ...steps
      .filter(({ downtime, minutes }) => downtime !== 'none' && minutes === undefined)
      .map(({ name }) => name),
    ...(asksForUnplannedWindow ? ['the maintenance window that the announcement asks for'] : []),
  ];
  const minuteRanges = windows.flatMap(({ minutes }) => (minutes === undefined ? [] : [minutes]));
  const isTotalKnown = windows.length > 0 && minuteRanges.length === windows.length;
  if (!isTotalKnown) return { worst, unknown };
  const sum = (bound: 0 | 1) => minuteRanges.reduce((total, span) => total + span[bound], 0);
  return { worst, windowMinutes: [sum(0), sum(1)], unknown };
}

function planNotices(
  steps: UpdatePlan['steps'],
  { matrix, inventory }: PlanRequest,
): readonly PlannedNotice[] {
  const changing = new Set(steps.map(({ component }) => component));
  return matrix.components
    .filter(({ id }) => changing.has(id))
    .toSorted((a, b) => a.order - b.order)
    .flatMap(({ id, tell }) =>
      tell.map(({ who, why }) => {
        const group = inventory?.tell[who];
        return { who, before: group?.before, at: group?.at ?? [], component: id, why };
      }),
    );
}

function listReading(release: ReleaseRecord, skipped: readonly ReleaseRecord[]): UpdatePlan['read'] {
  const { notes, upgradeGuide } = combineOffers(release.announcements);
  const guides = skipped.map((skippedRelease) => ({
    version: skippedRelease.version,
    url: combineOffers(skippedRelease.announcements).upgradeGuide,
  }));
  return [
    { what: 'release notes', version: release.version, url: notes },
    { what: 'upgrade guide', version: release.version, url: upgradeGuide },
    ...guides.map((guide) => ({ what: 'upgrade guide', ...guide })),
  ];
}

function toSkippedRelease({ version, state, security, announcements }: ReleaseRecord): SkippedRelease {
  const { upgradeGuide } = combineOffers(announcements);
  return { version, state, security, upgradeGuide };
}
