/** Finds the restarts of servers that have been announced for a hypervisor, and are still to come. */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { Verdict } from '../../names/verdict.ts';
import { isLaterTurn } from '../../obstacles/ends-by-itself.ts';
import type { PlannedRestarts } from '../../obstacles/servers/describe-restarts.ts';
import { findOpenNeed } from '../../tables/current-need.ts';
import { listReasons, withDeliveredNotices } from './current-reasons.ts';
import type { StoredFacts } from './stored-facts.ts';

/** Once their time has come, restarts are no obstacle any more, so only the notices show them. */
export function findComingRestarts(
  name: string,
  facts: StoredFacts,
  now: EpochMs,
): PlannedRestarts | undefined {
  if (findOpenNeed(facts)?.need !== 'yes') return undefined;
  const reasons = listReasons(facts);
  const planned = reasons.find((reason) => reason.code === 'restart-planned');
  if (planned !== undefined) return planned.facts;
  if (!reasons.every(isLaterTurn)) return undefined;
  const noticed = findNoticedRestarts(name, facts, now);
  return noticed && withDeliveredNotices(noticed, facts);
}

/** The restarts whose notices were sent since the last reboot, and are still valid. */
function findNoticedRestarts(
  name: string,
  { reboot, restartNotices }: StoredFacts,
  now: EpochMs,
): PlannedRestarts | undefined {
  const rebootedAt = reboot?.verdict === Verdict.rebooted ? reboot.at : 0;
  const servers = (restartNotices?.get(name) ?? []).flatMap((notice) => {
    const { entry, restart, at } = notice;
    const isComing = restart !== undefined && at > rebootedAt && now < restart.until;
    if (!isComing || entry?.kind !== 'restart' || entry.cause === 'spare') return [];
    return [{ id: entry.server.id, name: entry.server.name, from: toIso(entry.from) }];
  });
  const from = servers
    .map((server) => server.from)
    .toSorted()
    .at(-1);
  return from === undefined ? undefined : { from, servers };
}
