import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Breaker } from '../../../../../src/core/breakers/breakers.ts';
import { causedBy, open } from '../../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import { reviewRingHosts } from '../../../../../src/modules/hypervisors/harm/doubts/hosts-in-doubt.ts';
import { expectSigns } from '../../../../../src/modules/hypervisors/harm/signs/judge-signs.ts';
import { decideSignStops } from '../../../../../src/modules/hypervisors/harm/signs/sign-stops.ts';
import type { Suspicion } from '../../../../../src/modules/hypervisors/tables/signs-of-life.ts';
import type { WatchedServer } from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { watched } from '../../support/watched-machines.ts';

const NOW = 1.5 * DAY_MS;
const [ALL, KERNEL] = ['reboot-hypervisors', 'kernel new'];
const [A1, A2] = ['migrations to a1', 'migrations to a2'];
/** In the order of their reboots. The letter is the kind. */
const HOSTS = ['a1', 'b1', 'a2', 'a3'];
const KINDS = Object.fromEntries(HOSTS.map((name) => [name, name[0]]));
/** Their trial has lasted for the first day. */
const MACHINES = Object.fromEntries(
  HOSTS.map((name, since) => [
    name,
    watched({ kernel: 'new', since, guestsSince: since, trial: { hosts: 2, guestsMs: DAY_MS } }),
  ]),
);
const UNTRIED = { since: 0.75 * DAY_MS };
const PORT = { missing: ['ports'], isPortUnconfirmed: true } as const;

function guest(
  hypervisor: string,
  kind: Suspicion['kind'] | 'booted',
  { since = NOW, ...more }: Partial<Suspicion & typeof UNTRIED> = {},
): WatchedServer {
  const check = expectSigns(['ports'], { isRestart: kind.endsWith('booted') }, since);
  const server = {
    id: `${kind} on ${hypervisor}`,
    name: 'web',
    work: 'moved',
    hypervisor,
    since,
    run: 'run',
  } as const;
  if (kind === 'booted') return { ...server, signs: { ...check, state: 'alive', lacking: [] } };
  return {
    ...server,
    signs: { ...check, state: 'missing' },
    suspicion: { kind, missing: ['heartbeat'], noticedAt: NOW, told: 'nobody', ...more },
  };
}

const port = (hypervisor: string, more = {}) => guest(hypervisor, 'not-back', { ...PORT, ...more });
const silent = (...hypervisors: string[]) => hypervisors.map((name) => guest(name, 'vanished'));
const well = (count: number, hypervisor: string, more = {}) =>
  Array.from({ length: count }, () => guest(hypervisor, 'booted', more));

function evidenceOf(servers: readonly WatchedServer[], breakers = new Map<string, Breaker>()) {
  return { servers, machines: MACHINES, kinds: KINDS, breakers, now: NOW };
}

function stopped(...facts: Parameters<typeof evidenceOf>): string[] {
  return decideSignStops(evidenceOf(...facts)).map(({ breaker }) => breaker);
}

it.for<[string, WatchedServer[], string[]]>([
  ['one move to a tried kernel', [guest('a1', 'not-back')], [A1]],
  ['one move to an untried kernel', [guest('a1', 'not-back', UNTRIED)], [A1, KERNEL]],
  ['one move to a host that was not rebooted', [guest('c1', 'not-back', UNTRIED)], ['migrations to c1']],
  ['two moves', [guest('a1', 'not-back'), guest('a2', 'not-back')], [A1, A2, ALL, KERNEL]],
  [
    'two moves a day apart',
    [guest('a1', 'not-back', { noticedAt: NOW - DAY_MS }), guest('a2', 'not-back')],
    [A1, A2],
  ],
  [
    'a move after one whose signs have returned',
    [guest('a1', 'not-back', { end: 'returned' }), guest('a2', 'not-back')],
    [A2],
  ],
  [
    'a move after one that needed a restart',
    [guest('a1', 'not-back', { end: 'void' }), guest('a2', 'not-back')],
    [A2, ALL, KERNEL],
  ],
  ['a late loss on an untried kernel', [guest('a1', 'vanished', UNTRIED)], []],
  [
    'two late losses of a trial among 100',
    [guest('a1', 'vanished', UNTRIED), guest('b1', 'vanished', UNTRIED), ...well(98, 'a3')],
    [KERNEL],
  ],
  [
    'a late loss of a trial after one that needed a restart',
    [guest('a1', 'vanished', { ...UNTRIED, end: 'void' }), guest('a1', 'vanished', UNTRIED)],
    [KERNEL],
  ],
  [
    'a late loss of a trial after one from before the reboot',
    [guest('a1', 'vanished', { since: -1 }), guest('a1', 'vanished', UNTRIED)],
    [],
  ],
  [
    'a tunnel that breaks late in a trial',
    [guest('a1', 'vanished', { ...UNTRIED, missing: ['tunnels'] })],
    [A1, KERNEL],
  ],
  [
    'a port that the host confirms as down',
    [guest('a1', 'not-back', { ...UNTRIED, missing: ['ports'] })],
    [A1, KERNEL],
  ],
  ['a port that only Neutron calls down', [port('a1', UNTRIED)], []],
  [
    'two such ports among nine guests of a trial',
    [port('a1', UNTRIED), port('a2', UNTRIED), ...well(7, 'a1', UNTRIED), ...well(9, 'b1', UNTRIED)],
    [KERNEL],
  ],
  [
    'two such ports among ten guests of a trial',
    [port('a1', UNTRIED), port('a2', UNTRIED), ...well(8, 'a1', UNTRIED)],
    [],
  ],
  ['two such ports in the trials of two kinds', [port('a1', UNTRIED), port('b1', UNTRIED)], []],
  ['two such ports beside one connected guest', [port('a1'), port('a1'), ...well(1, 'a1')], [A1]],
  ['two such ports beside two connected guests', [port('a1'), port('a1'), ...well(2, 'a1')], []],
  ['three such ports in 14 moves', [port('a1'), port('a2'), port('b1'), ...well(11, 'a3')], [ALL, KERNEL]],
  [
    'three such ports that were noticed today, a day after their moves in the trial',
    ['a1', 'a2', 'b1'].map((name) => port(name, { since: NOW - DAY_MS })),
    [KERNEL, ALL, KERNEL],
  ],
  ['three such ports in 15 moves', [port('a1'), port('a2'), port('b1'), ...well(12, 'a3')], []],
  ['a late loss on a tried kernel', [guest('a1', 'vanished')], []],
  ['two late losses', [guest('a1', 'vanished'), guest('a2', 'vanished')], [KERNEL]],
  [
    'two late losses among 100',
    [
      guest('a1', 'vanished'),
      guest('a2', 'vanished'),
      ...Array.from({ length: 98 }, () => guest('a3', 'booted')),
    ],
    [],
  ],
  ['one failed boot', [guest('a1', 'not-booted', UNTRIED)], []],
  [
    'failed boots on two hosts of a kind',
    [guest('a1', 'not-booted'), guest('b1', 'booted'), guest('a2', 'not-booted')],
    [KERNEL],
  ],
  ['failed boots on two kinds', [guest('a1', 'not-booted'), guest('b1', 'not-booted')], []],
  [
    'failed boots that are not in a row',
    [guest('a1', 'not-booted'), guest('a2', 'booted'), guest('a3', 'not-booted')],
    [],
  ],
  [
    'failed boots beside a good one',
    [guest('a1', 'not-booted'), guest('a2', 'booted'), guest('a2', 'not-booted')],
    [],
  ],
])('decides what stops after %s', ([, servers, expected]) => {
  expect(stopped(servers)).toEqual(expected);
});

