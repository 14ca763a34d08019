/** How `status` names the unfinished runs, and what it leaves out. */
import { expect, it } from 'vitest';
import { titleRun, withoutRepetitions } from '../../../src/core/actions/status-sections.ts';

it.each([
  ['backup', 'backup~1', 'backup'],
  ['reboot-hypervisor', 'night~1~hv1', 'reboot-hypervisor hv1'],
  ['return-reserved', 'night~1~reserved', 'return-reserved'],
  ['watch-deadline', 'night~1~deadline', 'watch-deadline'],
])('calls the run of %s with the id %s "%s"', (job, run, title) => {
  expect(titleRun(job, run)).toBe(title);
});

it('leaves out a breaker whose reset another item offers, and keeps the others', () => {
  const held = {
    item: {
      text: 'hv1 is held back.',
      actions: [
        { label: 'Reset', command: 'reset a' },
        { label: 'Look', path: '/' },
      ],
    },
  };

  expect(withoutRepetitions([held, { remedy: 'reset a' }, { remedy: 'reset b' }, {}])).toEqual([
    held,
    { remedy: 'reset b' },
    {},
  ]);
});

it('never leaves a breaker among the items that are too many to show', () => {
  const held = { item: { text: 'hv1 is held back.', actions: [{ label: 'Run', command: 'reset a' }] } };
  const needs = [
    ...Array.from({ length: 12 }, () => ({})),
    held,
    { remedy: 'reset a' },
    { remedy: 'reset b' },
  ];

  expect(withoutRepetitions(needs).slice(0, 3)).toEqual([held, { remedy: 'reset b' }, {}]);
});
