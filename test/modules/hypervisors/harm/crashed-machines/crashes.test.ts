/** When a kernel is proven, which crash stops it, and what its machines mean for the health check. */
import { expect, it } from 'vitest';
import type { Breaker } from '../../../../../src/core/breakers/breakers.ts';
import { NOTHING_WRONG } from '../../../../../src/modules/hypervisors/harm/cloud-health/health-check.ts';
import {
  listIgnoredHosts,
  withoutDownSinceReboot,
} from '../../../../../src/modules/hypervisors/harm/cloud-health/rebooted-hosts.ts';
import {
  listOpenCrashes,
  listUntoldSilences,
  stopsRollout,
  whoShouldKnow,
} from '../../../../../src/modules/hypervisors/harm/crashed-machines/crashes.ts';
import { stageOn } from '../../../../../src/modules/hypervisors/harm/trial/watched-boots.ts';
import type { Claims } from '../../../../../src/modules/hypervisors/tables/claims.ts';
import type { Silence, WatchedBoot } from '../../../../../src/modules/hypervisors/tables/watched-machines.ts';
import {
  claimUntil,
  crashAt,
  hoursAgo,
  KERNEL,
  NOW,
  watched,
  witnesses,
} from '../../support/watched-machines.ts';

it.for<[string, Partial<WatchedBoot>, boolean]>([
  ['has had guests for a day', { guestsSince: hoursAgo(24) }, true],
  ['has had guests for less than a day', { guestsSince: hoursAgo(23) }, false],
  ['is empty', { guestsSince: undefined }, false],
  ['runs another kernel', { kernel: 'other' }, false],
  ['crashed within its first day', { guestsSince: hoursAgo(30), crashes: [crashAt(10)] }, false],
  ['crashed after its first day', { guestsSince: hoursAgo(40), crashes: [crashAt(10)] }, true],
  ['was taken down within its first day', { guestsSince: hoursAgo(30), endedAt: hoursAgo(10) }, false],
])('decides whether a kernel is proven if its twentieth machine %s', ([, boot, expected]) => {
  const machines = { ...witnesses(19), last: watched({ guestsSince: hoursAgo(48), ...boot }) };

  expect(stageOn('hv', { ...machines, hv: watched() }, NOW) === 'proven').toBe(expected);
});

it.for<[string, Partial<WatchedBoot>, boolean[]]>([
  ['has been down for two days', { bootId: undefined, crashes: [crashAt(48)] }, [true]],
  ['is back after a crash today', { crashes: [crashAt(48), crashAt(23)] }, [false]],
  ['is back after a crash yesterday', { crashes: [crashAt(25)] }, []],
  ['is back after a crash that has opened a breaker', { crashes: [{ ...crashAt(2), isBlamed: true }] }, []],
  ['is no longer watched', { bootId: undefined, crashes: [crashAt(48)], endedAt: hoursAgo(3) }, []],
])('decides whether operators should look at a machine that %s', ([, boot, areDown]) => {
  expect(listOpenCrashes({ hv1: watched(boot) }, NOW).map(({ isDown }) => isDown)).toEqual(areDown);
});

it.for<[string, { crashedAgo: number; isRecurring?: true; silentFor: number }, boolean]>([
  ['has crashed once', { crashedAgo: 2, silentFor: 0.1 }, true],
  ['is known to keep crashing', { crashedAgo: 2, isRecurring: true, silentFor: 0.1 }, false],
  ['keeps crashing, and stays away', { crashedAgo: 2, isRecurring: true, silentFor: 0.5 }, true],
  ['kept crashing yesterday', { crashedAgo: 25, isRecurring: true, silentFor: 0.1 }, true],
])('decides whether to mail the silence of a machine that %s', ([, facts, isMailed]) => {
  const { crashedAgo, isRecurring, silentFor } = facts;
  const at = hoursAgo(silentFor);
  const silence = { at, noticedAt: at, isBlamed: false, run: 'run', guests: [], told: 'nobody' } as const;
  const machine = watched({ crashes: [{ ...crashAt(crashedAgo), isReported: true, isRecurring }] });

  expect(listUntoldSilences({ hv1: { ...machine, silence } }, NOW)).toHaveLength(isMailed ? 1 : 0);
});

