/** Which hosts have a ticket, and when it is closed. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';
import {
  type FaultRecords,
  findHostFault,
  isBack,
} from '../../../../src/modules/hypervisors/watch/failed-hosts.ts';
import type { ServiceState } from '../../../../src/modules/openstack/fleet/cloud.ts';

const NOW = Date.UTC(2027, 0, 13);
const run = 'reboot-hypervisors~20270112T223000Z~hv1';
const record = { at: NOW, verdict: Verdict.failed, why: 'broken', kernel: '6.1', run, took: [] } as const;
const boot = {
  kind: 'hypervisor',
  kernel: '6.1',
  since: NOW - HOUR_MS,
  run,
  services: [],
  crashes: [],
} as const;
const silence = { at: NOW, noticedAt: NOW, isBlamed: false, run, guests: [], told: 'operators' } as const;
const healed = { kind: 'healed', failedAt: NOW, since: NOW } as const;
const UP = { up: true, heardAt: '' };

it.for<[string, FaultRecords, boolean | undefined]>([
  ['has failed', { record }, true],
  ['awaits a second look', { record: { ...record, awaitsSecondLook: true } }, false],
  ['has not come back', { record: { ...record, awaitsSecondLook: true, wasAway: true } }, true],
  ['has crashed', { machine: { boot } }, true],
  ['is silent', { machine: { silence } }, true],
  ['is silent together with others', { machine: { silence: { ...silence, witnesses: ['hv2'] } } }, false],
  ['is running', { machine: { boot: { ...boot, bootId: '1' } } }, undefined],
])('a host that %s opens a ticket only if its fault is alarming', ([, facts, isAlarming]) => {
  expect(findHostFault(facts, NOW)?.isAlarming).toBe(isAlarming);
});

const returned = { ...record, verdict: Verdict.returnedToService };

it.for<[string, boolean, FaultRecords, ServiceState | undefined]>([
  ['its run has returned it', true, { record: returned }, UP],
  ['a person has repaired and enabled it', true, { record, check: { ...healed, isEnabled: true } }, UP],
  ['its silence has ended', true, { machine: { silence: { ...silence, endedAt: NOW } } }, UP],
  [
    'it is a controller that answers',
    true,
    { machine: { boot: { ...boot, kind: 'controller', bootId: '2' } } },
    undefined,
  ],
  ['it is repaired but disabled', false, { record, check: { ...healed, isEnabled: false } }, UP],
  ['a person has taken it over', false, { record: returned }, { ...UP, disabled: 'repair' }],
  ['Nova does not answer', false, { record: returned }, undefined],
  [
    'its watch has run out',
    false,
    { machine: { boot: { ...boot, since: NOW - 8 * DAY_MS } } },
    { ...UP, up: false },
  ],
])('if %s, a host is back: %s', ([, expected, facts, service]) => {
  expect(isBack(facts, service, NOW)).toBe(expected);
});
