/**
 * A site begins to use `patch-compliance` after its story: weeks of dry runs, and then days in which no notice can
 * leave. Nobody fixes the finding, so every owner is late in the end.
 */
import type { RandomState } from '../../../../src/common/random.ts';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { drawInt, pick } from '../../../../src/simulation/cloud/random.ts';
import { CAMPAIGN } from '../site/settings.ts';
import type { Site } from '../site/site.ts';
import { scanServers, setGracePeriod } from './late-servers.ts';

export const PERIOD_DAYS = 7;
export const FIRST_SCAN = 'weeks of dry runs';

/** Each returns what ends it. */
const OBSTACLES = {
  async 'relay missing before the first notices'({ settings, reload }) {
    const { mail } = settings;
    settings['mail'] = undefined;
    await reload();
    return () => {
      settings['mail'] = mail;
      return reload();
    };
  },
  async 'mailbox of the sender full before the first notices'({ relay }) {
    relay.faults.add('mailbox full');
    return () => relay.faults.delete('mailbox full');
  },
} satisfies Record<string, (site: Site) => Promise<() => unknown>>;

export interface FirstNotices {
  readonly dryRunWeeks: number;
  readonly obstacle: keyof typeof OBSTACLES;
  readonly obstacleDays: number;
}

export function drawFirstNotices(dice: RandomState): FirstNotices {
  const obstacle = pick(dice, Object.keys(OBSTACLES) as [FirstNotices['obstacle']]);
  return { dryRunWeeks: 1 + drawInt(dice, 3), obstacle, obstacleDays: 1 + drawInt(dice, 9) };
}

export async function playFirstNotices(
  site: Site,
  { dryRunWeeks, obstacle, obstacleDays }: FirstNotices,
  look: () => Promise<void>,
): Promise<void> {
  async function scanFor(days: number, { go = true, every = 1 } = {}): Promise<void> {
    for (let day = 0; day < days; day += every) {
      const next = site.world.now + every * DAY_MS;
      await scanServers(site, go);
      await look();
      await site.passUntil(next);
    }
  }

  Object.assign(site.settings, {
    patchWithin: undefined,
    jobs: { [CAMPAIGN]: { ...site.settings.jobs[CAMPAIGN], armed: false, schedule: undefined } },
  });
  await setGracePeriod(site, `${PERIOD_DAYS}d`);
  site.note(FIRST_SCAN);
  await scanFor(7 * dryRunWeeks, { go: false, every: 7 });
  site.note(obstacle);
  const end = await OBSTACLES[obstacle](site);
  await scanFor(obstacleDays);
  // The relay returns before the next run, so yesterday's notices are the first that it could take.
  await end();
  await site.passUntil(site.world.now + DAY_MS / 12);
  await scanFor(PERIOD_DAYS + 3);
}
