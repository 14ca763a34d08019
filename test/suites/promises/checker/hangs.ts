/** The guests that a bad update has hung, and when their signs of life must have shown that. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { LATE_HANG_MS } from '../events/packages.ts';
import type { Site } from '../site/site.ts';
import { logged } from './check.ts';
import type { Harm } from './harm.ts';
import { runsBadVersion, updateAt } from './updates.ts';

export const HANGING_UPDATES = ['update hangs guests', 'update hangs guests later'] as const;

const HEARTBEAT_MS = 2 * MINUTE_MS;
/** The daemon reads the guests of a trial every hour, but on a calm day its turns here are two hours apart. */
const NEXT_READING_MS = 2 * HOUR_MS + 10 * MINUTE_MS;

/** A guest that has worked after its move is only a doubt, until a second one is silent. */
export function hangsAfterMoves(site: Site): Harm[] {
  const late = listHangs(site, 'update hangs guests later', LATE_HANG_MS + NEXT_READING_MS);
  return [
    ...listHangs(site, 'update hangs guests', HEARTBEAT_MS),
    ...late.filter((hang, i) =>
      late.slice(0, i).some(({ update, at }) => update === hang.update && hang.at - at < DAY_MS),
    ),
  ];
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
    const update = updateAt(site, hypervisor, since);
    return [{ at, since, hypervisor, update, servers: [server], kind: 'guest hung' }];
  });
}
