/** Turns an owner's list into one card for each server, the most urgent first. Many servers with the same news share a card. */

import { byName } from '../../../../common/names.ts';
import type { CardSection, OwnerList } from '../owner-list.ts';

type Listed = CardSection['servers'][number];

interface CardItem extends Omit<CardSection, 'servers'> {
  /** The name of its part. Empty if the item before it has the same. */
  readonly label: string;
  /** What is said about this server alone. */
  readonly own: Pick<Listed, 'text' | 'commands'>;
}

interface ServerCard extends Pick<Listed, 'name' | 'details'> {
  readonly items: readonly CardItem[];
  readonly events: NonNullable<OwnerList['history']>;
}

/** The items of the first server hold for all, apart from their `own`. */
type SharedCard = readonly ServerCard[];

const LABELS = { now: 'Now', must: 'You must', planned: 'Planned', earlier: 'Earlier' } as const;
const PARTS = Object.keys(LABELS);
/** Up to so many servers with the same news have a card each. */
const MOST_ALIKE = 5;
const UNDATED = Number.MAX_SAFE_INTEGER - 1;

export function listServerCards({
  sections,
  findings,
  history = [],
}: Pick<OwnerList, 'sections' | 'findings' | 'history'>): SharedCard[] {
  const rows = [...(findings?.sections ?? []), ...sections]
    .toSorted((a, b) => PARTS.indexOf(a.part) - PARTS.indexOf(b.part) || urgencyOf(a) - urgencyOf(b))
    .flatMap(({ servers, ...section }) => servers.map((server) => ({ section, server })));
  const rowsOf = Map.groupBy(rows, ({ server }) => server.id);
  const eventsOf = Map.groupBy(history, ({ id }) => id);
  const cards = Array.from(new Set([...rowsOf.keys(), ...eventsOf.keys()]), (id): ServerCard => {
    const [own, events] = [rowsOf.get(id) ?? [], eventsOf.get(id) ?? []];
    const [fullest] = own.map(({ server }) => server).toSorted((a, b) => b.details.length - a.details.length);
    const items = own.map(({ section, server: { text, commands } }, i) => ({
      ...section,
      label: section.part === own[i - 1]?.section.part ? '' : LABELS[section.part],
      own: { text, commands },
    }));
    return {
      name: fullest?.name ?? events[0]!.server,
      details: fullest?.details ?? events[0]!.details,
      items,
      events,
    };
  }).toSorted((a, b) => byName(a.name, b.name));
  const alike = Map.groupBy(cards, ({ items }) =>
    JSON.stringify(items.map((item) => ({ ...item, own: undefined }))),
  );
  return [...alike.values()]
    .flatMap((group) => (group.length > MOST_ALIKE ? [group] : group.map((card) => [card])))
    .toSorted(([a], [b]) => urgencyOfCard(a!) - urgencyOfCard(b!));
}

/** What is wrong now comes first, and then the earliest date. */
function urgencyOf({ part, at = UNDATED }: Pick<CardSection, 'part' | 'at'>): number {
  if (part === 'now') return 0;
  return part === 'earlier' ? UNDATED + 1 : at;
}

function urgencyOfCard({ items }: ServerCard): number {
  return Math.min(UNDATED + 1, ...items.map(urgencyOf));
}
