/**
 * A doubt often has another cause than Nightshift's work, such as the guest's owner or a race in Neutron. One doubt stops
 * nothing. Each rule here compares one kind of doubt with its neighbours, and says what stops if there are too many.
 */

import { DAY_MS } from '../../../../common/time/duration.ts';
import { ALL_REBOOTS, targetBreaker } from '../../names/breakers.ts';
import { bringsAccused } from '../../tables/reboot-breakers.ts';
import { hasNotBooted, isSuspect, type WatchedServer } from '../../tables/watched-servers.ts';
import { countNormalLosses } from '../lost-servers/blame-losses.ts';
import {
  accuse,
  type GuestEvidence,
  type GuestStop,
  isOfLastDay,
  isOfTrial,
  listCases,
  listUpdateBreakers,
  listUpdatesOf,
} from './evidence.ts';

/** Up to one port in so many may have an outdated status. */
const ONE_PORT_IN = 5;
/** So many guests of a kind may fall silent in a day by chance, however many are watched. */
const SILENT_OF_A_KIND = 3;

const RULES = [
  weighSilenceOfTrial,
  weighLaterSilence,
  weighSilenceOfKind,
  weighPortsOfTrial,
  weighPortsOfHost,
  weighPortsOfDay,
  weighFailedBoots,
];

export function weighDoubts(evidence: GuestEvidence): GuestStop[] {
  return RULES.flatMap((rule) => rule(evidence));
}

/** Two silent guests of a trial stop its update. */
function weighSilenceOfTrial(evidence: GuestEvidence): GuestStop[] {
  const silent = listCases('silent', evidence).filter((guest) => isOfTrial(guest, evidence));
  return listUpdateBreakers(silent, evidence).flatMap((breaker) =>
    accuse([breaker], selectGuestsOf(breaker, silent, evidence), 1, evidence),
  );
}

/** After the trial, it takes more in a day than chance explains. */
function weighLaterSilence(evidence: GuestEvidence): GuestStop[] {
  const silent = listCases('silent', evidence).filter((guest) => isOfLastDay(guest, evidence));
  const later = silent.filter((guest) => !isOfTrial(guest, evidence));
  const tolerated = countNormalLosses(evidence.servers.length);
  return listUpdateBreakers(later, evidence).flatMap((breaker) =>
    accuse([breaker], selectGuestsOf(breaker, silent, evidence), tolerated, evidence),
  );
}

/** Only a sample of each kind is read, in which a large cloud would never find its share. So four of a kind suffice. */
function weighSilenceOfKind(evidence: GuestEvidence): GuestStop[] {
  const silent = listCases('silent', evidence).filter((guest) => isOfLastDay(guest, evidence));
  return [...Map.groupBy(silent, ({ hypervisor }) => evidence.kinds[hypervisor]).values()].flatMap((alike) =>
    listUpdateBreakers(alike, evidence).flatMap((breaker) =>
      accuse([breaker], selectGuestsOf(breaker, alike, evidence), SILENT_OF_A_KIND, evidence),
    ),
  );
}

/** Two ports stop the update, if they exceed a fifth of the guests that the trial of their kind had by then. */
function weighPortsOfTrial(evidence: GuestEvidence): GuestStop[] {
  const kindOf = ({ hypervisor }: WatchedServer) => evidence.kinds[hypervisor];
  const down = listCases('port status', evidence).filter((guest) => isOfTrial(guest, evidence));
  return listUpdateBreakers(down, evidence).flatMap((breaker) =>
    [...Map.groupBy(selectGuestsOf(breaker, down, evidence), kindOf)].flatMap(([kind, cases]) => {
      const until = Math.max(...cases.map(({ suspicion }) => suspicion.noticedAt));
      const alike = evidence.servers.filter(
        (guest) => hadPorts(guest) && kindOf(guest) === kind && guest.since <= until,
      );
      return accuse(
        [breaker],
        cases,
        Math.max(1, countNormalPorts(selectGuestsOf(breaker, alike, evidence))),
        evidence,
      );
    }),
  );
}

/** Two ports stop their host, if they outnumber the guests that it has connected. */
function weighPortsOfHost(evidence: GuestEvidence): GuestStop[] {
  const down = listCases('port status', evidence).filter(isSuspect);
  return [...Map.groupBy(down, ({ hypervisor }) => hypervisor)].flatMap(([host, cases]) => {
    const connected = evidence.servers.filter((guest) => guest.hypervisor === host && isConnected(guest));
    return accuse([targetBreaker(host)], cases, Math.max(1, connected.length), evidence);
  });
}

/** Three ports that go down in a day stop all migrations and their updates, if they exceed a fifth of the day's moves. */
function weighPortsOfDay(evidence: GuestEvidence): GuestStop[] {
  const isOfToday = (guest: WatchedServer): boolean => hadPorts(guest) && evidence.now - guest.since < DAY_MS;
  const down = listCases('port status', evidence).filter((guest) => isOfLastDay(guest, evidence));
  const tolerated = Math.max(2, countNormalPorts(evidence.servers.filter(isOfToday)));
  return accuse([ALL_REBOOTS, ...listUpdateBreakers(down, evidence)], down, tolerated, evidence);
}

/** An update stops if no restarted guest has booted on two hosts of a kind in a row, until one of them does. */
function weighFailedBoots(evidence: GuestEvidence): GuestStop[] {
  const restarted = evidence.servers
    .filter(({ signs }) => signs?.isRestart && !['unknown', 'void'].includes(signs.state))
    .toSorted((a, b) => a.since - b.since);
  return listUpdateBreakers(restarted.filter(hasNotBooted), evidence).flatMap((breaker) => {
    const hosts = [
      ...Map.groupBy(selectGuestsOf(breaker, restarted, evidence), ({ hypervisor }) => hypervisor),
    ];
    return hosts.flatMap(([name, guests], index) => {
      const previous = hosts
        .slice(0, index)
        .findLast(([other]) => evidence.kinds[other] === evidence.kinds[name]);
      if (previous === undefined) return [];
      const ofBoth = [...previous[1], ...guests];
      return ofBoth.every(hasNotBooted) ? accuse([breaker], ofBoth, ofBoth.length - 1, evidence) : [];
    });
  });
}

/** The guests whose hypervisors have got a version that the breaker accuses. */
function selectGuestsOf<Guest extends WatchedServer>(
  breaker: string,
  guests: readonly Guest[],
  evidence: GuestEvidence,
): Guest[] {
  return guests.filter((guest) =>
    listUpdatesOf(guest, evidence).some((update) => bringsAccused(update, breaker)),
  );
}

function countNormalPorts(guests: readonly WatchedServer[]): number {
  return Math.floor(guests.length / ONE_PORT_IN);
}

function hadPorts({ signs }: WatchedServer): boolean {
  return signs?.expected.includes('ports') === true;
}

function isConnected(guest: WatchedServer): boolean {
  return hadPorts(guest) && !guest.signs?.lacking.includes('ports');
}