it.for<[string, number, Partial<Silence>, Silence['told']]>([
  ['alone for 20 minutes', 0.33, {}, 'operators'],
  ['alone for half an hour', 0.5, {}, 'owners'],
  ['without guests', 5, { guests: [] }, 'operators'],
  ['with others for almost three hours', 2.9, { isShared: true, witnesses: ['hv2'] }, 'operators'],
  ['with others for three hours', 3, { isShared: true, witnesses: ['hv2'] }, 'owners'],
  ['with others that have come back from a power cut', 0.5, { isShared: true }, 'owners'],
  ['with others, and whose owners have been told', 1, { witnesses: ['hv2'], told: 'owners' }, 'owners'],
])('decides who hears of a machine that has been silent %s', ([, hours, facts, expected]) => {
  const at = hoursAgo(hours);
  const guests = [{ id: 'web' } as Silence['guests'][number]];
  const silence = { at, noticedAt: at, isBlamed: false, run: 'run', guests, told: 'operators' } as const;

  expect(whoShouldKnow({ ...silence, ...facts }, NOW)).toBe(expected);
});

it('says that a machine is back, if only its latest check has found it down', () => {
  const machines = { hv1: watched({ crashes: [{ ...crashAt(30), isBlamed: true }] }) };

  expect(listOpenCrashes(machines, NOW, () => true)).toMatchObject([{ name: 'hv1', isDown: false }]);
});

const resetAt = (hours: number): Breaker => ({
  state: 'closed',
  since: hoursAgo(hours),
  why: 'power cut',
});

it.for<[string, { proven?: false; other?: Partial<WatchedBoot>; breaker?: Breaker }, boolean]>([
  ['of an unproven kernel', { proven: false }, true],
  ['from before the reset of an unproven kernel', { proven: false, breaker: resetAt(1) }, false],
  ['after the reset of an unproven kernel', { proven: false, breaker: resetAt(3) }, true],
  ['that is alone on a proven kernel', {}, false],
  ['that is the second within a day', { other: { crashes: [crashAt(25)] } }, true],
  ['that is the second within two days', { other: { crashes: [crashAt(27)] } }, false],
  ['that follows one with another kernel', { other: { kernel: 'other', crashes: [crashAt(5)] } }, false],
  [
    'that follows one from before the reset',
    { other: { crashes: [crashAt(5)] }, breaker: resetAt(3) },
    false,
  ],
  ['of a kernel that is already stopped', { breaker: { ...resetAt(3), state: 'open' } }, true],
])('decides whether the rollout stops at a crash %s', ([, { proven = true, other, breaker }, expected]) => {
  const crash = crashAt(2);
  const machines = {
    ...witnesses(proven ? 20 : 19),
    hv1: watched({ crashes: [crash] }),
    hv2: watched(other),
  };

  expect(stopsRollout({ ...crash, kernel: KERNEL }, machines, breaker)).toBe(expected);
});

it.for<[string, hosts: number, hours: number, guestsMs: number, boolean]>([
  ['tried, and has run for 99.5 host-days', 199, 12, 0, true],
  ['tried, and has run for 100 host-days', 200, 12, 0, false],
  ['on trial, and has run for 100 host-days', 200, 12, Infinity, true],
  ['tried, and has run on 249 hosts for an hour', 249, 1, 0, true],
  ['tried, and has run on 250 hosts for an hour', 250, 1, 0, false],
  ['on trial, and has run on 250 hosts for an hour', 250, 1, Infinity, true],
])('decides whether one crash stops an update that is %s', ([, hosts, hours, guestsMs, expected]) => {
  const crash = crashAt(0);
  const boot = { trial: { kind: 'a', hosts: 2, guestsMs }, guestsSince: hoursAgo(hours) };
  const machines = Object.fromEntries(
    Array.from({ length: hosts }, (_, i) => [
      `hv${i}`,
      watched({ ...boot, crashes: i === 0 ? [crash] : [] }),
    ]),
  );

  expect(stopsRollout({ ...crash, name: 'hv0', kernel: KERNEL }, machines, undefined)).toBe(expected);
});

