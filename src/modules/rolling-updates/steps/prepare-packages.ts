/** Refreshes the package lists of all members and downloads their updates, so that a run knows what each can get. */

import { joinClauses } from '../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { hasOwnUpdateCommands } from '../../hypervisors/options/own-update-commands.ts';
import { findLeftOut } from '../../hypervisors/updates/install/left-out.ts';
import { fetchUpdates } from '../../hypervisors/updates/install/steps/fetch-updates.ts';
import { PACKAGE_PROBE_MS } from '../../hypervisors/updates/package-managers/steps/ask-packages.ts';
import { selectRequired } from '../../hypervisors/updates/patched/update-rules.ts';
import type { RollSettings } from '../roll-options.ts';
import { listClusterMembers } from '../rolling.ts';
import { mapByName } from './inspect-clusters.ts';
import { askUpdates, type PreparedMachine, requireKnown, type WithPrepared } from './install-packages.ts';
import { readClaims } from './plan-services.ts';

type Ctx = Context<RollSettings>;

/** Throws a permanent error before anything is installed if a machine cannot list its updates. */
export async function preparePackages(ctx: Ctx): Promise<WithPrepared> {
  if (ctx.options.install === undefined) return {};
  const listed = await refreshPackageLists(ctx);
  const names = Object.keys(listed).filter((name) => listed[name]?.hasUpdates);
  if (names.length === 0 || hasOwnUpdateCommands(ctx.options)) return { prepared: listed };

  const timeoutMs = ctx.options.updateWithinMinutes * MINUTE_MS;
  const downloaded = await ctx.step(
    'download the updates',
    { effect: 'idempotent', disruptive: true, timeoutMs: timeoutMs + 2 * PACKAGE_PROBE_MS },
    async (scope) => {
      const whyClaimed = await readClaims(ctx, scope);
      const unclaimed = names.filter((name) => whyClaimed(name) === undefined);
      return mapByName(unclaimed, async (name) => ({
        ...listed[name],
        ...(await download(ctx, scope, name, timeoutMs)),
      }));
    },
  );
  return { prepared: { ...listed, ...downloaded } };
}

function refreshPackageLists(ctx: Ctx) {
  const options = { effect: 'idempotent', timeoutMs: 2 * PACKAGE_PROBE_MS } as const;
  return ctx.step('refresh the package lists', options, ({ signal }) =>
    mapByName(listClusterMembers(ctx.options.clusters), async (name) => {
      const { packages, updates } = requireKnown(name, await askUpdates(ctx, name, signal, true));
      return {
        hasUpdates: updates.length > 0,
        leftOut: findLeftOut(packages, { ...ctx.options, fixes: ctx.fixes }),
      };
    }),
  );
}

async function download(
  ctx: Ctx,
  scope: StepScope,
  name: string,
  timeoutMs: number,
): Promise<PreparedMachine> {
  const {
    packages,
    manager,
    updates: selected,
  } = requireKnown(name, await askUpdates(ctx, name, scope.signal));
  const required = selectRequired(packages, { ...ctx.options, fixes: ctx.fixes });
  const result = await fetchUpdates(ctx.host(name), { manager, selected, required, timeoutMs }, scope);
  return result.kind === 'fetched'
    ? { unfetched: result.unfetched }
    : { whyUnprepared: joinClauses('its updates could not be downloaded', result.why) };
}
