/** Hypervisors that cannot be drained never delay other hypervisors, and are still retried on later nights. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { whyNoMoreDrains } from '../../../../src/modules/hypervisors/campaign/failed-drains.ts';
import { batchesOf } from '../../../../src/modules/hypervisors/planner/parallel/parallel-batches.ts';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import type { RebootPlan, RebootPlanInput } from '../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import { NO_START_LIMITS } from '../../../../src/modules/hypervisors/planner/start-limits.ts';
import type { RebootOutcome } from '../../../../src/modules/hypervisors/reboot/reboot-outcome.ts';
import type { RebootNeed } from '../../../../src/modules/hypervisors/tables/reboot-need.ts';
import {
  nextRebootRecord,
  type RebootRecord,
  type RebootRecords,
} from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { reservedReason } from '../../../../src/modules/hypervisors/tables/reservations.ts';
import type { Fleet, Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';
import { NO_EXCLUSIONS, PLAIN_SITE, WAITS } from '../../../support/plan-input.ts';

const TUESDAY = Date.parse('2026-11-24T23:00:00.000Z');
const DAY_MS = 86_400_000;
const RUNS_ON_S0 = { ...PLAIN_SITE.policy, self: 's0' };
const STUCK = 'no valid host for web-1';

function needIn(bootId: string): RebootNeed {
  return { need: 'yes', why: 'a kernel waits', bootId, running: '6.1.0-18', next: '6.1.0-28' };
}

/** `back`: its drain failed · `cancelled`: given back because its run was cancelled. */
type End = 'done' | 'back' | 'cancelled' | 'failed';

/** One outcome per day, the latest on day `days`. */
function historyOf(ends: readonly End[], days = 0): RebootRecord | undefined {
  let record: RebootRecord | undefined;
  for (const [i, end] of ends.entries())
    record = nextRebootRecord(record, ended(end, TUESDAY + (days - ends.length + 1 + i) * DAY_MS));
  return record;
}

function ended(end: End, at: number, bootId = 'boot-1') {
  return {
    at,
    verdict: end === 'done' || end === 'failed' ? end : ('given back' as const),
    why: end === 'back' ? STUCK : `it was ${end}`,
    kernel: '6.1.0-28',
    run: 'r',
    ...(end === 'back' && { drainFailedInBoot: bootId }),
  };
}

interface Asked extends Partial<RebootPlanInput> {
  readonly hypervisors: readonly Hypervisor[];
  readonly servers?: readonly Server[];
  readonly past?: Readonly<Record<string, RebootRecord | undefined>>;
}

function plan({ hypervisors, servers = [], past = {}, ...more }: Asked): RebootPlan {
  const known = Object.entries(past).filter(([, record]) => record !== undefined);
  const fleet: Fleet = { takenAt: '2026-11-25T22:00:00Z', hypervisors, servers, groups: [] };
  return planReboots({
    ...PLAIN_SITE,
    fleet,
    needs: Object.fromEntries(hypervisors.map(({ name }) => [name, needIn('boot-1')])),
    armed: true,
    limit: 100,
    waiting: {},
    maxWaiting: 1,
    exclusions: { ...NO_EXCLUSIONS, records: Object.fromEntries(known) as RebootRecords },
    ...more,
  });
}

function names(all: readonly { readonly name: string }[]): readonly string[] {
  return all.map(({ name }) => name);
}

const three = ['hv1', 'hv2', 'hv3'].map((name) => hypervisor(name));
/** hv1 is the cheapest to drain, hv3 the most expensive. */
const guests = [8, 16, 32].map((gib, i) => server(`s${i}`, `hv${i + 1}`, { size: size(gib) }));