it.for<[crashes: number, hosts: number, others: number, boolean]>([
  [2, 249, 300, true],
  [2, 250, 0, false],
  [3, 250, 0, true],
  [3, 700, 0, false],
  [4, 700, 0, true],
])(
  'decides whether %i crashes in a day stop an update on %i hosts, beside %i without it',
  ([crashes, hosts, others, expected]) => {
    const crash = crashAt(2);
    const named = (prefix: string, length: number, boot: Partial<WatchedBoot>) =>
      Object.fromEntries(Array.from({ length }, (_, i) => [prefix + i, watched(boot)]));
    const machines = {
      ...witnesses(hosts - crashes),
      ...named('crashed', crashes, { crashes: [crash] }),
      ...named('other', others, { kernel: 'other' }),
    };

    expect(stopsRollout({ ...crash, kernel: KERNEL }, machines, undefined)).toBe(expected);
  },
);

it.for<[string, number, boolean, boolean]>([
  ['stops no update alone', 0, false, false],
  ['stops an unproven update if a second machine has gone down too', 0, true, true],
  ['stops no proven update', 20, true, false],
])('a reboot that may have been no crash %s', ([, others, hasSecond, expected]) => {
  const crash = { ...crashAt(1), isUncertain: true } as const;
  const machines = {
    ...witnesses(others),
    hv1: watched({ crashes: [crash] }),
    hv2: watched({ crashes: hasSecond ? [crash] : [] }),
  };

  expect(stopsRollout({ ...crash, name: 'hv1', kernel: KERNEL }, machines, undefined)).toBe(expected);
});

interface Case {
  readonly service?: string;
  readonly boot?: Partial<WatchedBoot>;
  readonly claimedUntil?: number;
  readonly others?: number;
}

function site({ boot, claimedUntil, others = 0 }: Case) {
  const claims: Claims = claimedUntil === undefined ? {} : { hv1: claimUntil(claimedUntil) };
  return { machines: { ...witnesses(others), 'hv1.example.org': watched(boot) }, claims, now: NOW };
}

it.for<[string, Case, boolean]>([
  ['came back after the reboot', {}, false],
  ['was already down before the reboot', { service: 'neutron-l3-agent on hv1' }, true],
  ['is on a host that was not rebooted', { service: 'nova-compute on hv2' }, true],
  ['is on a host that was rebooted eight days ago', { boot: { since: hoursAgo(8 * 24) } }, true],
  ['is on a host that has crashed', { boot: { bootId: undefined } }, true],
  ['is on a claimed host', { claimedUntil: -1 }, true],
  ['is on a host whose claim has ended', { claimedUntil: 1 }, false],
  ['is on a proven kernel', { others: 20 }, true],
])('decides whether the baseline accepts a dead service that %s', ([, given, isAccepted]) => {
  const downServices = [given.service ?? 'nova-compute on hv1'];

  const baseline = withoutDownSinceReboot({ ...NOTHING_WRONG, downServices }, site(given));

  expect(baseline.downServices).toEqual(isAccepted ? downServices : []);
});

it.for<[string, Case, string[]]>([
  ['is well', {}, []],
  ['is claimed', { claimedUntil: -1 }, ['hv1']],
  ['was claimed', { claimedUntil: 1 }, []],
  [
    'is down after a crash that stops nothing',
    { boot: { bootId: undefined, crashes: [crashAt(1)] } },
    ['hv1.example.org'],
  ],
  ['is back after such a crash', { boot: { crashes: [crashAt(1)] } }, []],
  [
    'is down after a crash that stops its kernel',
    { boot: { bootId: undefined, crashes: [{ ...crashAt(1), isBlamed: true }] } },
    [],
  ],
])('decides whether the health check ignores a host that %s', ([, given, excused]) => {
  expect(listIgnoredHosts(site(given))).toEqual(excused);
});
