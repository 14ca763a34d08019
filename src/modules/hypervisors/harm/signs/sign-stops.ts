/** Decides which stops follow from the signs of life that are missing. One case of harm is enough, and doubts are weighed. */

import { ALL_REBOOTS, targetBreaker } from '../../names/breakers.ts';
import { isSuspect, type Suspect } from '../../tables/watched-servers.ts';
import {
  accuse,
  type GuestEvidence,
  type GuestStop,
  isOfLastDay,
  isOfTrial,
  listCases,
  listUpdateBreakers,
} from '../doubts/evidence.ts';
import { weighDoubts } from '../doubts/weigh-doubts.ts';

export function decideSignStops(evidence: GuestEvidence): GuestStop[] {
  const harmed = listCases('harm', evidence);
  return [
    ...harmed.filter(isSuspect).flatMap((guest) => accuseAlone(guest, evidence)),
    ...accuseTogether(harmed, evidence),
    ...weighDoubts(evidence),
  ];
}

/** One guest stops its hypervisor, and an update that is on trial. */
function accuseAlone(guest: Suspect, evidence: GuestEvidence): GuestStop[] {
  const updates = isOfTrial(guest, evidence) ? listUpdateBreakers([guest], evidence) : [];
  return accuse([targetBreaker(guest.hypervisor), ...updates], [guest], 0, evidence);
}

/** Two guests in a day that have not survived their moves stop all migrations, and their updates. */
function accuseTogether(harmed: readonly Suspect[], evidence: GuestEvidence): GuestStop[] {
  const byMoves = harmed.filter(
    (guest) => guest.suspicion.kind === 'not-back' && isOfLastDay(guest, evidence),
  );
  return accuse([ALL_REBOOTS, ...listUpdateBreakers(byMoves, evidence)], byMoves, 1, evidence);
}
