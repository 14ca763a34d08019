/** Plans and previews the update to a release, with everything that prevents it. Changes nothing. */

import { PermanentError } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { announcedAt } from '../announcements/statements.ts';
import { laterMails } from '../announcements/vendor-mails.ts';
import { installedFor, type SiteView } from '../releases/needed-releases.ts';
import { type ReleaseRecord, releaseKey } from '../releases/release-record.ts';
import { findRelease } from '../releases/release-report.ts';
import type { UpdatePlan } from '../update/plan-format.ts';
import type { UpdateSettings } from '../update/update-options.ts';
import {
  isDone,
  nodeItem,
  RELEASE_UPDATES,
  reusableProgress,
  type SentNotice,
  type UpdateProgress,
} from '../update/update-progress.ts';
import { type BastionState, previewReport } from '../update/update-report.ts';
import { type UpdateSteps, updateStepsOf, whyNotUpdate } from '../update/update-steps.ts';
import { planStartTimes, type Times, whyNoWindow, withNoticeHours } from '../update/update-times.ts';
import {
  type DeliveredBundle,
  type DeliveredRelease,
  findMissingPrerequisites,
  firstFailedCheck,
} from './on-bastion.ts';
import { planOf } from './plan-release.ts';
import { listUnerasable } from './provision-node.ts';
import { siteOf, siteViewOf } from './site-view.ts';

export type Update = {
  /** Key in the tables of releases. */
  readonly key: string;
  readonly plan: UpdatePlan;
  /** The plan, divided into what the job does and what operators do. */
  readonly course: UpdateSteps;
  /** This is absent until the bundle is on the bastion. */
  readonly bundle?: DeliveredBundle;
  /** Why the update cannot start. */
  readonly refusal?: string;
  /** What earlier runs have announced and updated. */
  readonly before: Pick<UpdateProgress, 'over' | 'told' | 'done'>;
  /** The mails of the vendor that the first approval covers. */
  readonly laterMails?: readonly string[];
  /** The components of the matrix that the plan leaves out. */
  readonly otherComponents?: readonly string[];
  readonly announcedAt?: string;
  readonly correctedAt?: string;
};

export type Delivered = Update & { readonly bundle: DeliveredBundle };

type Ctx = Context<UpdateSettings>;

/** Plans the update from current data. Fails if no such release was announced. */
export async function planUpdateSteps(ctx: Ctx, stepKey = 'plan'): Promise<Update> {
  const { options, operators, window } = ctx;
  const site = siteOf(ctx);
  return ctx.step<Update>(stepKey, { effect: 'read' }, async (scope) => {
    const view = await viewOf(ctx, scope);
    const release = findRelease(options.release, view.cases);
    if (release === undefined) throw new PermanentError(formatUnknown(options.release, view.cases));
    const matrix = await site.matrix();
    const plan = withNoticeHours(await planOf(scope, release, { ...view, matrix }), options.noticeHours);
    const provisioning = options.provision && {
      run: options.provision.run,
      nodes: (await ctx.cloud.hypervisors()).flatMap(({ name }) => [name, shortName(name)]),
    };
    const now = scope.now();
    const key = releaseKey(release);
    const startVersion = installedFor(release, { ...view, inventory: await site.inventory() });
    const storedProgress = options.again ? undefined : await scope.table(RELEASE_UPDATES).get(key);
    const { told, done } = reusableProgress(storedProgress, { over: startVersion, now });
    const steps = updateStepsOf(plan, {
      operators,
      backsUp: options.backup !== undefined,
      provisioning,
      done,
    });
    const refusals = [
      whyNotUpdate(release, plan.installed, steps),
      ...steps.parts.map((part) => (options.outsideWindow ? undefined : whyNoWindow(part, window, now))),
    ];
    // Readers who were promised a later start get a new notice.
    const latestStart = now.getTime() + (options.noticeHours ?? Infinity) * HOUR_MS;
    const refusal = refusals.find((why) => why !== undefined);
    return {
      key,
      plan,
      course: steps,
      bundle: findDeliveredBundle(release),
      refusal,
      before: {
        over: startVersion,
        told: told.filter(
          (notice) => coversAll(notice, steps) && Date.parse(notice.notBefore) <= latestStart,
        ),
        done,
      },
      laterMails: laterMails(release, view.mails).map(({ id }) => id),
      otherComponents: matrix.components
        .map(({ id }) => id)
        .filter((id) => !plan.steps.some(({ component }) => component === id)),
      announcedAt: announcedAt(release.announcements),
      correctedAt: release.correction?.at,
    };
  });
}

