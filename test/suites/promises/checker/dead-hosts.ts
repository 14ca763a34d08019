/** Promise 1, for hypervisors that die by themselves: people hear of it, and nobody is told that our work is the cause. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Site } from '../site/site.ts';
import { flatText, mentions } from '../wording.ts';
import { type Checks, isNew, logged, newsOf, operatorMails, stamp } from './check.ts';
import { CANNOT_TELL_OWNERS } from './excuses.ts';
import { outageInProgress } from './harm.ts';
import { canBeTold } from './no-owner-is-surprised.ts';

interface Death {
  readonly hypervisor: string;
  readonly at: number;
  readonly until: number;
  /** The servers that were running on it. */
  readonly guests: readonly string[];
}

/** After an outage, mail is tried again within a quarter of an hour. */
const OPERATORS_WITHIN_MS = 30 * MINUTE_MS;
/** Another host may have fallen silent at the same time. */
const OWNERS_WITHIN_MS = 4 * HOUR_MS;
/** A little more than the week of the manual. */
const TOUCHED_MS = 8 * DAY_MS;

export const DEAD_HOSTS_ARE_NOTICED: Checks = {
  *'operators hear at once of a hypervisor that has died in use'(look) {
    const { site } = look;
    for (const death of listDeaths(site)) {
      const { hypervisor, at } = death;
      const toldBy = site.history.afterQuiet(CANNOT_TELL_OWNERS, at, OPERATORS_WITHIN_MS);
      if (!isNew(look, toldBy) || !isDeadInUse(site, death, toldBy)) continue;
      // An earlier fault of the network may still keep it silent.
      const earlier = site.history.during(['management network away'], at - OPERATORS_WITHIN_MS, toldBy);
      const since = Math.min(at, ...earlier.map(({ from }) => from));
      yield {
        isKept: operatorMails(site, since, toldBy).some((mail) => mentions(flatText(mail), hypervisor)),
        fault: `${hypervisor} died on ${stamp(at)}, and no mail by ${stamp(toldBy)} has named it`,
      };
    }
  },

  *'owners hear of a hypervisor that stays dead'(look) {
    const { site } = look;
    for (const death of listDeaths(site).filter((one) => isUntouched(site, one))) {
      const toldBy = site.history.afterQuiet(CANNOT_TELL_OWNERS, death.at, OWNERS_WITHIN_MS);
      if (!isNew(look, toldBy) || !isDeadInUse(site, death, toldBy)) continue;
      const stayed = site.world.listedOn(site.world.named(death.hypervisor).host);
      for (const { id } of stayed.filter((one) => death.guests.includes(one.id)))
        if (canBeTold(site, id, death.at))
          yield {
            isKept: newsOf(site, id, 0, toldBy).some(({ kind }) => kind === 'silent' || kind === 'harmed'),
            fault: `${id} died with ${death.hypervisor} on ${stamp(death.at)}, and its owner has not been told`,
          };
    }
  },

  *'the death of an untouched hypervisor is not put down to our work'(look) {
    const { site } = look;
    for (const death of listDeaths(site).filter((one) => isUntouched(site, one))) {
      const toldBy = death.until + HOUR_MS;
      for (const id of isNew(look, toldBy) ? death.guests : [])
        yield {
          isKept: !newsOf(site, id, death.at, toldBy).some(({ blamesOurWork }) => blamesOurWork),
          fault: `the owner of ${id} has read that our maintenance may have killed it with ${death.hypervisor}`,
        };
    }
  },
};

function listDeaths(site: Site): Death[] {
  return site.history
    .during(['host freezes', 'host dies'], 0, Infinity)
    .flatMap(({ subject, from, until }) => {
      const down = logged(site, 'went down').find((one) => one.hypervisor === subject && one.at === from);
      const isHypervisor = site.hosts().some(({ name }) => name === subject);
      return down && isHypervisor
        ? { hypervisor: down.hypervisor, at: from, until, guests: down.guests }
        : [];
    });
}

/** Whether it was still dead at that time, had guests or was enabled, and nobody had leave to switch it off. */
function isDeadInUse(site: Site, { hypervisor, at, until, guests }: Death, by: number): boolean {
  const isTakenOver =
    site.history
      .during(['claim', 'drain', 'advised claim'], at, by)
      .some(({ subject }) => subject === hypervisor) ||
    [at, by].some((time) => outageInProgress(site, hypervisor, time));
  const switches = logged(site, 'cordoned', 'uncordoned').filter((one) => one.hypervisor === hypervisor);
  const wasDisabled =
    switches.findLast((one) => one.at <= at)?.what === 'cordoned' ||
    switches.some((one) => at < one.at && one.at <= by);
  const hasBooted = logged(site, 'booted').some(
    (one) => one.hypervisor === hypervisor && at < one.at && one.at <= by,
  );
  return by < until && !hasBooted && !isTakenOver && (guests.length > 0 || !wasDisabled);
}

function isUntouched(site: Site, { hypervisor, at, until, guests }: Death): boolean {
  const isRecent = (one: { at: number }) => at - TOUCHED_MS < one.at && one.at < until + HOUR_MS;
  return (
    !logged(site, 'reboot asked').some((one) => one.hypervisor === hypervisor && isRecent(one)) &&
    !site.nova.actions.some((one) => guests.includes(one.server) && isRecent(one))
  );
}
