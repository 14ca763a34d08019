/** Plans for hypervisors that get a new system, and for the patches beside them. */
import { describe, expect, it } from 'vitest';
import { placeGuests } from '../../../../src/modules/hypervisors/drain/targets/target-ranks.ts';
import { roomRules } from '../../../../src/modules/hypervisors/options/capacity-options.ts';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootNeed } from '../../../../src/modules/hypervisors/tables/reboot-need.ts';
import { FleetDraft } from '../../../../src/modules/openstack/fleet/fleet-draft.ts';
import { needsReboot } from '../../../support/builders.ts';
import { question } from '../support/plan-question.ts';

const NEW_SYSTEM = {
  ...needsReboot(),
  reinstall: { seconds: 5400, hindrances: [] },
  brings: { previousKernel: '', added: ['system rocky 10*'], kept: [] },
} as RebootNeed;
const OFF = { status: 'SHUTOFF' } as const;

describe('the plan for a hypervisor that is erased', () => {
  it('comes after every patch, and adds the time of the command', () => {
    const { order } = planReboots(
      question({ hv1: {}, hv2: { a: 8 }, hv3: {} }, { needs: { hv1: NEW_SYSTEM, hv2: needsReboot() } }),
    );
    expect(order.map(({ name }) => name)).toEqual(['hv2', 'hv1']);
    const [asPatch] = planReboots(question({ hv1: {}, hv3: {} }, { needs: { hv1: needsReboot() } })).order;
    expect(order[1]!.needSeconds).toBe(asPatch!.needSeconds + 5400);
  });

  it('needs room for stopped servers, which a patch does not', () => {
    const plan = (need: RebootNeed) =>
      planReboots(
        question({ hv1: { a: 100 }, hv2: { b: 100 } }, { needs: { hv1: need }, servers: { a: OFF } }),
      );
    expect(plan(needsReboot()).order).toHaveLength(1);
    expect(plan(NEW_SYSTEM)).toMatchObject({ order: [], held: [{ name: 'hv1', lacksRoom: true }] });
  });

  it.for([
    ['is suspended', { status: 'SUSPENDED' }],
    ['is stopped and locked', { ...OFF, locked: true }],
    ['has a GPU', { pinned: 'PCI device of class gpu' }],
    ['prefers a shutdown', { metadata: { 'nightshift:drain': 'stop' } }],
  ] as const)('names a server that %s, and does not wait for it', ([, a]) => {
    const input = question({ hv1: { a: 8 }, hv2: {} }, { needs: { hv1: NEW_SYSTEM }, servers: { a } });
    expect(planReboots({ ...input, policy: { ...input.policy, wait: true } })).toMatchObject({
      order: [],
      waits: [],
      held: [{ reasons: [{ facts: { servers: [{ name: 'a', cause: { code: 'would-be-erased' } }] } }] }],
    });
  });
});

it.for([
  ['is due itself', { pending: ['old', 'new'] }, 'old'],
  ['is done, if the source keeps its QEMU', { pending: ['old'], keepingQemu: ['source'] }, 'old'],
  [
    'awaits the guests of its trial',
    { pending: ['old'], keepingQemu: ['source'], awaitingGuests: ['new'] },
    'old',
  ],
  ['is done, if the source gets that QEMU too', { pending: ['old'] }, 'new'],
] as const)(
  'chooses between an older QEMU and a newer one that %s',
  ([, { pending, ...avoided }, expected]) => {
    const hosts = {
      source: { version: 9_001_000 },
      old: { version: 9_001_000 },
      new: { version: 10_000_000 },
    };
    const input = question({ source: { a: 8 }, old: { b: 32 }, new: {} }, { hosts });
    const draft = new FleetDraft(input.fleet);
    const rules = {
      ...roomRules(input.rules).reach,
      ...input.avoided,
      ...avoided,
      pending: new Set(pending),
    };
    expect(placeGuests(draft, draft.host('source'), draft.serversOn('source'), rules)?.get('a')).toBe(
      expected,
    );
  },
);