/** Whether an earlier notice covers everything that its readers have to know now. */
function coversAll({ who, components }: SentNotice, { notices }: UpdateSteps): boolean {
  const parts = notices.find((notice) => notice.who === who)?.parts ?? [];
  return components === undefined || parts.every(({ component }) => components.includes(component));
}

/** Reads the current data. With `again`, the installed version is that of the inventory, without later updates by Nightshift. */
export async function viewOf(ctx: Ctx, scope: StepScope): Promise<SiteView> {
  const site = siteOf(ctx);
  const view = await siteViewOf(scope, site);
  return ctx.options.again ? { ...view, inventory: await site.inventory() } : view;
}

/** Reports what would be done. Fails if the update could not start. */
export async function previewUpdate(ctx: Ctx, update: Update): Promise<void> {
  const { course: steps, bundle, refusal } = update;
  const label = 'Check the prerequisites on the bastion';
  const bastionState =
    bundle === undefined || steps.parts.length === 0
      ? undefined
      : await ctx.step('look at the bastion', { effect: 'read', label }, ({ signal }) =>
          inspectBastion(ctx, steps, { bundle, envFile: ctx.options.envFile, signal }),
        );
  const nodes = steps.parts.flatMap((part) =>
    (part.nodes?.names ?? []).filter((node) => !isDone(update.before, nodeItem(part, node))),
  );
  const nodeCheck = { effect: 'read', label: 'Check that the nodes may be erased' } as const;
  const unerasable =
    nodes.length === 0
      ? []
      : await ctx.step('look at the nodes', nodeCheck, (scope) => listUnerasable(ctx, scope, nodes));
  const { missing = [], unwell = [] } = bastionState ?? {};
  reportPreview(ctx, update, { missing: [...missing, ...unerasable], unwell });
  if (refusal !== undefined) throw new PermanentError(refusal);
}

/** Components are only checked if no prerequisite is missing. */
async function inspectBastion(
  ctx: Ctx,
  { parts }: UpdateSteps,
  bastion: DeliveredRelease & { readonly signal: AbortSignal },
): Promise<BastionState> {
  const missing = await findMissingPrerequisites(ctx, bastion, bastion.signal);
  const failedChecks = new Set<string>();
  for (const part of missing.length === 0 ? parts : []) {
    const why = await firstFailedCheck(ctx, part, bastion);
    if (why !== undefined) failedChecks.add(why);
  }
  return { missing, unwell: [...failedChecks] };
}

export function reportPreview(
  ctx: Ctx,
  { plan, course: steps, before }: Update,
  bastionState: BastionState = { missing: [], unwell: [] },
): void {
  if (plan.steps.length === 0) return;
  const { told, done } = before;
  const times = readTimes(ctx, told);
  const beginnings = planStartTimes(steps, times);
  ctx.report(previewReport(plan, steps, { now: times.now, beginnings, done, ...bastionState }));
}

export function readTimes(ctx: Ctx, told: readonly SentNotice[]): Times {
  const { window, options, zone = 'UTC' } = ctx;
  return { now: ctx.now(), zone, told, window: options.outsideWindow ? undefined : window };
}

function findDeliveredBundle({ bundle }: ReleaseRecord): DeliveredBundle | undefined {
  if (bundle?.delivered === undefined) return undefined;
  const { host, path } = bundle.delivered;
  return { host, archive: path, sha256: bundle.sha256 };
}

function formatUnknown(name: string, cases: readonly ReleaseRecord[]): string {
  const versions = cases.map(({ version }) => version);
  return `release ${JSON.stringify(name)} has not been announced. Known releases: ${formatList(versions, 5)}`;
}
