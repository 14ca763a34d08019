/** Which hypervisors still have to meet a deadline of the option `by` after a check. */
import { expect, it } from 'vitest';
import { Verdict } from '../../../../../src/modules/hypervisors/names/verdict.ts';
import {
  advanceDeadline,
  type CheckedFleet,
} from '../../../../../src/modules/hypervisors/outlook/deadlines/deadline-progress.ts';

const [YES, NO, UNCLEAR] = [{ need: 'yes' }, { need: 'no' }, { need: 'unclear' }] as const;
const DEADLINE = { by: '2d', since: 10, at: 50, hosts: ['a', 'b', 'c'], due: ['a', 'b'] };
const CHECK = { names: ['a', 'b', 'c', 'd'], needs: {}, reboots: new Map(), now: 20 };
const rebooted = (at: number) => new Map([['a', { verdict: Verdict.rebooted, at }]]);

it.for<[string, Partial<CheckedFleet>, string[]]>([
  ['was rebooted is done, despite a later kernel', { needs: { a: YES }, reboots: rebooted(15) }, ['b']],
  ['was rebooted before the deadline was set stays due', { reboots: rebooted(5) }, ['a', 'b']],
  ['somebody else has rebooted is done', { needs: { a: NO } }, ['b']],
  ['does not answer stays due', { needs: { a: UNCLEAR } }, ['a', 'b']],
  ['has left the cloud is done', { names: ['b', 'c'] }, ['b']],
  ['gets its update late becomes due', { needs: { c: YES } }, ['a', 'b', 'c']],
  ['the deadline does not cover never becomes due', { needs: { d: YES } }, ['a', 'b']],
])('a hypervisor that %s', ([, check, due]) => {
  expect(advanceDeadline(DEADLINE, { ...CHECK, ...check }).due).toEqual(due);
});

it('makes no hypervisor due again once all are done', () => {
  const done = advanceDeadline(DEADLINE, { ...CHECK, needs: { a: NO, b: NO } });

  expect(advanceDeadline(done, { ...CHECK, needs: { a: YES, c: YES } })).toMatchObject({
    due: [],
    isDone: true,
  });
});

it.for([
  [20, ['a']],
  [60, []],
] as const)('waits for a first update only until the deadline (at %i)', ([now, due]) => {
  expect(advanceDeadline({ ...DEADLINE, due: [] }, { ...CHECK, needs: { a: YES }, now }).due).toEqual(due);
});