describe('a hypervisor that was returned to service without a reboot', () => {
  it.each<{ what: string; past: Record<string, readonly End[]>; order: string[] }>([
    { what: 'is planned last', past: { hv1: ['back'] }, order: ['hv2', 'hv3', 'hv1'] },
    {
      what: 'is planned last even after a cancelled night',
      past: { hv1: ['back', 'cancelled'] },
      order: ['hv2', 'hv3', 'hv1'],
    },
    {
      what: 'is planned last even if a later attempt left it disabled',
      past: { hv1: ['back', 'failed'] },
      order: ['hv2', 'hv3', 'hv1'],
    },
    {
      what: 'returns to its normal position once it has been rebooted',
      past: { hv1: ['back', 'done'] },
      order: ['hv1', 'hv2', 'hv3'],
    },
    {
      what: 'keeps its position if an operator had cancelled the drain',
      past: { hv1: ['cancelled'] },
      order: ['hv1', 'hv2', 'hv3'],
    },
  ])(
    'decides where a hypervisor goes in the reboot order after a failed drain (it $what)',
    ({ past, order }) => {
      const records = Object.fromEntries(Object.entries(past).map(([name, ends]) => [name, historyOf(ends)]));

      expect(names(plan({ hypervisors: three, servers: guests, past: records }).order)).toEqual(order);
    },
  );

  it('orders hypervisors with failed drains by the time of the failure, oldest first', () => {
    const past = { hv1: historyOf(['back'], 0), hv2: historyOf(['back'], -3), hv3: historyOf(['back'], -1) };

    expect(names(plan({ hypervisors: three, servers: guests, past }).order)).toEqual(['hv2', 'hv3', 'hv1']);
  });

  it('stops putting a hypervisor last because of a failed drain once somebody else has rebooted it', () => {
    const past = { hv1: historyOf(['back']) };
    const needs = Object.fromEntries(names(three).map((name) => [name, needIn('boot-2')]));

    expect(names(plan({ hypervisors: three, servers: guests, past, needs }).order)).toEqual([
      'hv1',
      'hv2',
      'hv3',
    ]);
  });

  it('explains why a hypervisor with a failed drain is planned last', () => {
    const { order } = plan({ hypervisors: three, servers: guests, past: { hv1: historyOf(['back']) } });

    expect(order.at(-1)).toMatchObject({
      name: 'hv1',
      why: 'a kernel waits. Its drain failed on Tue 24 Nov 2026, so it goes last. No valid host for web-1',
      givenBackAt: '2026-11-24T23:00:00.000Z',
    });
  });

  it("if waiting for a hypervisor's servers has failed before, waits for other blocked hypervisors first, and says why", () => {
    const pinned = ['hv1', 'hv2'].map((name) => server(`gpu-${name}`, name, { pinned: 'PCI device' }));
    const asked = { hypervisors: three, servers: pinned, ...WAITS };

    expect(names(plan(asked).waits)).toEqual(['hv1']);
    const { waits, held } = plan({ ...asked, past: { hv1: historyOf(['back']) } });

    expect(names(waits)).toEqual(['hv2']);
    expect(held).toMatchObject([
      {
        name: 'hv1',
        why: expect.stringMatching(
          /Its drain failed on Tue 24 Nov 2026, so it goes last\. .*\. 1 other hypervisor /,
        ),
        isBlocked: true,
      },
    ]);
  });

  it('schedules a hypervisor whose drain failed even later than the hypervisor that Nightshift runs on', () => {
    const past = { hv2: historyOf(['back']) };

    const { order } = plan({ hypervisors: three, servers: guests, past, policy: RUNS_ON_S0 });

    expect(names(order)).toEqual(['hv3', 'hv1', 'hv2']);
  });

  it('plans a hypervisor with a failed drain last even if it is reserved, and does not count its capacity for earlier drains', () => {
    const kept = { run: 'defragment-hypervisors~1', until: Date.parse('2026-11-26T05:00:00Z') };
    const reserved = { hv2: kept };
    const hypervisors = [hypervisor('hv1'), hypervisor('hv2', { disabled: reservedReason(kept) })];
    const past = { hv2: historyOf(['back']) };

    const alone = plan({ hypervisors, servers: [server('a', 'hv1')], reserved, past });
    const empty = plan({ hypervisors, reserved, past });

    expect(names(empty.order)).toEqual(['hv1', 'hv2']);
    expect(names(alone.order)).toEqual(['hv2']);
    expect(alone.held).toMatchObject([
      {
        name: 'hv1',
        why: expect.stringMatching(/^no other hypervisor has |^the other hypervisors are short of /),
      },
    ]);
  });

  it('a failed drain does not delay later rollout stages once another hypervisor in the same stage has been rebooted', () => {
    const canary = { aggregates: ['canary'] };
    const hypervisors = [hypervisor('hv1', canary), hypervisor('hv2', canary), hypervisor('hv3')];
    const ofCanary = { ...NO_START_LIMITS, rings: [{ aggregate: 'canary' }, 'all' as const], ringDays: 1 };
    const records = { hv1: historyOf(['done']), hv2: historyOf(['back']) } as RebootRecords;
    const done: RebootNeed = { ...needIn('boot-2'), need: 'no', running: '6.1.0-28' } as RebootNeed;
    const needs = { hv1: done, hv2: needIn('boot-1'), hv3: needIn('boot-1') };
    const exclusions = { ...NO_EXCLUSIONS, now: TUESDAY + 2 * DAY_MS, records };

    expect(names(plan({ hypervisors, needs, exclusions, startLimits: ofCanary }).order)).toEqual([
      'hv3',
      'hv2',
    ]);
    const last = { ...ofCanary, rings: ofCanary.rings.slice(0, 1) };
    expect(names(plan({ hypervisors, needs, exclusions, startLimits: last }).order)).toEqual(['hv2']);
  });

  it('never schedules a hypervisor whose drain failed ahead of an eligible hypervisor that has had no failed drain', async () => {
    const end = fc.constantFrom<End>('done', 'back', 'cancelled', 'failed');
    const one = fc.record({
      ends: fc.array(end, { maxLength: 5 }),
      days: fc.integer({ min: -9, max: 0 }),
      gib: fc.constantFrom(0, 1, 4, 16),
      isReserved: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(one, { maxLength: 8 }), fc.integer({ min: 1, max: 9 }), (spec, limit) => {
        const kept = { run: 'defragment-hypervisors~1', until: Date.parse('2026-11-26T05:00:00Z') };
        const isKept = ({ isReserved, gib }: (typeof spec)[number]) => isReserved && gib === 0;
        const hypervisors = spec.map((each, i) =>
          hypervisor(`hv${i}`, isKept(each) ? { disabled: reservedReason(kept) } : {}),
        );
        const servers = spec.flatMap(({ gib }, i) =>
          gib === 0 ? [] : [server(`s${i}`, `hv${i}`, { size: size(gib) })],
        );
        const past = Object.fromEntries(spec.map(({ ends, days }, i) => [`hv${i}`, historyOf(ends, days)]));
        const reserved = Object.fromEntries(
          spec.flatMap((each, i) => (isKept(each) ? [[`hv${i}`, kept]] : [])),
        );

        const planned = plan({ hypervisors, servers, past, reserved, limit, policy: RUNS_ON_S0 });

        // Derived from the outcomes alone: the latest relevant one is a failed drain.
        const isKnown = (name: string) =>
          spec[Number(name.slice(2))]?.ends.findLast((each) => each === 'back' || each === 'done') === 'back';
        const waves = batchesOf(planned.order, { atOnce: 3, perZone: 3, perRack: 3 });
        const inOrder = [...names(waves.flat()), ...planned.later];
        const firstKnown = inOrder.findIndex(isKnown);
        if (firstKnown >= 0) expect(inOrder.slice(firstKnown).every(isKnown)).toBe(true);
        for (const wave of waves) if (names(wave).some(isKnown)) expect(wave).toHaveLength(1);
      }),
    );
  });
});

