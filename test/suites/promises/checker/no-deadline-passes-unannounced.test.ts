/** The checker accepts a warning of an earlier deadline only if it covers the host. */
import { expect, it } from 'vitest';
import { countsAsOverdue } from './no-deadline-passes-unannounced.ts';

const due = '2027-02-04T22:30:00.000Z';
const EVIDENCE = [
  ...['hv1', 'hv1', 'hv2', 'hv3', 'hv4'].map((machine) => ({ machine, state: 'overdue', due })),
  { machine: 'hv5', state: 'late', due },
  { machine: 'hv6', state: 'on-time', due },
  { machine: 'hv6', state: 'overdue', due: '2027-02-09T22:30:00.000Z' },
];

it.each([
  ['Thu 4 Feb will be missed for 5 hypervisors', 'hv1', true],
  ['Thu 4 Feb has passed for 5 hypervisors', 'hv1', true],
  ['Thu 4 Feb will be missed for 4 hypervisors', 'hv1', false],
  ['Thu 4 Feb will be missed for hv2', 'hv1', false],
  ['Wed 3 Feb will be missed for 5 hypervisors', 'hv1', false],
  ['Thu 4 Feb will be missed for 5 hypervisors', 'hv5', false],
  ['Thu 4 Feb will be missed for 5 hypervisors', 'hv6', false],
])('decides whether "The deadline of %s" covers %s: %s', (words, host, covers) => {
  expect(countsAsOverdue(`The deadline of ${words}.`, host, EVIDENCE)).toBe(covers);
});
