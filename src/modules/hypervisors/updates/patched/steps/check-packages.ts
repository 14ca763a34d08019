/** Asks a host about its packages, and records what they show. For use inside a step. */

import { durationMs } from '../../../../../common/time/duration.ts';
import type { Clients } from '../../../../../core/context.ts';
import { type Host } from '../../../../../core/hosts/host.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import type { ChosenVersions } from '../../../names/chosen-versions.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import type { UpdateRules } from '../../../options/need-options.ts';
import { controllersOf } from '../../../tables/controllers.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { readKernelHistory } from '../../../tables/steps/kernel-history.ts';
import { narrowUpdates } from '../../firm-dates/narrow-updates.ts';
import { type JudgedHost, type PendingUpdate } from '../../package-managers/host-packages.ts';
import type { Refresh } from '../../package-managers/package-probe.ts';
import type { PackageAnswer } from '../../package-managers/parse-packages.ts';
import { askPackages } from '../../package-managers/steps/ask-packages.ts';
import { listPending, markKernelPullers } from '../../package-managers/steps/kernel-pullers.ts';
import { readPastFirstRing } from '../../pins/steps/read-first-ring.ts';
import { buildPackageQuestion, planUpdates, type UpdatePlan } from '../../reboot-need/plan-updates.ts';
import { askSnapshotStatus } from '../../snapshots/steps/ask-snapshot.ts';
import { withVersionsAtBoot } from '../kept-evidence.ts';
import { beginCheck } from './record-evidence.ts';

export interface PackageCheck {
  readonly name: string;
  readonly nextKernel: string;
  /** The boot loader has only just been asked. Otherwise an update may have changed `nextKernel` since. */
  readonly hasReadBootLoader?: boolean;
  readonly settings: UpdateRules;
  readonly refresh?: Refresh;
  /** Packages and commands to ask about, besides those of the required fixes. */
  readonly names?: readonly string[];
  readonly checks?: readonly string[];
}

export type KnownPackages = { readonly kind: 'known'; readonly host: JudgedHost; readonly plan: UpdatePlan };

export type CheckedPackages = KnownPackages | Extract<PackageAnswer, { kind: 'unknown' }>;

/** Runs one command on the host, and another if the site has selected a snapshot. */
export async function checkPackages(
  ctx: Clients,
  scope: CheckScope,
  check: PackageCheck,
): Promise<CheckedPackages> {
  const { name, nextKernel, settings, refresh = false, names = [], checks = [] } = check;
  const { fixes = {} } = ctx;
  const forFixes = buildPackageQuestion(fixes);
  const query = {
    names: [...forFixes.names, ...names],
    checks: [...forFixes.checks, ...checks],
    refresh,
    install: settings.install,
  };
  const recorder = await beginCheck(ctx, scope, name);
  const isController = await isKnownController(ctx, scope, name);
  // The snapshot is asked for first, so that the packages are at least as new as it is.
  const jobOptions = ctx.optionsOf?.(isController ? ROLL_SERVICES_JOB : CAMPAIGN_JOB);
  const snapshot = await askSnapshotStatus(ctx.host(name), jobOptions, scope.signal);
  const answer = await askPackages(ctx, name, query, scope.signal);
  if (answer.kind === 'unknown') {
    recorder.recordFailure({ kind: 'no-packages', detail: answer.why });
    return answer;
  }

  const history = await readKernelHistory(scope, name);
  const runsRejected = history.rejected.includes(answer.packages.runningRelease ?? '');
  const host = {
    ...withVersionsAtBoot(answer.packages, recorder.earlier),
    nextKernel,
    isController,
    snapshot,
    history: runsRejected
      ? { ...history, pastFirstRing: await readPastFirstRing(ctx, scope, name) }
      : history,
  };
  const rules = updateRulesOf(ctx, settings);
  const plan = planUpdates(host, rules, recorder.earlier);
  recorder.recordAnswer(host, plan.verdicts, check.hasReadBootLoader);
  const checked = { kind: 'known', host, plan } as const;
  const asked = { host: ctx.host(name), signal: scope.signal };
  const { chosenVersions: chosen } = settings;
  if (chosen?.bootId !== host.bootId) return withoutKernelPullers(asked, checked, rules);
  // The newest versions have no place in tonight's rings.
  const why = `kernel ${chosen.kernel}, which was chosen for the announced date, can no longer be installed`;
  return (await withChosenVersions(asked, checked, chosen, rules)) ?? { kind: 'unknown', why };
}

export function updateRulesOf({ fixes = {}, patchWithin }: Clients, settings: UpdateRules): UpdateRules {
  return {
    ...settings,
    fixes,
    patchWithinMs: patchWithin === undefined ? undefined : durationMs(patchWithin),
  };
}

type Asked = { readonly host: Host; readonly signal: AbortSignal };

/** Narrows what is installed, but not what the host lacks. Undefined if those versions cannot be had. */
export async function withChosenVersions(
  asked: Asked,
  whole: KnownPackages,
  chosen: ChosenVersions,
  rules: UpdateRules,
): Promise<KnownPackages | undefined> {
  const host = narrowUpdates(whole.host, chosen);
  if (host === undefined) return undefined;
  const narrowed = replan(whole, host, rules);
  const checked = await withoutKernelPullers(asked, narrowed, rules, listPending(whole.host));
  // A date costs no update that is needed.
  const isComplete = narrowed.plan.required.every(
    (update) => update.isNew || checked.plan.selected.includes(update),
  );
  return isComplete ? checked : undefined;
}

/** Leaves out the updates that would bring a kernel which the plan leaves out. */
export async function withoutKernelPullers(
  asked: Asked,
  checked: KnownPackages,
  rules: UpdateRules,
  offered?: readonly PendingUpdate[],
): Promise<KnownPackages> {
  const host = await markKernelPullers(asked.host, checked.host, { ...checked.plan, offered }, asked.signal);
  return host === checked.host ? checked : replan(checked, host, rules);
}

function replan(
  { plan: { status, verdicts } }: KnownPackages,
  host: JudgedHost,
  rules: UpdateRules,
): KnownPackages {
  return { kind: 'known', host, plan: { ...planUpdates(host, rules), status, verdicts } };
}

/** Returns false before the first fleet check, because until then any member of a cluster may be a hypervisor. */
async function isKnownController(ctx: Clients, { table }: CheckScope, name: string): Promise<boolean> {
  const options = ctx.optionsOf?.(ROLL_SERVICES_JOB);
  // A controller is a member of a cluster of roll-services that is not a hypervisor. The first test spares a read.
  if (!controllersOf(options, []).includes(name)) return false;
  const hypervisors = [...(await table(LAST_SEEN).all(() => null)).keys()];
  return hypervisors.length > 0 && controllersOf(options, hypervisors).includes(name);
}