it.for<[string, WatchedServer[], string[]]>([
  ['four of a kind', silent('a1', 'a1', 'a2', 'a3'), [KERNEL]],
  ['three of a kind', silent('a1', 'a2', 'a3'), []],
  ['three of a kind and one of another', silent('a1', 'a2', 'a3', 'b1'), []],
  [
    'four of a kind in more than a day',
    [...silent('a1', 'a2', 'a3'), guest('a1', 'vanished', { noticedAt: NOW - DAY_MS })],
    [],
  ],
  ['four on a host that has got no update', silent('c1', 'c1', 'c1', 'c1'), []],
])('weighs silent guests of a tried update among 3,000 watched ones: %s', ([, servers, expected]) => {
  expect(stopped([...servers, ...well(3000, 'b1')])).toEqual(expected);
});

it('does not count a silent guest against an update that its host lacks', () => {
  expect(stopped(silent('a1', 'c1'))).toEqual([]);
});

it('does not open a breaker again that an operator has reset since', () => {
  const reset = new Map<string, Breaker>([[KERNEL, { state: 'closed', since: NOW, why: 'it is fine' }]]);

  expect(stopped([guest('a1', 'not-back', UNTRIED)], reset)).toEqual([A1]);
});

it('keeps a reset in force while another guest has opened the breaker again', () => {
  const reset: Breaker = { state: 'closed', since: NOW, why: 'the owner broke it' };
  const reopened = open(reset, { since: NOW + 1, why: 'a neighbour', causes: causedBy(['neighbour']) });

  expect(
    stopped(
      [guest('a1', 'not-back', UNTRIED)],
      new Map([
        [KERNEL, reopened],
        [A1, reopened],
      ]),
    ),
  ).toEqual([]);
});

it.for<[string, WatchedServer[], boolean]>([
  ['a silent guest among healthy ones', [guest('a1', 'vanished', UNTRIED), ...well(4, 'a1')], false],
  ['a guest that fell silent after the trial', [guest('a1', 'vanished')], true],
  [
    'a silent guest that its owner has restarted',
    [guest('a1', 'vanished', { ...UNTRIED, end: 'void' })],
    true,
  ],
  ['only guests in doubt', [port('a1', UNTRIED), guest('a1', 'not-booted', UNTRIED)], false],
  ['a port in doubt beside a healthy guest', [port('a1', UNTRIED), ...well(1, 'a1')], true],
])('decides whether a host with %s counts for its ring', ([, servers, counts]) => {
  expect(reviewRingHosts(evidenceOf(servers))).toEqual(counts ? [] : [['a1', { lacksLivingGuests: true }]]);
});

it.for([
  [0, NOW],
  [1, UNTRIED.since],
] as const)('counts a host with %i healthy guests again after a reset', ([count, guestsSince]) => {
  const reset = new Map<string, Breaker>([[KERNEL, { state: 'closed', since: NOW, why: 'it is fine' }]]);
  const evidence = evidenceOf([guest('a1', 'vanished', UNTRIED), ...well(count, 'a1', UNTRIED)], reset);
  const a1 = watched({ kernel: 'new', since: 0, lacksLivingGuests: true });

  expect(reviewRingHosts({ ...evidence, machines: { a1 } })).toEqual([['a1', { guestsSince }]]);
});

it('does not stop all migrations for guests on a rejected kernel', () => {
  const rejection = { state: 'open', since: 0, why: '', rejected: { by: 'kim', reason: '' } } as const;
  const servers = [guest('a1', 'not-back'), guest('a2', 'not-back')];
  const stops = decideSignStops({
    servers,
    machines: MACHINES,
    kinds: KINDS,
    breakers: new Map([[KERNEL, rejection]]),
    now: NOW,
  });

  expect(stops.map(({ breaker }) => breaker)).toEqual([A1, A2, KERNEL]);
});
