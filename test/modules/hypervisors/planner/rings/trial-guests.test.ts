/** Which servers the trial of a kernel needs where they are. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { listTrialGuests } from '../../../../../src/modules/hypervisors/planner/rings/trial-guests.ts';

const NOW = 100 * DAY_MS;
const TRIAL = { kind: 'large', hosts: 2, guestsMs: DAY_MS };

function booted(daysAgo: number, changes = {}) {
  const since = NOW - daysAgo * DAY_MS;
  return { boot: { kernel: 'new', since, guestsSince: since, trial: TRIAL, ...changes } };
}

it.each([
  ['those of the host that has had guests the longest', { a: booted(1), b: booted(2) }, ['b']],
  ['those of the next host if the first runs none', { stopped: booted(2), a: booted(1) }, ['a']],
  ['only living guests', { a: booted(2, { lacksLivingGuests: true }), b: booted(1) }, ['b']],
  ['those of each kind', { a: booted(2), b: booted(1, { trial: { ...TRIAL, kind: 'small' } }) }, ['a', 'b']],
  ['none without rings', { a: booted(1, { trial: undefined }) }, []],
  ['none once all hosts have the kernel', { a: booted(2), b: booted(1), stopped: booted(1) }, []],
  [
    'none for the sake of a newer kernel',
    { a: booted(3), b: booted(2), stopped: booted(1, { kernel: 'newer' }) },
    [],
  ],
  ['none after the week of the watch', { a: booted(8) }, []],
])('a trial needs %s', (_, machines, expected) => {
  const names = ['a', 'b', 'stopped'];
  const fleet = {
    hypervisors: names.map((name) => ({ name })),
    servers: names.map((hypervisor) => ({
      hypervisor,
      status: hypervisor === 'stopped' ? 'SHUTOFF' : 'ACTIVE',
    })),
  };

  const guests = listTrialGuests(fleet as never, machines as never, NOW);

  expect(guests.map(({ hypervisor }) => hypervisor)).toEqual(expected);
});
