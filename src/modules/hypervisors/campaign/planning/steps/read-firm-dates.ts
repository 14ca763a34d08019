/** Reads the dates that owners have for hypervisors, and which versions may go there in those nights. For use inside a step. */

import { memoize } from '../../../../../common/memoize.ts';
import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../../openstack/fleet/host-kinds.ts';
import { isStandIn } from '../../../names/stand-ins.ts';
import { listNewVersions } from '../../../names/update.ts';
import { Verdict } from '../../../names/verdict.ts';
import { readRestartNotice } from '../../../notices/restart-dates/steps/read-restarts.ts';
import { roomRules } from '../../../options/capacity-options.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import {
  type DatedGroup,
  findPassedRings,
  judgeForDate,
  type SiteRings,
} from '../../../planner/rings/rings-for-date.ts';
import { readExclusions } from '../../../planner/steps/read-exclusions.ts';
import { nightOf } from '../../../tables/nights.ts';
import { OWNER_NOTICES } from '../../../tables/owner-notices.ts';
import { PASSED_VERSIONS, type PassedVersion } from '../../../tables/passed-versions.ts';
import { withRememberedKinds } from '../../../tables/steps/read-kinds.ts';
import { LOST_SERVERS, listLostAfterWork } from '../../../tables/watched-servers.ts';
import type { FirmDate } from '../../../updates/firm-dates/choose-versions.ts';

/** No date is that far away from the trial of its kernel. */
const REMEMBERED_MS = 90 * DAY_MS;

interface AnnouncedPeriod {
  /** Not in the past. */
  readonly at: EpochMs;
  readonly until: EpochMs;
}

/** By hypervisor. All its servers stop together, so the latest start counts, and the earliest end. */
export async function readAnnouncedPeriods(
  scope: StepScope,
  { servers }: Pick<Fleet, 'servers'>,
): Promise<Map<string, AnnouncedPeriod>> {
  const now = scope.now().getTime();
  const notified = await scope.table(OWNER_NOTICES).all(({ restart }) => restart?.until ?? 0);
  const periods = new Map<string, AnnouncedPeriod>();
  for (const server of servers.filter(({ id }) => now < (notified.get(id) ?? 0))) {
    const { restart, email } = (await readRestartNotice(scope, server)) ?? {};
    if (restart === undefined || email === null) continue;
    const { at = now, until = Infinity } = periods.get(server.hypervisor) ?? {};
    periods.set(server.hypervisor, { at: Math.max(at, restart.from), until: Math.min(until, restart.until) });
  }
  return periods;
}

/** By hypervisor. It also stores which rings the versions in use have passed, before their hosts move on. */
export async function readFirmDates(
  ctx: Context<unknown>,
  scope: StepScope,
  seen: Fleet,
): Promise<Map<string, FirmDate>> {
  const periods = await readAnnouncedPeriods(scope, seen);
  if (periods.size === 0) return new Map();
  const settings = readSiteRules(ctx);
  const site: SiteRings = {
    settings,
    fleet: await withRememberedKinds(scope, seen),
    exclusions: await readExclusions(ctx, scope),
    lost: listLostAfterWork(await scope.table(LOST_SERVERS).all()),
    reach: roomRules(settings).reach,
    window: ctx.window,
  };
  const dated = site.fleet.hypervisors.flatMap((host) => {
    const period = periods.get(host.name);
    return period === undefined ? [] : { ...period, name: host.name, kind: kindOf(host) };
  });
  const groups = Map.groupBy(dated, ({ kind, at }) => `${nightOf(at, site.exclusions.zone)} ${kind}`)
    .values()
    .map((hosts) => ({
      kind: hosts[0]!.kind,
      names: hosts.map(({ name }) => name),
      at: Math.min(...hosts.map(({ at }) => at)),
    }))
    .toArray();
  const passed = await rememberPasses(scope, site, groups);

  const dates = groups.flatMap((group) => {
    const judge = memoize((version: string) => {
      const kinds = passed.get(version)?.kinds;
      const remembered = kinds && (kinds.includes(group.kind) ? 'all' : 'first');
      return judgeForDate(site, group, { version, remembered });
    });
    const firstOfKind = Math.min(...groups.filter(({ kind }) => kind === group.kind).map(({ at }) => at));
    return group.names.map((name): [string, FirmDate] => {
      const { at, until } = periods.get(name)!;
      return [name, { at, firstOfKind, isLastNight: until - at <= DAY_MS, judge }];
    });
  });
  return new Map(dates);
}

async function rememberPasses(
  { table }: StepScope,
  site: SiteRings,
  groups: readonly DatedGroup[],
): Promise<Map<string, PassedVersion>> {
  const { now, records } = site.exclusions;
  const rows = table(PASSED_VERSIONS);
  const passed = new Map(await rows.all());
  for (const [version, { at }] of passed)
    if (now - at > REMEMBERED_MS) {
      rows.delete(version);
      passed.delete(version);
    }
  const versions = Object.values(records)
    .filter(({ verdict, at }) => verdict === Verdict.rebooted && now - at < REMEMBERED_MS)
    .flatMap(listNewVersions)
    .filter((version) => !isStandIn(version));
  for (const version of new Set(versions))
    for (const group of groups) {
      const kinds = passed.get(version)?.kinds;
      const rings = kinds?.includes(group.kind) ? undefined : findPassedRings(site, group, version);
      if (rings === undefined || (rings === 'first' && kinds !== undefined)) continue;
      const row = { at: now, kinds: [...(kinds ?? []), ...(rings === 'all' ? [group.kind] : [])] };
      rows.set(version, row);
      passed.set(version, row);
    }
  return passed;
}
