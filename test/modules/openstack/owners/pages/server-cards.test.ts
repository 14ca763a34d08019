/** The order of the cards on an owner's page, and which servers share one. */
import { expect, it } from 'vitest';
import type { CardSection } from '../../../../../src/modules/openstack/owners/owner-list.ts';
import { listServerCards } from '../../../../../src/modules/openstack/owners/pages/server-cards.ts';

function section(part: CardSection['part'], at: number | undefined, ...names: string[]): CardSection {
  const servers = names.map((name) => ({ id: name, name, details: '', text: '', commands: [] }));
  return { kind: part, part, at, heading: `${part} ${at}`, servers, text: '' };
}

it('puts what is wrong first, then the earliest date, and what is over last', () => {
  const sections = [
    section('earlier', undefined, 'a'),
    section('planned', 30, 'b'),
    section('planned', 10, 'b'),
    section('must', 20, 'b', 'c'),
    section('now', undefined, 'd'),
  ];
  const history = [{ id: 'e', server: 'e', details: '', when: 'Monday', text: 'We moved it.' }];

  const cards = listServerCards({ sections, history });

  expect(cards.map(([card]) => card!.name)).toEqual(['d', 'b', 'c', 'a', 'e']);
  expect(cards[1]![0]!.items.map(({ label, at }) => [label, at])).toEqual([
    ['You must', 20],
    ['Planned', 10],
    ['', 30],
  ]);
});

it('lets many servers share a card, but not one that has further news', () => {
  const sections = [section('must', 20, ...'abcdefg'.split('')), section('planned', 10, 'g')];

  expect(listServerCards({ sections }).map((card) => card.map(({ name }) => name).join(''))).toEqual([
    'g',
    'abcdef',
  ]);
});
