/** The subject of a mail to an owner about her servers. */

import { formatDay, formatInstant } from '../../../../common/format.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type EntryOf, isLongStop, type ListEntry } from '../../names/list-entry.ts';
import { isCertainRestart } from '../outcomes/judge-outcome.ts';
import { sortList } from './describe-list.ts';

/** The kinds of news that a subject puts into the same words as another kind. */
const SAME_TOPIC_AS: Readonly<Partial<Record<ListEntry['kind'], ListEntry['kind']>>> = {
  'cold-move': 'stop',
  down: 'still-down',
  delayed: 'postponed',
};

/** Names the two most important kinds of news. A question stands alone, because its deadline matters most. */
export function describeSubject(entries: readonly ListEntry[], zone: string): string {
  const topics = [...Map.groupBy(sortList(entries), topicOf).values()];
  const clauses = topics
    .slice(0, topics[0]?.[0]?.kind === 'question' ? 1 : 2)
    .map((alike) => summarise(alike, zone));
  const subject = clauses.join('; ');
  return subject.charAt(0).toUpperCase() + subject.slice(1);
}

function topicOf(entry: ListEntry): string {
  if (entry.kind === 'outage-over') return `outage ${entry.how}`;
  if (entry.kind === 'outage' && entry.how === 'move') return 'restart elsewhere';
  if (entry.kind === 'called-off' && entry.announced !== undefined) return 'shut down instead';
  if (entry.kind === 'harmed' && entry.isUntouched) return 'machine failed';
  if (entry.kind === 'down' && entry.until !== undefined) return 'down until';
  return SAME_TOPIC_AS[entry.kind] ?? entry.kind;
}

function summarise(alike: readonly ListEntry[], zone: string): string {
  const first = alike[0]!;
  const day = (time: EpochMs): string => formatDay(time, zone);
  const [servers, are] = [nameServers(alike), alike.length === 1 ? 'is' : 'are'];
  switch (first.kind) {
    case 'restart':
      return summariseRestarts(alike, day(first.from), zone);
    case 'stop':
    case 'cold-move':
      return `${servers} will be ${isLongStop(first) ? 'shut down' : 'restarted'} on ${day(first.from)} or later`;
    case 'outage':
      return summariseOutages(
        alike.filter((entry) => entry.kind === 'outage'),
        zone,
      );
    case 'outage-over': {
      const date = first.announced ? ` on ${day(first.announced.from)}` : '';
      if (first.how === 'stays') return `the restart of ${servers} is called off`;
      if (first.how === 'moved-without-restart')
        return `${servers} ${alike.length === 1 ? 'was' : 'were'} moved, and will not be restarted`;
      return first.how === 'moved'
        ? `${servers} ${alike.length === 1 ? 'was' : 'were'} moved, and will not be off${date}`
        : `the maintenance for ${servers}${date} is ${first.how === 'ended' ? 'over' : 'called off'}`;
    }
    case 'unpause':
      return `${servers} will be unpaused for a moment on ${day(first.from)} or later`;
    case 'unpause-over':
      return alike.every((entry) => entry.kind === 'unpause-over' && entry.isMoved)
        ? `${servers} ${alike.length === 1 ? 'was' : 'were'} moved, and ${are} paused as before`
        : `no further unpause of ${servers} is planned`;
    case 'network-gap':
      return `the network of ${servers} will be interrupted on ${day(first.from)} or later`;
    case 'network-gap-over':
      return alike.every((entry) => entry.kind === 'network-gap-over' && entry.isMoved)
        ? `${servers} ${alike.length === 1 ? 'was' : 'were'} moved`
        : `no further move of ${servers} is planned`;
    case 'live-move':
      return `${servers} will be moved without a restart`;
    case 'question': {
      const questions = alike.filter((entry) => entry.kind === 'question');
      const deadline = Math.min(...questions.map((entry) => entry.deadline));
      const reminder = questions.every(({ isReminder }) => isReminder) ? 'Reminder: ' : '';
      return `${reminder}May we restart ${alike.length} of your servers? Please answer by ${day(deadline)}`;
    }
    case 'request':
      return `${servers} ${alike.length === 1 ? 'needs' : 'need'} your attention${first.by ? ` by ${day(first.by)}` : ''}`;
    case 'running-again':
      if (alike.some((entry) => entry.kind === 'running-again' && entry.isUnconfirmed))
        return `${servers} ${alike.length === 1 ? 'was' : 'were'} started again`;
      return `${servers} ${are} running again`;
    case 'suspected':
      return `${servers} may not be working after our maintenance`;
    case 'not-booted':
      return `${servers} ${alike.length === 1 ? 'seems' : 'seem'} not to have booted`;
    case 'alive-again':
      return `${servers} ${are} showing signs of life again`;
    case 'no-longer-suspected':
      return `our warning about ${servers} no longer applies`;
    case 'down':
    case 'still-down':
      return first.until === undefined
        ? `${servers} ${are} still down`
        : `${servers} will be off until about ${formatInstant(first.until, zone)}`;
    case 'left-down':
      return `${servers} ${are} not running after our maintenance`;
    case 'harmed':
      if (first.isUntouched) return `${servers} went down, because a machine has failed`;
      return alike.every((entry) => entry.kind === 'harmed' && entry.stillRuns)
        ? `${servers} ${are} still running, but shown in ERROR`
        : `${servers} failed after our maintenance`;
    case 'unreachable':
      return `we cannot reach the machine of ${servers}`;
    case 'reachable':
      return `we can reach the machine of ${servers} again`;
    case 'delayed':
    case 'postponed':
      return `the restart of ${servers} is postponed`;
    case 'called-off':
      return first.announced === undefined
        ? `the restart of ${servers} is called off`
        : `${servers} ${alike.length === 1 ? 'has' : 'have'} been shut down for maintenance`;
  }
}

function summariseRestarts(restarts: readonly ListEntry[], firstDay: string, zone: string): string {
  const days = new Set(restarts.map((entry) => 'from' in entry && formatDay(entry.from, zone)));
  const when = days.size > 1 ? `, the first on ${firstDay}` : ` on ${firstDay}`;
  const certain = restarts.filter(isCertainRestart);
  if (certain.length === 0) return `${nameServers(restarts)} may be restarted${when}`;
  const possibleCount = restarts.length - certain.length;
  const more = possibleCount > 0 ? ` and ${possibleCount} more may be` : '';
  return `${nameServers(certain)} will be restarted${more}${when}`;
}

function summariseOutages(outages: readonly EntryOf<'outage'>[], zone: string): string {
  const { how, from, until, isRenewed } = outages[0]!;
  const [first, last] = [formatDay(from, zone), formatDay(until, zone)];
  if (how === 'move') {
    const isOneDay = outages.every((one) => formatDay(one.from, zone) === first);
    return `${isRenewed ? 'new date: ' : ''}${nameServers(outages)} will be restarted${isOneDay ? '' : ', the first'} on ${first}`;
  }
  const days = first === last ? `on ${first}` : `from ${first} to ${last}`;
  const certain = outages.filter((one) => one.how !== 'possible');
  const possibleCount = outages.length - certain.length;
  const more = possibleCount > 0 ? `, and ${possibleCount} more may be` : '';
  const clause =
    certain.length === 0
      ? `${nameServers(outages)} may be off ${days}`
      : `${nameServers(certain)} will be off ${days}${more}`;
  return isRenewed ? `new dates: ${clause}` : clause;
}

function nameServers(entries: readonly ListEntry[]): string {
  return entries.length === 1
    ? `your server ${entries[0]!.server.name}`
    : `${entries.length} of your servers`;
}
