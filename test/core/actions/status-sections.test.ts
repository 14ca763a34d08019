/** How `status` names the unfinished runs, and what it leaves out. */
import { expect, it } from 'vitest';
import {
  overviewItems,
  statusSections,
  titleRun,
  withoutRepetitions,
} from '../../../src/core/actions/status-sections.ts';
import { renderSections } from '../../../src/core/reports/render-text.ts';
import { summarized } from '../../../src/core/reports/summarize.ts';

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

const CALM = {
  mode: { mode: '', why: '' },
  dryRun: false,
  daemons: 1,
  window: {
    opensAt: '2027-01-18T22:00:00Z',
    startBy: '2027-01-19T04:00:00Z',
    backBy: '2027-01-19T05:00:00Z',
    isOpen: false,
  },
  running: [],
  queued: [],
  waiting: [],
  needs: [],
} as const;

it.for([
  ['on a Friday', {}, ['Nothing needs attention.']],
  [
    'beside others who have to act',
    { isWaitingForPeople: true },
    ['There is nothing to do yet, but some work is waiting for others.'],
  ],
  ['with a fault', { needs: [{ text: 'hv1 has failed.' }] }, ['Needs attention', '  hv1 has failed.']],
  [
    'while the window stays closed for a week',
    { now: new Date('2027-01-11T08:00Z') },
    ['Nothing needs attention.', '', 'Window  Closed. It opens on Mon 18 Jan 2027 22:00 UTC.'],
  ],
] as const)('%s, the verdict comes first and what is normal is only in JSON', ([, facts, lines]) => {
  const given = { needs: [], ofModules: [], faults: [], now: new Date('2027-01-15T08:00Z'), ...facts };

  const sections = statusSections(CALM, { ...given, needs: [...given.needs] });

  expect(
    renderSections(summarized({ headline: '', sections }).sections, { zone: 'UTC' })
      .join('\n')
      .trim(),
  ).toBe(lines.join('\n'));
  expect(overviewItems(sections).map(({ subject }) => subject)).toEqual(['Daemons', 'Window', 'Running']);
});

it.for([
  [1, 'Running'],
  [0, 'Unfinished runs'],
] as const)('with %i daemons, lists a run that has begun under "%s"', ([daemons, title]) => {
  const running = [{ run: 'backup~1', job: 'backup', acting: true, text: '1 of 3 hosts' }];
  const given = { needs: [], ofModules: [], faults: [], now: new Date('2027-01-15T08:00Z') };

  const sections = statusSections({ ...CALM, daemons, running }, given);

  expect(sections.find(({ key }) => key === 'running')?.title).toBe(title);
});
