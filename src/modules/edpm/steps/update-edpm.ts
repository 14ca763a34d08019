/**
 * The steps of an EDPM update. They create the deployments that openstack-operator is waiting for, and monitor each
 * deployment until Ansible has finished on every node. Until then, no other run may change the nodes, even if this run
 * fails or is cancelled.
 *
 * The run repeatedly reads the cluster and asks `next` for one action, such as a deployment. Each action is a stage.
 */

import { PermanentError } from '../../../common/errors.ts';
import { formatInstant, formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import { whyNotNow } from '../../../common/time/window.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { waitForWindow } from '../../../core/steps/maintenance-window.ts';
import { hasDeploymentEnded, selectJobs } from '../deployments.ts';
import { type EdpmState, edpmStateOf, KINDS, oc } from '../edpm.ts';
import { isForbidden, type Kubernetes } from '../kubernetes.ts';
import {
  type DeploymentEnd,
  type EdpmAction,
  endOf,
  formatNextAction,
  formatWait,
  LABELS,
  lastProgress,
  NoAction,
} from '../update.ts';
import type { EdpmSettings } from './edpm-options.ts';

type Ctx = Context<EdpmSettings>;
type Deploy = Extract<EdpmAction, { act: 'deploy' }>;

/** Decides what to do in a given state of the cluster. */
export type Next = (edpm: EdpmState) => EdpmAction;

const FLEET = 'fleet';
/** Shown if Jobs are needed but cannot be listed. */
export const MISSING_PERMISSION =
  'the Kubernetes token is not allowed to list Jobs, so Nightshift cannot be sure when Ansible has finished. Give its role the permission to `list` `jobs` in the API group `batch`';

/**
 * Performs actions until `next` returns `nothing`, and returns its reason. All state comes from the cluster, so a new
 * run continues where a failed run stopped. Throws a permanent error if the update needs manual intervention.
 */
export async function updateEdpm(ctx: Ctx, version: string, next: Next): Promise<string> {
  const { stageMinutes } = ctx.options;
  for (let stage = 1; ; stage += 1) {
    const act = await awaitAction(ctx, { stage, version, next });
    switch (act.act) {
      case NoAction.finished:
        return act.why;
      case NoAction.needsOperator:
        throw new PermanentError(act.why);
      case 'set target':
        await waitForWindow(ctx, `window for stage ${stage}`, stageMinutes * 60_000);
        await setTarget(ctx, { stage, version, next });
        break;
      case 'deploy':
        await waitForWindow(ctx, `window for stage ${stage}`, stageMinutes * 60_000);
        await withFleetLease(ctx, () => deploy(ctx, { stage, version, act, next }));
        break;
      case 'follow':
        await withFleetLease(ctx, () => follow(ctx, { stage, deployment: act.deployment }));
        break;
      case 'wait':
        break;
    }
  }
}

interface Stage {
  readonly stage: number;
  readonly version: string;
  readonly next: Next;
}

/**
 * Waits until there is something to do. If the update needs manual intervention, the step itself fails, so that a
 * resumed run checks again.
 */
function awaitAction(ctx: Ctx, { stage, version, next }: Stage): Promise<EdpmAction> {
  const { stageWithinHours, blockedAfterMinutes, pollSeconds } = ctx.options;
  const subject = `update ${version}`;
  let waitsFor = 'the control plane to update itself';
  const label = `Wait until stage ${stage} can start`;
  const wait = {
    why: () => waitsFor,
    withinMs: stageWithinHours * HOUR_MS,
    everyMs: pollSeconds * 1000,
    label,
  };
  const stop = (why: string): never => {
    ctx.note({ subject, verdict: 'stopped', why: 'the update cannot continue without manual intervention' });
    throw new PermanentError(why);
  };
  return ctx.waitUntil<EdpmAction>(`stage ${stage}`, wait, async (scope) => {
    const edpm = await readEdpmState(ctx, scope);
    const act = next(edpm);
    if (act.act === NoAction.needsOperator) stop(act.why);
    if (act.act !== 'wait') {
      ctx.note({ subject, verdict: 'next', why: formatNextAction(act) });
      return act;
    }
    const idleMs = scope.now().getTime() - lastProgress(edpm, scope.since);
    if (act.blocker !== undefined && idleMs >= blockedAfterMinutes * 60_000)
      stop(joinClauses(`the update to ${version} is blocked`, act.blocker));
    waitsFor = joinClauses(formatWait(act), ...permissionWarnings(edpm));
    ctx.note({
      subject,
      verdict: 'waits',
      why: `the run needs ${waitsFor}`,
      since: scope.since.toISOString(),
    });
    return undefined;
  });
}

/**
 * Reads the current state, including the Jobs of the deployments in `followed`, even if those deployments were deleted.
 * Throws a permanent error if the namespace has no cloud.
 */
export async function readEdpmState(
  ctx: Context<Pick<EdpmSettings, 'stageWithinHours'>>,
  { now }: Pick<StepScope, 'now'>,
  followed: readonly string[] = [],
): Promise<EdpmState> {
  const kubernetes = clusterOf(ctx);
  const [versions, nodeSets, services, deployments] = await Promise.all([
    kubernetes.list(KINDS.versions),
    kubernetes.list(KINDS.nodeSets),
    kubernetes.list(KINDS.services),
    kubernetes.list(KINDS.deployments),
  ]);
  // Jobs must be listed after the deployments. A failed deployment gets no new Jobs, so no Job can be missed.
  const jobs = await kubernetes
    .list(KINDS.jobs, selectJobs(deployments, followed))
    .catch((error: unknown) => {
      if (isForbidden(error)) return undefined;
      throw error;
    });
  const staleBefore = new Date(now().getTime() - ctx.options.stageWithinHours * HOUR_MS);
  const edpm = edpmStateOf({ versions, nodeSets, services, deployments, jobs }, staleBefore);
  if (edpm === undefined)
    throw new PermanentError(
      'no OpenStackVersion resource was found. Check `kubernetes.namespace` in the configuration',
    );
  return edpm;
}

/** Does nothing if the next action has changed while the run was waiting for the maintenance window. */
async function setTarget(ctx: Ctx, { stage, version, next }: Stage): Promise<void> {
  const key = `set target ${version}${stage === 1 ? '' : ` in stage ${stage}`}`;
  const label = `Set the target version to ${version}`;
  await ctx.step(key, { effect: 'idempotent', disruptive: true, label }, async (scope) => {
    const edpm = await readEdpmState(ctx, scope);
    const due = next(edpm);
    const whyNot =
      due.act === 'set target'
        ? whyClosed(ctx, scope)
        : `the next step has changed to: ${formatNextAction(due)}`;
    if (whyNot !== undefined) return scope.skipped(whyNot);
    await clusterOf(ctx).patch(KINDS.versions, edpm.version.name, { spec: { targetVersion: version } });
  });
}

/** The window may have closed during a freeze or the wait for a lease. */
function whyClosed({ window, options }: Ctx, { now }: StepScope): string | undefined {
  if (window === undefined || options.outsideWindow) return undefined;
  return whyNotNow(window, now(), options.stageMinutes * 60_000);
}

/** Holds the lease `fleet` during `work`, so that no other run migrates servers or reboots hypervisors. */
async function withFleetLease<T>(ctx: Ctx, work: () => Promise<T>): Promise<T> {
  await ctx.lease(FLEET, 'updating the data plane nodes');
  const done = await work();
  await ctx.release(FLEET);
  return done;
}

interface Deploying extends Stage {
  readonly act: Deploy;
}

/** Creates the deployment and waits for it to finish, unless the next action has changed in the meantime. */
async function deploy(ctx: Ctx, deploying: Deploying): Promise<void> {
  const { stage, version, act } = deploying;
  const deployment = nameOf(version, act);
  let exists: boolean;
  try {
    exists = await ensureDeployment(ctx, deployment, deploying);
  } catch (error) {
    // The request may have succeeded although its response was lost.
    await awaitEnd(ctx, { stage, deployment });
    throw error;
  }
  if (exists) await follow(ctx, { stage, deployment });
}

/** Idempotent, because the name is derived from the purpose. False if the deployment is no longer due. */
async function ensureDeployment(
  ctx: Ctx,
  name: string,
  { stage, version, act: { phase }, next }: Deploying,
): Promise<boolean> {
  // The journal stores no value if the deployment exists.
  const outcome = await ctx.step<'not due' | undefined>(
    `deploy ${phase} in stage ${stage}`,
    { effect: 'idempotent', disruptive: true, label: `Deploy ${phase} to the nodes` },
    async (scope) => {
      // The run may have waited for days for the window and the lease, and others deploy to the nodes as well.
      const edpm = await readEdpmState(ctx, scope);
      const due = next(edpm);
      if (edpm.deployments.some((one) => one.name === name)) {
        scope.skipped(`${name} already exists`);
        return undefined;
      }
      const closed = whyClosed(ctx, scope);
      const isStillDue = due.act === 'deploy' && nameOf(version, due) === name;
      if (closed !== undefined || !isStillDue) {
        scope.skipped(closed ?? `the next step has changed to: ${formatNextAction(due)}`);
        return 'not due';
      }
      const { nodeSets, services, extraVars = {} } = due;
      const isNew = await clusterOf(ctx).create(KINDS.deployments, {
        metadata: { name, labels: { [LABELS.phase]: phase, [LABELS.version]: version } },
        spec: {
          nodeSets,
          servicesOverride: services,
          ...(Object.keys(extraVars).length > 0 && { ansibleExtraVars: extraVars }),
        },
      });
      if (!isNew) scope.skipped(`${name} already exists`);
      return undefined;
    },
  );
  return outcome !== 'not due';
}

interface Followed {
  readonly stage: number;
  readonly deployment: string;
}

async function follow(ctx: Ctx, followed: Followed): Promise<void> {
  const { deployment } = followed;
  const { state, why, hosts, logs } = await awaitEnd(ctx, followed);
  if (state === 'done') return;
  if (state === 'absent')
    throw new PermanentError(`the deployment ${deployment} was deleted while Nightshift was waiting for it`);
  const look = `To see the Ansible output, run ${logs}`;
  if (state === 'late')
    throw new PermanentError(
      `${deployment} has not finished after ${ctx.options.stageWithinHours} h, and openstack-operator is still retrying it: ${why}. ${look}`,
    );
  const where = hosts.length === 0 ? '' : ` on ${formatList(hosts)}`;
  throw new PermanentError(`${deployment} failed${where}: ${why}. ${look}. To try again, start a new run`);
}

function logsOf(deployment: string): string {
  return `logs -l openstackdataplanedeployment=${deployment} --tail=50`;
}

type Ended = DeploymentEnd & { readonly at: string; readonly cancelled?: string; readonly logs: string };

/**
 * Waits until Ansible has finished the deployment on every node. There is no time limit, because neither a cancellation
 * nor a failure stops Ansible.
 */
async function awaitEnd(ctx: Ctx, { stage, deployment }: Followed): Promise<Ended> {
  const { stageWithinHours, pollSeconds } = ctx.options;
  const subject = `deployment ${deployment}`;
  let waitsFor = `${deployment} to be deployed`;
  const wait = {
    why: () => waitsFor,
    withinMs: Number.POSITIVE_INFINITY,
    everyMs: pollSeconds * 1000,
    throughCancel: true,
    label: `Wait for the deployment of stage ${stage} to finish`,
  } as const;
  const end = await ctx.waitUntil<Ended>(`end of stage ${stage}`, wait, async (scope) => {
    const { since, now, cancelled } = scope;
    const edpm = await readEdpmState(ctx, scope, [deployment]);
    const isLate = now().getTime() - since.getTime() >= stageWithinHours * HOUR_MS;
    const progress = endOf(edpm, deployment, isLate);
    if (!('waitsFor' in progress))
      return {
        ...progress,
        at: now().toISOString(),
        logs: oc(edpm, logsOf(deployment)),
        ...(cancelled !== undefined && { cancelled }),
      };
    waitsFor = joinClauses(
      progress.waitsFor,
      cancelled === undefined ? undefined : 'The run was cancelled, but the deployment is still running',
      ...permissionWarnings(edpm),
    );
    ctx.note({ subject, verdict: 'runs', why: `waiting for ${waitsFor}`, since: since.toISOString() });
    return undefined;
  });
  const { state, why, hosts, at, cancelled } = end;
  const where = hosts.length === 0 ? '' : ` on ${formatList(hosts)}`;
  const description = {
    done: why || 'all its nodes are healthy',
    failed: `${why}${where}`,
    late: `${why}${where}`,
    absent: 'the deployment does not exist',
  }[state];
  const over = `, and ended on ${formatInstant(new Date(at), ctx.zone ?? 'UTC')}`;
  const continuation =
    cancelled === undefined
      ? ''
      : `; the deployment continued after the run was cancelled by ${cancelled}${over}`;
  ctx.note({
    subject,
    verdict: state,
    why: description + continuation,
    since: at,
  });
  return end;
}

/** Warns that the wait may be unnecessary if a deployment has failed and its Jobs cannot be listed. */
function permissionWarnings({ activeNodeSets, deployments }: EdpmState): readonly string[] {
  const mayStillRun = deployments.some((one) => one.state === 'failed' && !hasDeploymentEnded(one));
  return activeNodeSets === undefined && mayStillRun ? [MISSING_PERMISSION] : [];
}

/** A valid Kubernetes name: `nightshift-ovn-18-0-4-a1`. */
function nameOf(version: string, { phase, attempt }: Deploy): string {
  const description = version.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-');
  return `nightshift-${phase}-${description}`.slice(0, 50).replace(/-+$/, '') + `-a${attempt}`;
}

function clusterOf({ kubernetes }: Context<unknown>): Kubernetes {
  if (kubernetes === undefined)
    throw new PermanentError(
      'this job needs access to the control plane. Add the `kubernetes` section to the configuration, as shown in config/nightshift.example.yaml',
    );
  return kubernetes;
}
