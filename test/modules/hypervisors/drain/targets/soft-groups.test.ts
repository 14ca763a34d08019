/** Soft server groups in plans, in parallel drains and when room is made. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { parallelRulesOf } from '../../../../../src/modules/hypervisors/campaign/planning/campaign-rules.ts';
import {
  mayLeaveToScheduler,
  placeGuests,
} from '../../../../../src/modules/hypervisors/drain/targets/target-ranks.ts';
import { campaignSettings } from '../../../../../src/modules/hypervisors/options/campaign-options.ts';
import { nextDrain } from '../../../../../src/modules/hypervisors/planner/parallel/parallel-scheduler.ts';
import { planReboots, projectDrains } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import { PlannedFleet } from '../../../../../src/modules/hypervisors/planner/room/planned-fleet.ts';
import { FleetDraft } from '../../../../../src/modules/openstack/fleet/fleet-draft.ts';
import { ANYWHERE } from '../../../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { group } from '../../../../support/builders.ts';
import { NONE_AVOIDED, rulesWith } from '../../../../support/plan-input.ts';
import { upTo } from '../../../../support/property-runs.ts';
import { NEW, OLD, question, type Site } from '../../support/plan-question.ts';

type Load = Parameters<typeof question>[0];

const apart = (...members: string[]) => ({
  groups: [group('apart', members, { policy: 'soft-anti-affinity' })],
});
const near = (...members: string[]) => ({ groups: [group('near', members, { policy: 'soft-affinity' })] });
const PREFERENCES = { ...ANYWHERE, ...NONE_AVOIDED, pending: new Set<string>() };

/** The target of each server that moves, as the plan has it. */
function plan(load: Load, site: Site): Record<string, string> | undefined {
  const drain = new PlannedFleet(question(load, { needs: {}, ...site })).findDrain('from');
  const firstMoves = drain?.firstMoves.map(({ server, to }) => [server.id, to] as const) ?? [];
  return drain && Object.fromEntries([...firstMoves, ...drain.places]);
}

