/** The reason that an owner gets for a postponed restart. */
import { expect, it } from 'vitest';
import { describeList } from '../../../../src/modules/hypervisors/notices/mails/describe-list.ts';
import { chooseDelayReason } from '../../../../src/modules/hypervisors/notices/outcomes/delay-reason.ts';

const postponed = (name: string, codes: readonly string[]) =>
  ({ kind: 'postponed', server: { id: name, name }, reason: chooseDelayReason(codes) }) as const;

it.each([
  [
    ['restart-planned', 'ring'],
    'We have to wait, because an update has to be tried on other machines first.',
  ],
  [['ring', 'breaker-open'], 'We have to wait, because we are looking into a problem first.'],
  [['claimed'], 'We have to wait, because our operators have to work on the machine first.'],
  [['room-later'], 'We have to wait, because we have no room yet for the other servers on the machine.'],
  [['servers-block'], 'We have to wait, because other servers cannot leave the machine yet.'],
  [['window'], 'We have to wait, because other machines have to be updated first.'],
  [['unexplained'], 'The maintenance is still needed.'],
])('explains the obstacles %j in one clause', (codes, sentence) => {
  expect(describeList([postponed('a', codes)], 'UTC')).toMatchObject([
    {
      heading: 'Restart postponed',
      text: `${sentence} We will send you a new date before we restart anything.`,
    },
  ]);
});

it('lists servers together only if they have the same reason', () => {
  const entries = [postponed('a', ['ring']), postponed('b', ['claimed']), postponed('c', ['ring'])];

  expect(describeList(entries, 'UTC').map(({ servers }) => servers.map(({ name }) => name))).toEqual([
    ['a', 'c'],
    ['b'],
  ]);
});