describe('a campaign over many nights', () => {
  /** What prevents a drain: nothing, a permanent fault, or a fault for this many attempts. */
  const tries = fc.constantFrom(0, 0, 0, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 1, 2);
  const one = fc.record({ fails: tries, gib: fc.integer({ min: 0, max: 30 }) });

  it('a campaign makes progress every night until all hypervisors that can be drained are rebooted', async () => {
    await fc.assert(
      fc.property(
        fc.array(one, { minLength: 1, maxLength: 14 }),
        fc.record({ limit: fc.integer({ min: 1, max: 5 }), maxGivenBack: fc.integer({ min: 0, max: 3 }) }),
        (spec, { limit, maxGivenBack }) => {
          const fails = spec.map((each) => each.fails);
          const records: Record<string, RebootRecord> = {};
          const waiting = new Set(spec.map((_, i) => `hv${i}`));
          const neverGo = spec.filter((each) => each.fails === Number.POSITIVE_INFINITY).length;
          let [night, idle] = [0, 0];
          while (waiting.size > neverGo) {
            night += 1;
            const before = { done: waiting.size, known: Object.keys(records).length };
            playNight(night);
            idle = waiting.size < before.done || Object.keys(records).length > before.known ? 0 : idle + 1;
            // Without new needs for long enough, every failed one must get another turn.
            expect(idle).toBeLessThanOrEqual(2 * Math.ceil(spec.length / limit));
          }

          function playNight(night: number): void {
            const { order } = plan({
              hypervisors: [...waiting].map((name) => hypervisor(name)).concat(hypervisor('spare')),
              servers: spec.flatMap(({ gib }, i) =>
                gib === 0 || !waiting.has(`hv${i}`) ? [] : [server(`s${i}`, `hv${i}`, { size: size(gib) })],
              ),
              needs: Object.fromEntries([...waiting].map((name) => [name, needIn('boot-1')])),
              past: records,
              limit,
            });
            const outcomes: Pick<RebootOutcome, 'name' | 'verdict'>[] = [];
            for (const [minute, { name }] of order.entries()) {
              if (whyNoMoreDrains({ outcomes, order }, maxGivenBack) !== null) break;
              const i = Number(name.slice(2));
              const goes = fails[i] === 0;
              const end = ended(goes ? 'done' : 'back', TUESDAY + night * DAY_MS + minute * 60_000);
              records[name] = nextRebootRecord(records[name], end);
              outcomes.push({ name, verdict: end.verdict });
              if (goes) waiting.delete(name);
              else fails[i] = (fails[i] ?? 0) - 1;
            }
          }
        },
      ),
      { numRuns: 60 },
    );
  });
});
