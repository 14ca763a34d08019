/** Inspection of the packages of clustered machines: their snapshots, and whether they have installed what they were offered. */

import { isPermanent } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { whyOf } from '../../hypervisors/machine/probes/steps/ask-host.ts';
import {
  type HostSnapshot,
  parseSnapshot,
  whyNotOn,
} from '../../hypervisors/updates/snapshots/package-snapshot.ts';
import { packageLockCommand } from '../package-lock.ts';
import type { LockedSnapshots } from '../package-snapshots.ts';
import type { RollSettings } from '../roll-options.ts';
import { listClusterMembers } from '../rolling.ts';
import { isUpdated, mapByName } from './inspect-clusters.ts';

type Ctx = Context<RollSettings>;

const PROBE_MS = 60_000;

/** Empty without `snapshotProbe`. */
export function inspectSnapshots(ctx: Ctx, scope: StepScope): Promise<LockedSnapshots> {
  const { clusters, snapshotProbe } = ctx.options;
  return mapByName(snapshotProbe === undefined ? [] : listClusterMembers(clusters), (name) =>
    askSnapshot(ctx, name, scope),
  );
}

/**
 * Undefined once the machine is on `snapshot`, if one is given, and has finished installing its packages. With the option
 * `update` they are not waited for, because the job installs them.
 */
export async function whyNoPackages(
  ctx: Ctx,
  { name, snapshot }: { readonly name: string; readonly snapshot: string | undefined },
  scope: StepScope,
): Promise<string | undefined> {
  const { update, snapshotProbe } = ctx.options;
  // Check the snapshot first, because a machine on the old snapshot has no pending update either.
  if (snapshot !== undefined && snapshotProbe !== undefined) {
    const why = whyNotOn(await askSnapshot(ctx, name, scope), snapshot);
    if (why !== undefined) return why;
  }
  try {
    if (update === undefined && !(await isUpdated(ctx, name, scope.signal)))
      return 'updateProbe reports a pending update';
    return (await isInstalling(ctx, name, scope)) ? 'its package manager is running' : undefined;
  } catch (error) {
    scope.signal.throwIfAborted();
    if (isPermanent(error)) throw error;
    return joinClauses('it is not responding', whyOf(error));
  }
}

export async function isInstalling(ctx: Ctx, name: string, { signal }: StepScope): Promise<boolean> {
  const { stdout } = await ctx.host(name).run(packageLockCommand(), { timeoutMs: PROBE_MS, signal });
  return stdout !== '';
}

/** Whether the machine responds and its package manager is not running. */
export async function isIdle(ctx: Ctx, name: string, scope: StepScope): Promise<boolean> {
  try {
    return !(await isInstalling(ctx, name, scope));
  } catch {
    scope.signal.throwIfAborted();
    return false;
  }
}

async function askSnapshot(ctx: Ctx, name: string, { signal }: StepScope): Promise<HostSnapshot> {
  const argv = ['sh', '-c', ctx.options.snapshotProbe ?? ''];
  try {
    return parseSnapshot(await ctx.host(name).run(argv, { timeoutMs: PROBE_MS, signal }));
  } catch (error) {
    signal.throwIfAborted();
    return { unknown: whyOf(error) };
  }
}
