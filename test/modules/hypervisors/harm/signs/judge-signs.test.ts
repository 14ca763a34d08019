import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  advanceCheck,
  expectSigns,
  isReadingDue,
  listPresentSigns,
  type SignReading,
  toSuspicion,
} from '../../../../../src/modules/hypervisors/harm/signs/judge-signs.ts';
import {
  isAnyTunnelUp,
  listConnectedPorts,
  showsOvn,
} from '../../../../../src/modules/hypervisors/machine/probes/open-vswitch.ts';
import type { Sign } from '../../../../../src/modules/hypervisors/tables/signs-of-life.ts';

const START = 1_800_000_000;
const at = (second: number) => ({ now: (START + second) * 1000, settings: { pollMs: 2000 } });
const beat = (second: number, clockOffset = 0) => ({
  heartbeatSeconds: second < 10 ? 0 : START + clockOffset + second - (second % 10),
});

type Guest = (second: number) => SignReading;

/** Reads the guest whenever that is due, until there is a verdict. */
function follow(before: readonly Sign[], guest: Guest, { isRestart = false, everySeconds = 1 } = {}) {
  let check = advanceCheck(expectSigns(before, { isRestart }, at(0).now), guest(0), at(0));
  for (let second = 0; check.state === 'awaited' && second < 3600; second += everySeconds)
    if (isReadingDue(check, at(second))) check = advanceCheck(check, guest(second), at(second));
  return { check, verdict: [check.state, check.readAt / 1000 - START] };
}

it.for<[string, Sign[], Guest, string, number]>([
  ['beats', ['heartbeat'], beat, 'alive', 11],
  ['never beats', ['heartbeat'], () => beat(0), 'missing', 120],
  ['keeps the heartbeat with which it came', ['heartbeat'], () => beat(10), 'missing', 120],
  ['had no heartbeat before', ['ports'], () => ({ ...beat(0), arePortsActive: true }), 'alive', 0],
  [
    'gets its port at the last moment',
    ['ports'],
    (second) => ({ arePortsActive: second > 119 }),
    'alive',
    120,
  ],
  [
    'has only packets and a tunnel',
    ['packets', 'tunnels'],
    () => ({ hasSentPackets: true, isAnyTunnelUp: true }),
    'unknown',
    0,
  ],
  ['cannot be read', ['heartbeat', 'ports'], () => ({}), 'unknown', 69],
  [
    'hangs, and cannot be read at first',
    ['heartbeat'],
    (second) => (second < 11 ? {} : beat(0)),
    'missing',
    150,
  ],
])('judges a migrated guest that %s', ([, before, guest, ...verdict]) => {
  expect(follow(before, guest).verdict).toEqual(verdict);
});

it.for<[string, Sign[], Guest, string]>([
  [
    'stays in its initramfs',
    ['packets', 'heartbeat'],
    (second) => ({ ...beat(second), hasSentPackets: false }),
    'not-booted',
  ],
  ['has no counters and no longer beats', ['heartbeat'], () => beat(0), 'not-booted'],
  ['has no counters and beats', ['heartbeat'], beat, 'unknown'],
  ['has never sent anything', [], () => ({ hasSentPackets: false }), 'unknown'],
  ['takes nine minutes to boot', ['packets'], (second) => ({ hasSentPackets: second > 540 }), 'alive'],
  [
    'boots without its port',
    ['packets', 'ports'],
    () => ({ hasSentPackets: true, arePortsActive: false }),
    'vanished',
  ],
])('judges a restarted guest that %s', ([, before, guest, expected]) => {
  const { check } = follow(before, guest, { isRestart: true });

  expect(check.state === 'missing' ? toSuspicion(check).kind : check.state).toBe(expected);
});

it('tells a living guest from a hung one with any clock, however rarely it is read', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: -86_400, max: 86_400 }),
      fc.integer({ min: 1, max: 600 }),
      (offset, everySeconds) => {
        const judge = (guest: Guest) => follow(['heartbeat'], guest, { everySeconds }).check.state;
        expect([judge((second) => beat(second, offset)), judge(() => beat(10, offset))]).toEqual([
          'alive',
          'missing',
        ]);
      },
    ),
  );
});

it('does not take a heartbeat that has changed long ago for life', () => {
  const { check } = follow(['heartbeat'], (second) => beat(Math.min(second, 20)), { everySeconds: 65 });

  expect(check.state).toBe('missing');
});

it('keeps a sign missing while it cannot be read', () => {
  const { check } = follow(['ports'], () => ({ arePortsActive: false }));

  expect(
    [{}, { arePortsActive: true }].map((reading) => advanceCheck(check, reading, at(900)).state),
  ).toEqual(['missing', 'alive']);
});

it('expects no heartbeat of a guest that was already hanging', () => {
  expect([15, 100].map((second) => listPresentSigns(beat(10), at(second).now))).toEqual([['heartbeat'], []]);
});

it.for([
  [['remote_state=down, state=down', 'remote_state=up, state=up'], true],
  [['remote_state=up, state=down', 'remote_state=down, state=init'], false],
  [['', ''], undefined],
] as const)('judges the tunnels %j', ([tunnels, expected]) => {
  const stdout = tunnels.map((status) => `bfd_status          : {${status}}\n`).join('\n');

  expect(isAnyTunnelUp({ exit: 0, stdout })).toBe(expected);
});

it.for([
  ['is running', 'bfd_status          : {}', ['35ab-1', 'ee91-2']],
  ['has been stopped', '', []],
] as const)('lists the connected ports of a host whose ovn-controller %s', ([, tunnels, expected]) => {
  const ports = [
    'iface-id="35ab-1", iface-status=active, ovn-installed="true", ovn-installed-ts="1798891477009"',
    'iface-id=ee91-2, ovn-installed="true"',
    'iface-id="79c2-3", iface-status=active',
    'iface-status=active, ovn-installed="true"',
  ].map((ids) => `external_ids        : {${ids}}`);

  expect(listConnectedPorts({ exit: 0, stdout: [tunnels, ...ports].join('\n\n') })).toEqual(expected);
});

it.for([
  ['has Geneve tunnels', 0, 'bfd_status          : {}', true],
  ['has a port that OVN has marked', 0, 'external_ids        : {iface-id=a, ovn-installed="true"}', true],
  ['runs ML2/OVS', 0, 'external_ids        : {iface-id=a, iface-status=active}', false],
  ['lacks the sudo rule', 1, '', false],
] as const)('decides whether a host that %s can confirm a port', ([, exit, stdout, expected]) => {
  expect(showsOvn({ exit, stdout })).toBe(expected);
});

it.for<[string, Guest, true | undefined]>([
  ['beats', beat, true],
  ['hangs', (second) => (second === 0 ? {} : beat(10)), undefined],
])('decides whether only the status of a port speaks against a guest that %s', ([, guest, expected]) => {
  const { check } = follow(['heartbeat', 'ports'], (second) => ({
    ...guest(second),
    arePortsActive: false,
    isPortUnconfirmed: true,
  }));

  expect([check.state, toSuspicion(check).isPortUnconfirmed]).toEqual(['missing', expected]);
});

it('gives a guest with a device 30 minutes for its boot', () => {
  const check = { ...expectSigns(['packets'], { isRestart: true }, at(0).now), hasDevice: true } as const;

  const states = [1799, 1800].map(
    (second) => advanceCheck(check, { hasSentPackets: false }, at(second)).state,
  );

  expect(states).toEqual(['awaited', 'missing']);
});
