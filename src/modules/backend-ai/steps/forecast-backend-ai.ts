/** A check of every upgrade on the path of a Backend.AI cluster, before the first one begins. Changes nothing. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { StepScope } from '../../../core/context.ts';
import type { InstalledPart } from '../backend-ai.ts';
import { type MigrationPlan, planMigrations } from '../entries.ts';
import { pausesAmong, repairsBefore } from '../faulty-migrations.ts';
import {
  changedPython,
  type HopForecast,
  listNewRevisions,
  mayNeedWatcherToken,
  type PathForecast,
} from '../forecast.ts';
import { SET_WATCHER_TOKEN } from '../messages.ts';
import { describeReplacement, environmentsAt, replacesWsproxy, whyNoSuccessor } from '../replacements.ts';
import type { Hop } from '../upgrade-path.ts';
import { asManager, type Ctx, managerOf, onEach, partsAt, runShort } from './ask-backend-ai.ts';
import { findUnreachable } from './check-backend-ai-health.ts';
import { readPublishedReleases } from './inspect-backend-ai.ts';
import { forecastAppProxy } from './migrate-app-proxy.ts';
import { packageReader, readCurrentRevision } from './read-revisions.ts';

interface Path {
  readonly hops: readonly Hop[];
  readonly published: readonly string[];
  readonly parts: readonly InstalledPart[];
}

/** Permanent error if an upgrade cannot pass, even with an operator's help. */
export async function forecastUpgrades(
  ctx: Ctx,
  scope: StepScope,
  path: Path,
): Promise<{ readonly entries: MigrationPlan; readonly forecast: PathForecast }> {
  const { components, appProxyAlembic, shortest } = ctx.options;
  const noSuccessor = whyNoSuccessor(components, path.hops);
  if (noSuccessor !== undefined)
    throw new PermanentError(joinClauses('the upgrade was not started', noSuccessor));
  const unreachable = await findUnreachable(ctx, scope, partsAt(ctx, path.hops[0]!.from));

  const current = await readCurrentRevision(ctx, scope);
  const shippedBy = packageReader(ctx, scope, 'manager');
  const entries = await planMigrations(path.hops, {
    current,
    published: path.published,
    shippedBy,
    shortest,
  });
  if ('refused' in entries)
    throw new PermanentError(joinClauses('the upgrade was not started', entries.refused));
  await assertPublished(ctx, scope, { ...path, hops: entries.hops });
  const appProxy = await forecastAppProxy(ctx, scope, entries.hops);
  const needsToken = await findTokenUpgrade(ctx, scope, entries.hops);

  const hops: Record<string, HopForecast> = {};
  for (const [i, hop] of entries.hops.entries()) {
    const before = await shippedBy(hop.from);
    const after = await shippedBy(hop.to);
    const added = listNewRevisions(before, after, i === 0 ? current : undefined);
    hops[hop.to] = {
      // For the first upgrade, pip compares with the Python that is installed.
      python: i === 0 ? null : changedPython(before.python, after.python),
      revisions: {
        manager: added.length,
        appProxy: appProxy[i]!,
      },
      byHand: [
        ...(replacesWsproxy(components, hop) ? [describeReplacement(appProxyAlembic)] : []),
        ...(hop === needsToken ? [SET_WATCHER_TOKEN] : []),
        ...repairsBefore(hop, added),
      ],
      pauses: pausesAmong(added),
    };
  }
  return { entries, forecast: { hops, unreachable } };
}

/** Each package is looked up once: where it is installed, or else by the manager. */
async function assertPublished(ctx: Ctx, scope: StepScope, { hops, parts, published }: Path): Promise<void> {
  const packagesIn = ({ to }: Hop) =>
    environmentsAt(to, partsAt(ctx, to), parts).flatMap(({ packages }) => packages);
  const names = [...new Set(hops.flatMap(packagesIn))];
  const indexes = await onEach(names, async (name) => {
    const part = parts.find(({ packages }) => packages.includes(name)) ?? managerOf(ctx);
    const releases =
      name === 'backend.ai-manager' ? published : await readPublishedReleases(ctx, scope, part, name);
    return { name, host: part.host, releases };
  });
  for (const hop of hops) {
    const needed = packagesIn(hop);
    const lacking = indexes.find(({ name, releases }) => needed.includes(name) && !releases.includes(hop.to));
    if (lacking === undefined) continue;
    throw new PermanentError(
      `the upgrade was not started. The package index that ${lacking.host} uses does not have ${lacking.name} ${hop.to}. Add the package to the index, or uninstall it if you no longer need it. To upgrade as far as possible, use --option release=${hop.from}`,
    );
  }
}

/** The first upgrade after which the agent watchers may lack their token. The token itself never leaves the host. */
async function findTokenUpgrade(ctx: Ctx, scope: StepScope, hops: readonly Hop[]): Promise<Hop | undefined> {
  const hop = hops.find(({ to }) => mayNeedWatcherToken(to));
  if (hop === undefined || ctx.options.components['agent-watcher'] === undefined) return undefined;
  const get = asManager(ctx, 'backend.ai', ['mgr', 'etcd', 'get', 'config/watcher/token']);
  const argv = ['sh', '-c', 'token=$("$@") && [ -n "$token" ]', 'token', ...get];
  const { exit } = await runShort(ctx, { host: managerOf(ctx).host, argv, scope });
  return exit === 0 ? undefined : hop;
}
