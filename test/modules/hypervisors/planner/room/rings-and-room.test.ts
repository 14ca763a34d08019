/** Whole rounds on small, full clouds with several CPU generations. Each night carries out the planner's order. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Ring } from '../../../../../src/modules/hypervisors/options/start-limit-options.ts';
import { prepareInput } from '../../../../../src/modules/hypervisors/planner/prepare-input.ts';
import { planReboots } from '../../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlanInput } from '../../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { PlannedFleet } from '../../../../../src/modules/hypervisors/planner/room/planned-fleet.ts';
import { NO_START_LIMITS } from '../../../../../src/modules/hypervisors/planner/start-limits.ts';
import { hypervisor, needsNone } from '../../../../support/builders.ts';
import { upTo } from '../../../../support/property-runs.ts';
import { question } from '../../support/plan-question.ts';

const DEFAULT_RINGS: Ring[] = [{ hypervisors: 2 }, { perKind: 2 }, { hypervisors: 10 }, 'all'];
const FEATURES = ['HW_CPU_X86_AVX', 'HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F'];
/** No ring holds a round back for longer than this. */
const MOST_IDLE_NIGHTS = 2;

/** Hypervisors that are alike. `load` has the GiB of the servers on each. */
interface Kind {
  readonly generation: number;
  readonly gib: number;
  /** Default: as many as its memory allows. */
  readonly vcpus?: number;
  readonly load: readonly (readonly number[])[];
}

function cloudOf(kinds: readonly Kind[], dueAt?: number): RebootPlanInput {
  const hosts = kinds.flatMap(({ load, ...hardware }, kind) =>
    load.map((sizes, i) => ({ name: `${'abc'[kind]}${i}`, ...hardware, sizes })),
  );
  const byName = <Value>(valueOf: (host: (typeof hosts)[number]) => Value) =>
    Object.fromEntries(hosts.map((host) => [host.name, valueOf(host)]));
  const input = question(
    byName(({ name, sizes }) => Object.fromEntries(sizes.map((gib, i) => [`${name}-${i}`, gib]))),
    {
      hosts: byName(({ name, generation, gib, vcpus = gib / 4 }) => ({
        traits: FEATURES.slice(0, generation),
        capacity: { ...hypervisor(name).capacity, ramMb: gib * 1024, vcpus },
        hardware: { model: `${generation}`, cpuTraits: generation, ramGib: gib, devices: [] },
      })),
      urgencies: byName(() => (dueAt === undefined ? {} : { dueAt })),
    },
  );
  return { ...input, rules: { ...input.rules, makeRoom: 10 } };
}

/** Returns the hypervisors that the round never reaches. */
function listStranded(cloud: RebootPlanInput, rings: readonly Ring[]): string[] {
  const needs = { ...cloud.needs };
  const records = { ...cloud.exclusions.records };
  const listWaiting = () => Object.keys(needs).filter((name) => !(name in records));
  let { fleet } = cloud;
  for (let now = 0, idle = 0; idle <= MOST_IDLE_NIGHTS && listWaiting().length > 0; now += DAY_MS) {
    const startLimits = { ...NO_START_LIMITS, rings, ringDays: 0.9 };
    const exclusions = { ...cloud.exclusions, records: { ...records }, now };
    const input = { ...cloud, fleet, needs: { ...needs }, startLimits, exclusions };
    const tonight = new PlannedFleet(prepareInput(input).input);
    idle += 1;
    for (const { name } of planReboots(input).order) {
      const drain = tonight.findDrain(name);
      if (drain === undefined) continue;
      tonight.reboot(name, drain);
      needs[name] = needsNone();
      records[name] = { verdict: 'done', why: '', kernel: '6.1.0-28', run: 'r', took: [], at: now };
      idle = 0;
    }
    ({ fleet } = tonight);
  }
  return listWaiting();
}

it.each([
  ['no deadline', undefined],
  ['a near deadline', 2 * DAY_MS],
])('keeps the room of the third newer hypervisor at a site with %s and no restarts', (_, dueAt) => {
  const newer = { generation: 2, gib: 256, load: Array.from({ length: 3 }, () => [84, 84]) };
  const older = { generation: 1, gib: 128, load: [[70], [70], [70], [70]] };

  expect(listStranded(cloudOf([older, newer], dueAt), DEFAULT_RINGS)).toEqual([]);
});

it.each<[string, Kind[]]>([
  [
    'a pair of older hypervisors would lead the first ring',
    [
      { generation: 2, gib: 256, load: [[]] },
      { generation: 1, gib: 256, load: [[64], [128], [64, 64]] },
    ],
  ],
  [
    'the ring of the older kind would go before several newer hypervisors',
    [
      { generation: 1, gib: 128, load: [[64, 32], [80], [80], [80], [80]] },
      { generation: 2, gib: 256, vcpus: 32, load: [[128], [64, 64, 64], [64, 64], [], []] },
    ],
  ],
  [
    'smaller hypervisors with the same CPU would go before a large one',
    [
      { generation: 1, gib: 256, vcpus: 32, load: [[64], [128, 96]] },
      { generation: 2, gib: 128, load: [[], [64, 48], [32, 32], [32]] },
      { generation: 2, gib: 256, vcpus: 32, load: [[128], [128, 64], [64, 64]] },
    ],
  ],
  [
    'the first ring would fill the only empty hypervisor',
    [
      {
        generation: 1,
        gib: 256,
        load: [
          [64, 64, 64],
          [128, 64],
        ],
      },
      { generation: 2, gib: 256, load: [[]] },
      {
        generation: 1,
        gib: 256,
        load: [
          [128, 64],
          [64, 64, 64],
        ],
      },
    ],
  ],
])('strands no hypervisor if %s', (_, kinds) => {
  expect(listStranded(cloudOf(kinds), [])).toEqual([]);
  expect(listStranded(cloudOf(kinds), DEFAULT_RINGS)).toEqual([]);
});

const anyKind = fc
  .record({ generation: fc.integer({ min: 1, max: FEATURES.length }), gib: fc.constantFrom(128, 256) })
  .chain(({ generation, gib }) => {
    const guests = fc.constantFrom([], [2], [4], [5], [2, 2], [3, 3], [4, 2], [2, 2, 2], [4, 3]);
    const inGib = guests.map((eighths) => eighths.map((share) => (share * gib) / 8));
    return fc.array(inGib, { minLength: 1, maxLength: 5 }).map((load) => ({ generation, gib, load }));
  });

it('lets the first ring go ahead if the hypervisors whose room it takes are in a later one', () => {
  const cloud = cloudOf([
    { generation: 2, gib: 128, load: [[]] },
    { generation: 1, gib: 128, load: [[96]] },
  ]);
  const hypervisors = cloud.fleet.hypervisors.map((host) => ({ ...host, aggregates: [host.name] }));
  const rings: Ring[] = [{ aggregate: 'b0' }, 'all'];

  expect(listStranded({ ...cloud, fleet: { ...cloud.fleet, hypervisors } }, rings)).not.toContain('b0');
});

it('finishes with rings each round that it finishes without them', async () => {
  await fc.assert(
    fc.property(fc.array(anyKind, { minLength: 2, maxLength: 3 }), (kinds) => {
      const cloud = cloudOf(kinds);
      fc.pre(listStranded(cloud, []).length === 0);
      expect(listStranded(cloud, DEFAULT_RINGS)).toEqual([]);
    }),
    { numRuns: upTo(300) },
  );
});
