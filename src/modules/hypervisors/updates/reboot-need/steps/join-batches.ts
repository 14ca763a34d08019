/** Puts a host into the batch of each sort of change that its reboot brings. For use inside a step. */

import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { type BatchSort, nameBatch, sortOfStandIn } from '../../../names/stand-ins.ts';
import { overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { BATCHES } from '../../../tables/batches.ts';
import { nightOf } from '../../../tables/nights.ts';
import { type KnownNeed, SITE_UPDATE_SIGN } from '../../../tables/reboot-need.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';

type Scope = Pick<CheckScope, 'table' | 'now'>;

interface CheckedHost {
  readonly name: string;
  readonly need: Pick<KnownNeed, 'bootId' | 'signs'>;
  readonly settings: object;
}

/** A night is counted until noon, but a change of the morning must not pass for the one that was tried in that night. */
const MORNING_MS = 6 * HOUR_MS;

/** Returns the names of the batches. The host leaves those of other sorts. */
export async function joinBatches(
  ctx: Clients,
  scope: Scope,
  host: CheckedHost,
  sorts: readonly BatchSort[],
): Promise<string[]> {
  const { name, need, settings } = host;
  const rows = scope.table(BATCHES);
  const stored = await rows.get(name);
  const earlier = stored?.bootId === need.bootId ? stored.batches : [];
  const joined: string[] = [];
  for (const sort of sorts)
    joined.push(
      earlier.find((batch) => sortOfStandIn(batch) === sort) ??
        (sort === 'changes' ? await rejoinBatch(scope, host) : undefined) ??
        nameBatch(sort, nightOf(scope.now().getTime() + MORNING_MS, ctx.zone)),
    );
  // A run with other options than the site's may overlook a reason.
  const isKept = earlier.length > 0 && overridesSiteOptions(ctx, settings, 'need');
  const batches = [...new Set([...joined, ...(isKept ? earlier : [])])];
  if (batches.length > 0) rows.set(name, { bootId: need.bootId, batches });
  else if (stored !== undefined) rows.delete(name);
  return joined;
}

/**
 * If `updateProbe` finds more on a host that has had a batch, the hosts that still wait will get more too. The host then
 * waits with them and no longer speaks for the batch, so that the trial begins again.
 */
async function rejoinBatch({ table }: Scope, { name, need }: CheckedHost): Promise<string | undefined> {
  if (!need.signs?.includes(SITE_UPDATE_SIGN)) return undefined;
  const { boot } = (await table(WATCHED_MACHINES).get(name)) ?? {};
  const had = boot?.brings?.added.find((version) => sortOfStandIn(version) === 'changes');
  if (had === undefined) return undefined;
  const waiting = await table(BATCHES).all();
  if (!waiting.entries().some(([other, { batches }]) => other !== name && batches.includes(had)))
    return undefined;
  await table(WATCHED_MACHINES).update(name, (row) =>
    row?.boot?.since === boot?.since && row?.boot ? { ...row, boot: { ...row.boot, isDueAgain: true } } : row,
  );
  return had;
}
