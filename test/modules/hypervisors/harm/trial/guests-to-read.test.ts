import { expect, it } from 'vitest';
import { expectSigns } from '../../../../../src/modules/hypervisors/harm/signs/judge-signs.ts';
import {
  listGuestsToRead,
  listHourlyGuests,
  type Watched,
} from '../../../../../src/modules/hypervisors/harm/trial/guests-to-read.ts';
import type { Sign } from '../../../../../src/modules/hypervisors/tables/signs-of-life.ts';
import type { WatchedServer } from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { hoursAgo, NOW, watched, witnesses } from '../../support/watched-machines.ts';

/** The letter is the kind. The kernel of a1, a2 and b1 is proven, and Nightshift has never rebooted a4. */
const KINDS = { a1: 'a', a2: 'a', a3: 'a', a4: 'a', b1: 'b' };
const MACHINES = {
  ...witnesses(20),
  a1: watched(),
  a2: watched(),
  a3: watched({ kernel: 'newer' }),
  b1: watched(),
};

function arrival(hypervisor: string, hours: number, before: Sign[] = ['heartbeat']): WatchedServer {
  const since = hoursAgo(hours);
  const signs = { ...expectSigns(before, { isRestart: false }, since), state: 'alive' } as const;
  return { id: `${hypervisor} ${hours}`, name: 'web', work: 'moved', hypervisor, since, run: 'r', signs };
}

function siteWith(servers: readonly WatchedServer[], seen: Partial<Watched['listed'][number]> = {}): Watched {
  const listed = servers.map(({ id, hypervisor }) => ({ id, hypervisor, status: 'ACTIVE', ...seen }));
  return { servers, listed, machines: MACHINES, kinds: KINDS, now: NOW };
}

const FORTY = Array.from({ length: 40 }, (_, i) => arrival('a1', 60 - i));

it.for<[string, WatchedServer, boolean]>([
  ['on a proven kernel', arrival('a1', 30), true],
  ['on a host that was not rebooted', arrival('a4', 30), true],
  ['on its fifth day', arrival('a4', 119), true],
  ['after five days', arrival('a4', 120), false],
  ['within an hour of a stored reading', arrival('a1', 0.9), false],
  ['without a sign of life', arrival('a1', 30, []), false],
])('decides whether to read a guest %s', ([, guest, isRead]) => {
  expect(listHourlyGuests(siteWith([guest]))).toEqual(isRead ? [guest] : []);
});

it.for<[string, Partial<Watched['listed'][number]>]>([
  ['paused by its owner', { status: 'PAUSED' }],
  ['paused by QEMU', { isGuestPaused: true }],
  ['off', { status: 'SHUTOFF' }],
  ['on another host', { hypervisor: 'a2' }],
])('does not read a guest that is %s', ([, seen]) => {
  expect(listGuestsToRead(siteWith([arrival('a1', 30)], seen), () => true)).toEqual([]);
});

it.for<[string, WatchedServer, boolean]>([
  ['of the same kind and versions', arrival('a2', 2), false],
  ['that has come before them', arrival('a2', 61), true],
  ['that has come before them without a heartbeat', arrival('a2', 61, ['ports']), false],
  ['of another kind', arrival('b1', 2), true],
  ['on other versions', arrival('a3', 2), true],
  ['on unknown versions', arrival('a4', 2), true],
])('decides whether a sample of 40 has room for a guest %s', ([, guest, isRead]) => {
  expect(listHourlyGuests(siteWith([guest, ...FORTY])).includes(guest as never)).toBe(isRead);
});

it('lets any run confirm what the daemon has found', () => {
  expect(listGuestsToRead(siteWith(FORTY), () => false)).toEqual(FORTY);
});
