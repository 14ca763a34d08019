/** Puts the plan of a coming night into words. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { joinLines, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import { formatWork, WORDS } from '../../names/work.ts';
import { nameNightOf } from '../../tables/nights.ts';
import { type ComingNight, nightFrom } from './coming-nights.ts';

const NAMED = 10;
const ERASE = WORDS.reinstallation.verb;

export function comingNightsSection(nights: readonly ComingNight[], now: EpochMs): ReportSection {
  const items = nights.map((night) => ({
    subject: formatDay(new Date(night.night), 'UTC', now),
    text: joinLines(describeComingNight(night, Infinity)),
  }));
  return { key: 'nights', title: 'Coming nights', items };
}

/** One or two sentences for each kind of work. `most` limits the lists of hypervisors. */
export function describeComingNight(night: ComingNight, most: number): ReportText[] {
  const { hypervisors, erasures, restarts, moves, outages } = night;
  const rebooted = hypervisors.filter((name) => !erasures.includes(name));
  return [
    rebooted.length === 0 ? '' : `Nightshift should ${WORDS.reboot.verb} ${formatList(rebooted, most)}.`,
    describeErasures(night, most),
    restarts.length === 0
      ? ''
      : `${formatCount(restarts.length, 'server is', 'servers are')} restarted: ${listNames(restarts, most)}.`,
    ...moves.map(describePlannedMoves),
    ...outages.map(describeComingOutage),
  ].filter((text) => text !== '');
}

/** Empty if the night erases nothing. */
export function describeErasures(
  { erasures, possibleErasures }: Pick<ComingNight, 'erasures' | 'possibleErasures'>,
  most = NAMED,
): string {
  const possible = formatList(possibleErasures, most);
  if (erasures.length === 0)
    return possibleErasures.length === 0 ? '' : `Nightshift may ${ERASE} ${possible}.`;
  const further = possibleErasures.length === 0 ? '' : ` If there is time, it may go on with ${possible}.`;
  return `Nightshift should ${ERASE} ${formatList(erasures, most)}.${further}`;
}

/** For a view that names the erasures of the forecast elsewhere. Undefined if there can be no others. */
export function describePossibleErasures(
  nights: readonly ComingNight[],
  present: Present,
): string | undefined {
  const next = nights.find(({ possibleErasures }) => possibleErasures.length > 0);
  if (next === undefined) return undefined;
  const may = next.hypervisors.length > 0 ? 'may also' : 'may';
  return `On ${nameNightOf(next.night, present)}, Nightshift ${may} ${ERASE} ${formatList(next.possibleErasures, NAMED)}.`;
}

/** Undefined if no outage or retirement moves a server in the coming night, or in the one that is under way. */
export function describeTonightsMoves(nights: readonly ComingNight[], present: Present): string | undefined {
  const { night, moves = [] } = nights.find((one) => one.night === nightFrom(present.now, present)) ?? {};
  if (moves.length === 0) return undefined;
  return `On ${nameNightOf(night!, present)}, ${moves.map(describePlannedMoves).join(' ')}`;
}

export function describePlannedMoves({
  name,
  work,
  servers,
  restarts,
}: ComingNight['moves'][number]): string {
  const moved = `${formatCount(servers.length, 'server is', 'servers are')} moved for ${formatWork(work, formatSet(name))}.`;
  return restarts.length === 0 ? moved : `${moved} That restarts ${listNames(restarts, NAMED)}.`;
}

function describeComingOutage({ name, from, until, shutdowns }: ComingNight['outages'][number]): ReportText {
  const end = until === null ? '' : reportText` to ${{ at: until }}`;
  const off =
    shutdowns.length === 0
      ? ''
      : ` ${formatCount(shutdowns.length, 'server is', 'servers are')} off: ${listNames(shutdowns, NAMED)}.`;
  return reportText`An outage of ${formatSet(name)} lasts from ${{ at: from }}${end}.${off}`;
}

function listNames(servers: readonly string[], most: number): string {
  return formatList(
    servers.map((name) => plainName(name)),
    most,
  );
}
