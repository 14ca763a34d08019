/** The guests that a bad update has hung, and when their signs of life must have shown that. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { HANG_AFTER_TRIAL_MS, LATE_HANG_MS } from '../events/packages.ts';
import { fleetOf } from '../site/layout.ts';
import type { Site } from '../site/site.ts';
import { logged } from './check.ts';
import type { Harm } from './harm.ts';
import { blamedUpdateAt, runsBadVersion } from './updates.ts';

const LATE_HANGS = {
  'update hangs guests later': LATE_HANG_MS,
  'update hangs guests after its trial': HANG_AFTER_TRIAL_MS,
} as const;

export const HANGING_UPDATES = [
  'update hangs guests',
  ...(Object.keys(LATE_HANGS) as (keyof typeof LATE_HANGS)[]),
] as const;
/** Somebody must have heard of silent guests by then. */
export const SILENT_FOR_MS = 3 * HOUR_MS;

const HEARTBEAT_MS = 2 * MINUTE_MS;
/** The daemon reads the watched guests every hour, but on a calm day its turns here are two hours apart. */
const NEXT_READING_MS = 2 * HOUR_MS + 10 * MINUTE_MS;

/** A guest that has worked after its move is only a doubt, until a second one is silent. */
export function hangsAfterMoves(site: Site): Harm[] {
  const late = listLateHangs(site, NEXT_READING_MS);
  return [
    ...listHangs(site, 'update hangs guests', HEARTBEAT_MS),
    ...late.filter((hang, i) =>
      late.slice(0, i).some(({ update, at }) => update === hang.update && hang.at - at < DAY_MS),
    ),
  ];
}

/**
 * For each update and kind of host, the first guest with a heartbeat that has been silent for three hours, together with
 * the other guests of that kind which it has hung. Here, the hosts differ only in their GPUs.
 */
export function listLongSilences(site: Site): Harm[] {
  const hasHeartbeat = ({ servers }: Harm): boolean => !site.world.server(servers[0]!)?.lacksBalloon;
  const kindOf = ({ hypervisor }: Harm) =>
    fleetOf(site.layout)
      .hypervisors.find(({ name }) => name === hypervisor)
      ?.aggregates?.includes('gpu') === true;
  const hangs = listLateHangs(site, SILENT_FOR_MS).filter(hasHeartbeat);
  return [...Map.groupBy(hangs, (hang) => `${hang.update} ${kindOf(hang)}`).values()].map((alike) => ({
    ...alike[0]!,
    servers: alike.flatMap(({ servers }) => servers),
  }));
}

function listLateHangs(site: Site, silentForMs: number): Harm[] {
  return Object.entries(LATE_HANGS).flatMap(([event, afterMs]) =>
    listHangs(site, event, afterMs + silentForMs),
  );
}

/** Leaves out a guest to which anything else has happened first. */
function listHangs(site: Site, event: string, shownAfterMs: number): Harm[] {
  const changes = logged(
    site,
    'moved',
    'server went',
    'guest stopped',
    'guest started',
    'guest died',
    'guest powered off',
  );
  return logged(site, 'moved').flatMap(({ at: since, server, to: hypervisor }): Harm[] => {
    const at = since + shownAfterMs;
    if (at > site.world.now || !runsBadVersion(site, [event], hypervisor, since)) return [];
    const request = site.nova.actions.findLast((one) => one.server === server && one.at <= since);
    const isUndisturbed =
      !changes.some((one) => one.server === server && since < one.at && one.at <= at) &&
      !site.history.all.some(({ subject, from }) => subject === server && from <= at);
    if (request?.action !== 'os-migrateLive' || !isUndisturbed) return [];
    const update = blamedUpdateAt(site, [event], hypervisor, since);
    return [{ at, since, hypervisor, update, servers: [server], kind: 'guest hung' }];
  });
}
