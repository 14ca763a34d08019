/** Selection of the hypervisors that are worth emptying ahead of a reboot campaign. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import {
  type RebootCandidatesInput,
  rebootCandidates,
} from '../../../src/modules/defragment/reboot-candidates.ts';
import { startLimitSettings } from '../../../src/modules/hypervisors/options/start-limit-options.ts';
import { NO_START_LIMITS } from '../../../src/modules/hypervisors/planner/start-limits.ts';
import type { Hypervisor } from '../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, needsNone, needsReboot } from '../../support/builders.ts';
import { NO_EXCLUSIONS, rulesWith } from '../../support/plan-input.ts';

function worth(hypervisors: readonly Hypervisor[], more: Partial<RebootCandidatesInput> = {}) {
  const fleet = { takenAt: '2026-11-24T22:00:00Z', hypervisors, servers: [], groups: [] };
  const needs = Object.fromEntries(hypervisors.map(({ name }) => [name, needsReboot()]));
  return rebootCandidates({
    rules: rulesWith(),
    fleet,
    needs,
    exclusions: NO_EXCLUSIONS,
    startLimits: NO_START_LIMITS,
    ...more,
  });
}

const TWO = [hypervisor('hv1'), hypervisor('hv2')];

it.each<{ what: string; hypervisors?: Hypervisor[]; more?: Partial<RebootCandidatesInput>; names: string[] }>(
  [
    { what: 'includes hypervisors that need a reboot', names: ['hv1', 'hv2'] },
    {
      what: 'excludes hypervisors that need no reboot or could not be checked',
      more: { needs: { hv1: needsNone(), hv2: { need: 'unclear', why: 'no answer' } } },
      names: [],
    },
    {
      what: 'excludes disabled hypervisors',
      hypervisors: [hypervisor('hv1', { disabled: 'disk swap' }), hypervisor('hv2')],
      names: ['hv2'],
    },
    {
      what: 'excludes hypervisors that are down',
      hypervisors: [hypervisor('hv1', { up: false }), hypervisor('hv2')],
      names: ['hv2'],
    },
    {
      what: 'excludes hypervisors that would install a stopped kernel',
      more: {
        needs: { hv1: Object.assign(needsReboot(), { kernelAfterUpdate: '6.1.0-29' }), hv2: needsReboot() },
        exclusions: {
          ...NO_EXCLUSIONS,
          breakers: { 'kernel 6.1.0-29': { state: 'open', since: 0, why: 'hv3 crashed' } },
        },
      },
      names: ['hv2'],
    },
    {
      what: 'excludes claimed hypervisors',
      more: {
        exclusions: {
          ...NO_EXCLUSIONS,
          claims: {
            hv1: {
              by: 'kim',
              reason: 'disk swap',
              since: Date.parse('1970-01-01'),
              until: Date.parse('2099-01-01'),
            },
          },
        },
      },
      names: ['hv2'],
    },
    {
      what: 'includes every hypervisor that its ring would admit on its own',
      more: { startLimits: { ...NO_START_LIMITS, rings: [{ hypervisors: 1 }, 'all'] } },
      names: ['hv1', 'hv2'],
    },
    {
      what: 'includes only hypervisors of the current ring',
      hypervisors: [hypervisor('hv1', { aggregates: ['canary'] }), hypervisor('hv2')],
      more: { startLimits: { ...NO_START_LIMITS, rings: [{ aggregate: 'canary' }, 'all'] } },
      names: ['hv1'],
    },
    {
      what: 'is empty if the reboot budget is used up',
      more: { startLimits: { ...NO_START_LIMITS, budgets: [{ per: 'window', atMost: 0 }] } },
      names: [],
    },
  ],
)(
  'selects the hypervisors that are worth emptying for a reboot ($what)',
  ({ hypervisors = TWO, more = {}, names }) => {
    expect(worth(hypervisors, more).names).toEqual(names);
  },
);

it.for<[string, Partial<RebootCandidatesInput['startLimits']>, number]>([
  ['no rule', {}, 2],
  ['a first ring of one', { rings: [{ hypervisors: 1 }, 'all'] }, 1],
  ['a budget of one', { budgets: [{ per: 'window', atMost: 1 }] }, 1],
])('counts the places of a night with %s', ([, limits, places]) => {
  expect(worth(TWO, { startLimits: { ...NO_START_LIMITS, ...limits } }).places).toBe(places);
});

it('does work in proportion to the size of the cloud with the default rings', () => {
  const { rings, ringDays } = z.object(startLimitSettings).parse({});
  const countLookUps = (size: number): number => {
    const hypervisors = Array.from({ length: size }, (_, index) => hypervisor(`hv${index}`));
    let count = 0;
    const needs = new Proxy(Object.fromEntries(hypervisors.map(({ name }) => [name, needsReboot()])), {
      get(all, name: string) {
        count += 1;
        return all[name];
      },
    });

    const found = worth(hypervisors, { needs, startLimits: { ...NO_START_LIMITS, rings, ringDays } });

    expect([found.names.length, found.places]).toEqual([size, 2]);
    return count;
  };

  expect(countLookUps(700)).toBeLessThan(11 * countLookUps(70));
});