describe('a member of a soft group', () => {
  it.each<[string, Load, Site, Record<string, string>]>([
    [
      'avoids an emptier target with a member',
      { from: { m1: 8 }, a: { m2: 8 }, b: { x: 64 } },
      apart('m1', 'm2'),
      { m1: 'b' },
    ],
    [
      'would rather move twice',
      { from: { m1: 8 }, a: { m2: 8 }, b: { x: 64 } },
      { ...apart('m1', 'm2'), avoid: ['b'] },
      { m1: 'b' },
    ],
    [
      'would rather join a member than change its CPU',
      { from: { m1: 8 }, a: { m2: 8 }, b: {} },
      { ...apart('m1', 'm2'), hosts: { from: OLD, a: OLD, b: NEW } },
      { m1: 'a' },
    ],
    [
      'joins a member if nothing else has room',
      { from: { m1: 8 }, a: { m2: 8 }, b: { x: 124 } },
      apart('m1', 'm2'),
      { m1: 'a' },
    ],
    [
      'joins the fewest members, even if it then moves twice',
      { from: { m1: 8 }, a: { m2: 8, m3: 8 }, b: { m4: 64 } },
      { ...apart('m1', 'm2', 'm3', 'm4'), avoid: ['b'] },
      { m1: 'b' },
    ],
    [
      'avoids a stopped member',
      { from: { m1: 8 }, a: { m2: 8 }, b: { x: 64 } },
      { ...apart('m1', 'm2'), servers: { m2: { status: 'SHUTOFF' } } },
      { m1: 'b' },
    ],
    [
      'parts from a member that leaves with it',
      { from: { m1: 8, m2: 8 }, a: {}, b: { x: 64 } },
      apart('m1', 'm2'),
      { m1: 'a', m2: 'b' },
    ],
    [
      'gets the only gap without a member before a larger guest does',
      { from: { m1: 8, large: 60 }, a: { x: 64 }, b: { m2: 66 } },
      apart('m1', 'm2'),
      { m1: 'a', large: 'b' },
    ],
    [
      'leaves that gap to a guest that fits nowhere else',
      { from: { m1: 8, large: 60 }, a: { x: 64 }, b: { m2: 100 } },
      apart('m1', 'm2'),
      { m1: 'b', large: 'a' },
    ],
    [
      'leaves that gap to a guest that would have to change its CPU',
      { from: { m1: 8, large: 60, other: 60 }, a: { x: 64 }, b: { m2: 112 }, c: {} },
      { ...apart('m1', 'm2'), hosts: { from: OLD, a: OLD, b: OLD, c: NEW } },
      { m1: 'b', large: 'a', other: 'c' },
    ],
    [
      'joins the others under soft affinity',
      { from: { m1: 8 }, a: { x: 8 }, b: { m2: 64 } },
      near('m1', 'm2'),
      { m1: 'b' },
    ],
    [
      'joins most of the others under soft affinity',
      { from: { m1: 8 }, a: { m2: 8 }, b: { m3: 32, m4: 32 } },
      near('m1', 'm2', 'm3', 'm4'),
      { m1: 'b' },
    ],
    [
      'goes where its whole group fits under soft affinity',
      { from: { m1: 16, m2: 16 }, a: { x: 104 }, b: { y: 90 } },
      { ...near('m1', 'm2'), avoid: ['b'] },
      { m1: 'b', m2: 'b' },
    ],
    [
      'parts from its group under soft affinity if that fits nowhere',
      { from: { m1: 20, m2: 16 }, a: { x: 104 }, b: { y: 110 } },
      near('m1', 'm2'),
      { m1: 'a', m2: 'b' },
    ],
  ])('%s', (_, load, site, places) => {
    const draft = new FleetDraft(question(load, site).fleet);
    const preferences = { ...PREFERENCES, cpuDirection: true, pending: new Set(site.avoid) };

    const ofDrain = placeGuests(draft, draft.host('from'), draft.serversOn('from'), preferences);

    expect(Object.fromEntries(ofDrain!)).toEqual(places);
    expect(plan(load, site)).toEqual(places);
  });

  it.each([
    ['is not left to Nova’s scheduler', apart('m1', 'm2'), false],
    ['is left to Nova’s scheduler if it is the only one', apart('m1'), true],
  ])('%s', (_, site, isLeft) => {
    const draft = new FleetDraft(question({ from: { m1: 8 }, a: { m2: 8 }, b: { x: 64 } }, site).fleet);
    const drain = { guests: draft.serversOn('from'), places: new Map([['m1', 'b']]) };

    expect(mayLeaveToScheduler(draft, draft.host('from'), drain, PREFERENCES)).toBe(isLeft);
  });
});

describe('making room', () => {
  const rules = rulesWith({ makeRoom: 2 });
  const locked = (...names: string[]) => Object.fromEntries(names.map((name) => [name, { locked: true }]));

  it.each<[string, Load, Site, Record<string, string>]>([
    [
      'sends a member to a hypervisor without another',
      { from: { large: 64 }, a: { x: 60, m1: 16 }, b: { m2: 108 }, c: { y: 100 } },
      { ...apart('m1', 'm2'), servers: locked('x', 'm2', 'y') },
      { m1: 'c', large: 'a' },
    ],
    [
      'opens the gap for a member on a hypervisor without another',
      { from: { m1: 64 }, a: { m2: 60, small: 8 }, b: { x: 60, medium: 16 } },
      { ...apart('m1', 'm2'), servers: locked('m2', 'x') },
      { medium: 'a', m1: 'b' },
    ],
    [
      'moves a larger server, rather than parting a group with soft affinity',
      { from: { large: 64 }, a: { m1: 44, m2: 8, other: 16 }, b: { x: 100 } },
      { ...near('m1', 'm2'), servers: locked('x') },
      { other: 'b', large: 'a' },
    ],
    [
      'puts members together if there is no other way',
      { from: { large: 64 }, a: { x: 60, m1: 16 }, b: { m2: 108 } },
      { ...apart('m1', 'm2'), servers: locked('x', 'm2') },
      { m1: 'b', large: 'a' },
    ],
  ])('%s', (_, load, site, moves) => {
    expect(plan(load, { rules, ...site })).toEqual(moves);
  });
});

