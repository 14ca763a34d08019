/** The first line of an owner's page, which counts what she has to do and to expect. */

import { formatCount, formatDay } from '../../../../common/format.ts';
import { isAboutFault, isLongStop, isOffForOutage, type ListEntry } from '../../names/list-entry.ts';

interface Topic {
  readonly covers: (entry: ListEntry) => boolean;
  /** `servers` is a count, such as `2 servers`. */
  readonly describe: (servers: string) => string;
}

const ofKinds =
  (...kinds: readonly ListEntry['kind'][]) =>
  ({ kind }: ListEntry): boolean =>
    kinds.includes(kind);

/** An entry is counted under the first topic that covers it. What is over has none. */
const TOPICS: readonly Topic[] = [
  {
    covers: ofKinds('harmed', 'suspected', 'not-booted', 'unreachable', 'left-down'),
    describe: (servers) => `Please check ${servers}, which may not be working`,
  },
  {
    covers: ofKinds('down', 'still-down'),
    describe: (servers) => `Our maintenance is keeping ${servers} down`,
  },
  { covers: isOpenQuestion, describe: (servers) => `We have asked whether we may restart ${servers}` },
  { covers: ofKinds('request'), describe: (servers) => `We need your help with ${servers}` },
  {
    covers: (entry) => isOffForOutage(entry) || isLongStop(entry),
    describe: (servers) => `An outage will affect ${servers}`,
  },
  {
    covers: (entry) =>
      entry.kind === 'question'
        ? entry.answer === 'yes'
        : ofKinds('restart', 'delayed', 'stop', 'cold-move', 'outage')(entry),
    describe: (servers) => `A restart is planned for ${servers}`,
  },
  {
    covers: ofKinds('postponed'),
    describe: (servers) => `The restart of ${servers} is waiting for a new date`,
  },
  {
    covers: ofKinds('unpause', 'network-gap', 'live-move'),
    describe: (servers) => `We will move ${servers}`,
  },
];

export function summarizeList(entries: readonly ListEntry[], zone: string): string[] {
  const byTopic = Map.groupBy(entries, (entry) => TOPICS.find(({ covers }) => covers(entry)));
  return TOPICS.flatMap((topic) => {
    const covered = byTopic.get(topic) ?? [];
    const count = new Set(covered.map(({ server }) => server.id)).size;
    return count === 0
      ? []
      : `${topic.describe(formatCount(count, 'server'))}${describeStart(covered, zone)}.`;
  });
}

/** For the servers that a link may not show. It gives neither their names nor their number. */
export function mentionOtherWork(hidden: readonly ListEntry[], zone: string): string[] {
  const open = hidden.filter((entry) => TOPICS.some(({ covers }) => covers(entry)));
  if (open.length === 0) return [];
  const cause = open.every(isAboutFault) ? 'A fault may also affect' : 'Our maintenance also affects';
  return [`${cause} other servers of yours${describeStart(open, zone)}. Please see our mails about it.`];
}

function isOpenQuestion(entry: ListEntry): boolean {
  return entry.kind === 'question' && entry.answer === undefined;
}

function describeStart(entries: readonly ListEntry[], zone: string): string {
  const starts = entries.flatMap((entry) => ('from' in entry && !isOpenQuestion(entry) ? entry.from : []));
  if (starts.length === 0) return '';
  const days = new Set(starts.toSorted((a, b) => a - b).map((start) => formatDay(start, zone)));
  return `${days.size === 1 ? ' on' : ', the first on'} ${[...days][0]}`;
}
