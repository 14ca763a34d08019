/** Execution of an update plan: automatic and manual parts, approvals and notices. */

import { plainName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { nameOf } from '../releases/format-release.ts';
import type { ReleaseRecord } from '../releases/release-record.ts';
import { lineOf } from '../releases/version-lines.ts';
import { type ComponentCheck, readCheck } from './component-check.ts';
import type { PlanStep, UpdatePlan } from './plan-format.ts';
import { whyNoUpdate } from './update-plan.ts';
import { isStepDone, type UpdateProgress } from './update-progress.ts';

export type UpdateSteps = {
  /** Automatic parts, in order; each starts when the one before is verified. */
  readonly parts: readonly PlanStep[];
  /** Manual parts: nodes that cannot be provisioned automatically, and releases that have no bundle to run. */
  readonly byHand: readonly PlanStep[];
  /** Reasons why a person has to agree; empty if no approval is needed. */
  readonly agree: readonly string[];
  readonly notices: readonly UpdateNotice[];
};

/** One mail for all parts that concern its readers. */
export type UpdateNotice = {
  readonly who: string;
  readonly to: readonly string[];
  /** Notice period, such as `5wd`; absent if unknown. */
  readonly before?: string;
  /** Components by id, and why each concerns the readers. */
  readonly parts: readonly { readonly component: string; readonly why: string }[];
};

interface UpdateSite {
  /** Addresses of the operators. */
  readonly operators: readonly string[];
  /** A backup is made before a part that needs a maintenance window. */
  readonly backsUp: boolean;
  /** What earlier runs have done. It needs no new notice and no new approval. */
  readonly done?: UpdateProgress['done'];
  /** The site's command that provisions a node again, and the nodes that are hypervisors. */
  readonly provisioning?: { readonly run: readonly string[]; readonly nodes: readonly string[] } | undefined;
}

export function updateStepsOf(plan: UpdatePlan, site: UpdateSite): UpdateSteps {
  const isManual = ({ nodes }: PlanStep) => nodes !== undefined || lineOf(plan) !== undefined;
  const split = (step: PlanStep) =>
    splitByNodes(step, lineOf(plan) === undefined ? site.provisioning : undefined);
  const byHand = plan.steps.filter(isManual).flatMap((step) => split(step).byHand ?? []);
  const parts = plan.steps.flatMap((step) => {
    if (isManual(step)) return split(step).automatic ?? [];
    return step.commands.length > 0 ? [step] : [];
  });
  const settings = plan.steps.filter((step) => !isManual(step) && step.commands.length === 0);
  const open = parts.filter((part) => !isStepDone({ done: site.done ?? [] }, part));
  const notices = noticesOf(plan, open, site);
  const agree = [
    ...plan.approval,
    ...settings.map(
      ({ name }) =>
        `${name} must be updated manually: make the changes that this release requires, then answer yes`,
    ),
    ...open.flatMap(({ name, gates }) => gates.map((gate) => `${name} has a precondition: ${gate}`)),
    ...open
      .filter((part) => needsWindow(part) && !site.backsUp)
      .map(({ name }) => `the update of ${name} cannot be undone, and the \`backup\` option is not set`),
    ...notices
      .filter(({ to }) => to.length === 0)
      .map(({ who }) => `the inventory has no mail address for ${who}, so you must notify them yourself`),
  ];
  return {
    parts,
    byHand,
    agree: agree.map((reason) => plainName(reason, 300)),
    notices: notices.filter(({ to }) => to.length > 0),
  };
}

/** The compute nodes of a step are provisioned automatically if the site has a command for that. */
function splitByNodes(
  step: PlanStep,
  provisioning: UpdateSite['provisioning'],
): { automatic?: PlanStep; byHand?: PlanStep } {
  const { nodes } = step;
  const { compute = [], others = [] } = Object.groupBy(nodes?.names ?? [], (name) =>
    provisioning?.nodes.includes(name) ? 'compute' : 'others',
  );
  if (nodes === undefined || provisioning === undefined || compute.length === 0) return { byHand: step };
  // The drain and its checks take the place of the steps that the matrix lists for people.
  const automatic = {
    ...step,
    commands: [...commandsBeforeNodes(step), provisioning.run],
    before: [],
    gates: [],
    verify: [],
    after: [],
    nodes: { names: compute, atOnce: 1 },
  };
  return {
    automatic,
    ...(others.length > 0 && { byHand: { ...step, nodes: { names: others, atOnce: nodes.atOnce } } }),
  };
}

/** The commands that come before the first one for a single node, such as the download of the new node images. */
export function commandsBeforeNodes({ commands }: PlanStep): PlanStep['commands'] {
  const first = commands.findIndex((argv) => argv.some((word) => word.includes('{node')));
  return first === -1 ? commands : commands.slice(0, first);
}

/** Why the update to this release cannot start or continue; undefined if it can. `installed`: the version before it started. */
export function whyNotUpdate(
  release: ReleaseRecord,
  installed: string | undefined,
  { parts }: Pick<UpdateSteps, 'parts'>,
): string | undefined {
  const { state, bundle, version, why } = release;
  const no = (reason: string): string => joinClauses(`${nameOf(release)} cannot be installed`, reason);
  const nothing = whyNoUpdate(release, installed);
  if (nothing !== undefined) return no(nothing);
  if (parts.length === 0) return no('all steps of this update are manual');
  if (state === 'unverified')
    return no(
      joinClauses(
        'the bundle is not verified',
        why,
        `Get its checksum from another source, then run: nightshift release confirm ${version} --sha256 SUM --reason '…'`,
      ),
    );
  if (state === 'announced' && release.level === 'pre-release')
    return no(
      'the bundle has not been downloaded. To download pre-releases, set `announcements.preReleases: true`',
    );
  if (state !== 'verified') return no(joinClauses('the bundle is not available', why));
  if (bundle?.delivered === undefined)
    return no(
      'the bundle is not on the bastion. To have it copied there, set `announcements.bundles.deliver` and arm the job watch-announcements',
    );
}

/** Why a plan is outdated, because it may be days old; undefined if nothing has changed. */
export function whyOutdated(
  release: ReleaseRecord,
  installed: string | undefined,
  planned: {
    readonly installed?: string | undefined;
    readonly sha256: string;
    readonly correctedAt?: string | undefined;
  },
): string | undefined {
  const no = (why: string): string =>
    joinClauses(`the plan for ${nameOf(release)} is out of date`, why, 'Start a new run');
  if (installed !== planned.installed)
    return no(
      `the update was planned from ${planned.installed ?? 'an unknown version'}, but ${installed ?? 'an unknown version'} is now installed`,
    );
  if (release.bundle?.sha256 !== planned.sha256) return no('the bundle has changed');
  if (release.correction?.at !== planned.correctedAt) return no('an operator has corrected its components');
}

export function needsWindow({ downtime }: PlanStep): boolean {
  return downtime === 'maintenance-window';
}

export function checksOf({ verify }: PlanStep): readonly ComponentCheck[] {
  return verify.map(readCheck);
}

function noticesOf(
  { tell }: UpdatePlan,
  parts: readonly PlanStep[],
  { operators }: UpdateSite,
): readonly UpdateNotice[] {
  const ours = tell.filter(({ component }) => parts.some((part) => part.component === component));
  return [...Map.groupBy(ours, ({ who }) => who)].map(([who, notices]) => {
    const named = notices.flatMap(({ at }) => at).filter((at) => at.includes('@'));
    const before = notices[0]?.before;
    return {
      who,
      to: [...new Set(named.length === 0 && who === 'operators' ? operators : named)],
      ...(before !== undefined && { before }),
      parts: notices.map(({ component, why }) => ({ component, why })),
    };
  });
}