it('keeps a member away from another in a drain that starts beside others', () => {
  const asked = question({ from: { m1: 8 }, first: {}, a: { m2: 8 }, b: { x: 64 } }, apart('m1', 'm2'));
  const options = z.object(campaignSettings).parse({ parallel: { hypervisors: 2, perZone: 2 } });
  const { fleet, avoided } = asked;
  const underWay = [{ name: 'first', moves: {}, stops: [], atOnce: 1, links: [] }];
  const state = { fleet, avoided, underWay, pending: new Set(['from']), failed: [], attempted: [] };

  const next = nextDrain(['from'], state, parallelRulesOf({ options }));

  expect(next).toMatchObject({ is: 'parallel', drain: { moves: { m1: 'b' } } });
});

it.each<[string, Load, Site, string[]]>([
  [
    'no group that stays apart',
    { a: { m1: 2 }, b: { m2: 2, x: 16 }, c: { m3: 2, y: 16 }, d: {} },
    apart('m1', 'm2', 'm3'),
    [],
  ],
  [
    'a group that has to share',
    { a: { m1: 2 }, b: { m2: 2 }, c: { m3: 2 } },
    apart('m1', 'm2', 'm3'),
    ['apart'],
  ],
  ['no group that has shared before', { a: { m1: 2, m2: 2 }, b: {} }, apart('m1', 'm2'), []],
  ['no group that stays together', { a: { m1: 16, m2: 16 }, b: { x: 8 }, c: { y: 8 } }, near('m1', 'm2'), []],
])('a dry run of a round names %s', (_, load, site, names) => {
  const asked = question(load, site);

  const { plannedStrains } = projectDrains(asked, planReboots(asked).order);

  expect(plannedStrains.map(({ name }) => name)).toEqual(names);
});

it('never lets soft groups decide whether a hypervisor can be drained, or which servers are restarted', async () => {
  const guests = fc.array(fc.constantFrom(4, 8, 16, 24, 32), { minLength: 3, maxLength: 8 });
  const clouds = fc.record({
    hosts: fc.array(guests, { minLength: 3, maxLength: 5 }),
    policies: fc.array(fc.constantFrom('soft-affinity', 'soft-anti-affinity'), {
      minLength: 1,
      maxLength: 4,
    }),
    makeRoom: fc.constantFrom(0, 3),
    spare: fc.constantFrom(0, 1),
  });
  await fc.assert(
    fc.property(clouds, ({ hosts, policies, makeRoom, spare }) => {
      const load = hosts.map((sizes, host) => {
        let left = 128;
        const fitting = sizes.filter((gib) => (left -= gib) >= 0);
        return [`hv${host}`, Object.fromEntries(fitting.map((gib, i) => [`s${host}-${i}`, gib]))] as const;
      });
      const ids = load.flatMap(([, servers]) => Object.keys(servers));
      const groups = policies.map((policy, i) =>
        group(
          `g${i}`,
          ids.filter((_, n) => n % 5 === i),
          { policy },
        ),
      );
      const rules = rulesWith({ makeRoom, headroom: { hypervisors: spare, pools: [] } });
      const judge = (site: Site) => {
        const fleet = new PlannedFleet(question(Object.fromEntries(load), { rules, ...site }));
        const restarts = fleet.findDrainWithRestarts('hv0', fleet.serversOn('hv0'))?.restarts;
        return { hasRoom: fleet.findDrain('hv0') !== undefined, restarts };
      };

      expect(judge({ groups })).toEqual(judge({}));
    }),
    { numRuns: upTo(200) },
  );
});
