import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Breaker } from '../../../../../src/core/breakers/breakers.ts';
import { expectSigns } from '../../../../../src/modules/hypervisors/harm/signs/judge-signs.ts';
import { decideSignStops } from '../../../../../src/modules/hypervisors/harm/signs/sign-stops.ts';
import type { Suspicion } from '../../../../../src/modules/hypervisors/tables/signs-of-life.ts';
import type { WatchedServer } from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';

const NOW = 10 * DAY_MS;
const [ALL, KERNEL] = ['reboot-hypervisors', 'kernel new'];
const [A1, A2] = ['migrations to a1', 'migrations to a2'];
/** In the order of their reboots. The letter is the kind. */
const HOSTS = ['a1', 'b1', 'a2', 'a3'].map((name, at) => ({ name, kernel: 'new', kind: name[0], at }));
const UNTRIED = { isKernelUntried: true };

function guest(
  hypervisor: string,
  kind: Suspicion['kind'] | 'booted',
  { isKernelUntried = false, ...more }: Partial<Suspicion & typeof UNTRIED> = {},
): WatchedServer {
  const check = expectSigns([], { isRestart: kind.endsWith('booted'), isKernelUntried }, 0);
  const server = {
    id: `${kind} on ${hypervisor}`,
    name: 'web',
    work: 'moved',
    hypervisor,
    since: 0,
    run: 'run',
  } as const;
  if (kind === 'booted') return { ...server, signs: { ...check, state: 'alive' } };
  return {
    ...server,
    signs: { ...check, state: 'missing' },
    suspicion: { kind, missing: ['heartbeat'], noticedAt: NOW, told: 'nobody', ...more },
  };
}

function stopped(servers: readonly WatchedServer[], breakers = new Map<string, Breaker>()): string[] {
  return decideSignStops({ servers, hosts: HOSTS, breakers, now: NOW }).map(({ breaker }) => breaker);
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
  ['a late loss on an untried kernel', [guest('a1', 'vanished', UNTRIED)], [A1, KERNEL]],
  ['a late loss on a tried kernel', [guest('a1', 'vanished')], []],
  ['two late losses', [guest('a1', 'vanished'), guest('a2', 'vanished')], [ALL, KERNEL]],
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

it('does not open a breaker again that an operator has reset since', () => {
  const reset = new Map<string, Breaker>([[KERNEL, { state: 'closed', since: NOW, why: 'it is fine' }]]);

  expect(stopped([guest('a1', 'not-back', UNTRIED)], reset)).toEqual([A1]);
});
