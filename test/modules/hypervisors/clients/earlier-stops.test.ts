/** The stops that an upgrade stores for the failures of early releases follow the rules and defaults of those releases. */
import { expect, it } from 'vitest';
import {
  decideEarlierStops,
  type EarlierFacts,
} from '../../../../src/modules/hypervisors/clients/earlier-stops.ts';
import type { Reboot } from '../../../../src/modules/hypervisors/harm/breakers/decide-stops.ts';
import { hoursAgo, KERNEL, NOW, witnesses } from '../support/watched-machines.ts';

const ALL = 'reboot-hypervisors';
const UPDATE = `kernel ${KERNEL}`;
const RINGS = { rings: [{ hypervisors: 2 }, 'all'] };

function failures(count: number, changes: Partial<Reboot> = {}): Reboot[] {
  const failure = { verdict: 'failed', at: hoursAgo(1), kernel: KERNEL, run: 'r', ...changes } as const;
  return Array.from({ length: count }, (_, i) => ({ ...failure, name: `hv${i}` }));
}

const passes = failures(5, { verdict: 'done', at: hoursAgo(5) }).map((pass) => ({
  ...pass,
  name: `${pass.name}b`,
}));
const reset = { state: 'closed', since: NOW, why: 'repaired' } as const;

it.for<[string, object, Partial<EarlierFacts>, string[]]>([
  ['two failures without settings', {}, { reboots: failures(2) }, []],
  ['three failures without settings', {}, { reboots: failures(3) }, [ALL]],
  ['three failures of last month', {}, { reboots: failures(3, { at: hoursAgo(720) }) }, []],
  ['three failures before a reset', {}, { reboots: failures(3), breakers: { [ALL]: reset } }, []],
  ['one failure with a written limit', { breaker: { failures: 1 } }, {}, [ALL]],
  ['seven failures with a share', { breaker: { percent: 5 } }, { reboots: failures(7) }, []],
  ['eight failures with a share', { breaker: { percent: 5 } }, { reboots: failures(8) }, [ALL]],
  ['a failure after the first ring', RINGS, { reboots: [...passes, ...failures(1)] }, [UPDATE]],
  ['a failure with a kernel that 19 machines run well', RINGS, { machines: witnesses(19) }, [UPDATE]],
  ['a failure with a kernel that 20 machines run well', RINGS, { machines: witnesses(20) }, []],
  ['a failure before the update', RINGS, { reboots: failures(1, { hasFailedBeforeUpdate: true }) }, []],
  ['failures that have been judged', RINGS, { reboots: failures(3, { isUnattended: true }) }, []],
])('stores the earlier stops for %s', ([, options, given, expected]) => {
  const facts = { reboots: failures(1), hosts: new Map(), breakers: {}, machines: {}, now: NOW, ...given };

  const stops = decideEarlierStops(options, facts);

  expect([...new Set(stops.map(({ breaker }) => breaker))]).toEqual(expected);
});
