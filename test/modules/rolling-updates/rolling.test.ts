/** Rolling update decisions: what each machine needs, and that no action costs a cluster its quorum. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type {
  MemberState,
  SystemdUnit,
} from '../../../src/modules/hypervisors/machine/roles/clusters/cluster-member-probe.ts';
import { queueMembers } from '../../../src/modules/rolling-updates/first-member.ts';
import {
  type ClusteredServices,
  type ClusterState,
  fingerprintAction,
  hasFingerprint,
  type MachineAction,
  type MachineNeed,
  planNextAction,
  planRolling,
  whyMemberIsNotBack,
  whyMustStayUp,
  whyNotDone,
} from '../../../src/modules/rolling-updates/rolling.ts';
import { describeRollingPlan } from '../../../src/modules/rolling-updates/rolling-report.ts';
import { sectionItems } from '../../support/report-sections.ts';

const SERVICES: ClusteredServices = {
  db: { members: ['a', 'b', 'c'], units: ['mariadb'] },
  bus: { members: ['a', 'b', 'd'], units: ['rabbitmq'] },
};
const FINE: MachineNeed = { needs: 'nothing', why: '6.1.0-28 runs and boots next', bootId: '1' };
const KERNEL: MachineNeed = { needs: 'reboot', why: '6.1.0-18 runs, 6.1.0-28 boots next', bootId: '1' };
const OLD: SystemdUnit = {
  name: 'mariadb',
  invocation: '1',
  why: 'mariadb was updated',
  sign: 'updated:mariadb',
};

function snapshotOf(
  needs: Record<string, MachineNeed> = {},
  db: Record<string, Partial<MemberState>> = {},
): ClusterState {
  const well = (unit: string, names: string[]): Record<string, MemberState> =>
    Object.fromEntries(names.map((name) => [name, { units: [{ name: unit, invocation: '1' }] }]));
  const members = { db: well('mariadb', ['a', 'b', 'c']), bus: well('rabbitmq', ['a', 'b', 'd']) };
  for (const [name, look] of Object.entries(db)) members.db[name] = { ...members.db[name]!, ...look };
  return { needs: { a: FINE, b: FINE, c: FINE, d: FINE, ...needs }, members };
}

const NO_TRIAL = {
  queue: queueMembers(
    { now: 0, trialMs: 0, clusters: [], members: new Map(), triedKernels: [], sources: { before: [] } },
    false,
  ),
};

const plan = (observed: ClusterState) => planRolling(SERVICES, observed, () => undefined, NO_TRIAL);

describe('the next action for a machine', () => {
  it.each<[string, ClusterState, Partial<MachineAction> | undefined]>([
    ['nothing', snapshotOf(), undefined],
    [
      'a package update before any restart or reboot',
      snapshotOf({ a: { ...KERNEL, needs: 'update' } }),
      { act: 'update' },
    ],
    [
      'a reboot without an extra restart',
      snapshotOf({ a: KERNEL }, { a: { units: [OLD] } }),
      { act: 'reboot' },
    ],
    [
      'a restart of units that run old code',
      snapshotOf({}, { a: { units: [OLD] } }),
      { act: 'restart', units: [OLD] },
    ],
    [
      'nothing if it is unclear what the machine needs',
      snapshotOf({ a: { needs: 'unclear', why: 'no grubby' } }),
      undefined,
    ],
    [
      'a restart of its services, even if it is unclear whether it needs a reboot',
      snapshotOf({ a: { ...KERNEL, needs: 'unclear' } }, { a: { units: [OLD] } }),
      { act: 'restart' },
    ],
  ])('chooses the next action for a machine in a rolling update (expected: %s)', (_, observed, turn) => {
    if (turn === undefined) expect(planNextAction(observed, 'a')).toBeUndefined();
    else expect(planNextAction(observed, 'a')).toMatchObject(turn);
  });

  it("the identifier of a machine's pending action stays the same until the machine has restarted or needs a different action", () => {
    const mark = (unit: Partial<SystemdUnit>) =>
      fingerprintAction(planNextAction(snapshotOf({}, { a: { units: [{ ...OLD, ...unit }] } }), 'a')!);
    expect(mark({})).toBe(mark({}));
    expect(mark({ invocation: '2' })).not.toBe(mark({}));
    expect(mark({ sign: 'replaced:mariadb:/usr/lib/libssl.so.3' })).not.toBe(mark({}));
  });

  it.each([
    ['i1 replaced:mariadb:/lib/libssl.so', true],
    ['i1 updated:mariadb', false],
    ['i2 replaced:mariadb:/lib/libssl.so', false],
  ])(
    'matches a stored record of a pending restart ("%s") by its reason code, not by the wording of the reason',
    (mark, isSame) => {
      const unit = {
        name: 'mariadb',
        invocation: 'i1',
        sign: 'replaced:mariadb:/lib/libssl.so',
        why: 'reworded',
      };
      expect(hasFingerprint({ name: 'a', act: 'restart', why: unit.why, units: [unit] }, mark)).toBe(isSame);
    },
  );
});

describe('the plan of a rolling update', () => {
  it('shows the order of the machines, and lists the waiting, skipped and unhealthy machines', () => {
    const observed = snapshotOf(
      { a: KERNEL, c: KERNEL, d: { needs: 'unclear', why: 'no grubby' } },
      { c: { whyUnhealthy: 'Joining' } },
    );

    const report = describeRollingPlan(plan(observed));

    expect(report).toMatchObject({
      headline: '3 machines need an update: 2 are ready and 1 is skipped.',
      sheet: {
        columns: ['#', 'machine', 'action', 'reason', 'leader of'],
        keys: ['rank', 'machine', 'action', 'reason', 'leaderOf'],
        rows: [
          [1, 'c', 'reboot', KERNEL.why, ''],
          [2, 'a', 'reboot', KERNEL.why, ''],
        ],
      },
    });
    expect(sectionItems(report, 'skipped')).toEqual(['d: No grubby.']);
    expect(sectionItems(report, 'unhealthy')).toEqual(['c: db: Joining.']);
  });

  it('the plan of a rolling update mentions unhealthy cluster members even if no machine needs an update', () => {
    const sick = { whyUnhealthy: 'mariadb is failed' };
    expect(describeRollingPlan(plan(snapshotOf({}, { a: sick, b: sick, c: sick }))).headline).toBe(
      'No machine needs an update, but 3 cluster members are unhealthy.',
    );
  });

  it('skips a reboot if it is unclear whether it is safe, but still restarts outdated services', () => {
    const unclear: MachineNeed = { needs: 'unclear', why: 'no initramfs', bootId: '1' };
    const { order, held } = plan(snapshotOf({ a: unclear }, { a: { units: [OLD] } }));
    expect({ order, held }).toMatchObject({
      order: [{ name: 'a', act: 'restart' }],
      held: [{ name: 'a', why: 'no initramfs' }],
    });
  });

  it('a rolling update first makes new packages available to a machine, unless the machine is not responding', () => {
    const observed = snapshotOf({ a: KERNEL, b: { needs: 'unclear', why: 'it does not answer' } });
    const offers = { a: 'aq compile a', b: 'aq compile b' };
    expect(planRolling(SERVICES, observed, () => undefined, { ...NO_TRIAL, offers })).toMatchObject({
      order: [{ name: 'a', act: 'offer', why: 'aq compile a' }],
      held: [{ name: 'b' }],
    });
  });

  it('makes a machine wait while another member of its cluster is unhealthy', () => {
    expect(plan(snapshotOf({ a: KERNEL, d: KERNEL }, { b: { whyUnhealthy: 'Joining' } }))).toMatchObject({
      order: [{ name: 'd' }],
      waits: [{ name: 'a', why: 'db is unhealthy on b. Joining' }],
    });
  });
});

describe('an updated machine', () => {
  const reboot = planNextAction(snapshotOf({ a: KERNEL }), 'a')!;
  const restart = planNextAction(snapshotOf({}, { a: { units: [OLD] } }), 'a')!;
  const rebooted = { ...FINE, bootId: '2' };

  it.each<[string, MachineAction, ClusterState, string | undefined]>([
    ['has not recovered until it has rebooted', reboot, snapshotOf(), 'it has not rebooted yet'],
    [
      'has not recovered while it is not responding',
      reboot,
      snapshotOf({ a: { needs: 'unclear', why: 'no answer' } }),
      'no answer',
    ],
    [
      'has not recovered while its cluster is unhealthy',
      reboot,
      snapshotOf({ a: rebooted }, { b: { whyUnhealthy: 'Donor' } }),
      'a clustered service is unhealthy on b. db: Donor',
    ],
    ['has not recovered until its service has restarted', restart, snapshotOf(), 'mariadb has not restarted'],
    ['has recovered after a successful reboot', reboot, snapshotOf({ a: rebooted }), undefined],
    [
      'has recovered after a successful restart',
      restart,
      snapshotOf({}, { a: { units: [{ ...OLD, invocation: '2' }] } }),
      undefined,
    ],
  ])('decides whether a machine has recovered from its update (it %s)', (_, turn, observed, why) => {
    expect(whyMemberIsNotBack(SERVICES, observed, turn)).toBe(why);
  });
});

describe('a rolling update with random failures', () => {
  /** The real state of machines and clusters. */
  class World {
    readonly services: ClusteredServices;
    readonly sick = new Set<string>();
    readonly boots = new Map<string, number>();

    constructor(clusters: readonly (readonly string[])[]) {
      this.services = Object.fromEntries(
        clusters.map((members, n) => [`c${n}`, { members, units: ['unit'] }]),
      );
    }

    look(): ClusterState {
      const names = [...new Set(Object.values(this.services).flatMap(({ members }) => members))];
      const needOf = (name: string): MachineNeed => {
        const boot = this.boots.get(name) ?? 0;
        return { ...(boot === 0 ? KERNEL : FINE), bootId: String(boot) };
      };
      const look = (name: string): MemberState => ({
        units: [],
        ...(this.sick.has(name) && { whyUnhealthy: 'away' }),
      });
      const each = <T>(all: readonly string[], one: (name: string) => T) =>
        Object.fromEntries(all.map((name) => [name, one(name)]));
      const members = Object.entries(this.services).map(
        ([key, one]) => [key, each(one.members, look)] as const,
      );
      return { needs: each(names, needOf), members: Object.fromEntries(members) };
    }

    /** Clusters that would lose their quorum without this machine. */
    brokenWithout(name: string): string[] {
      return Object.entries(this.services).flatMap(([key, { members }]) => {
        const left = members.filter((one) => one !== name && !this.sick.has(one)).length;
        return !members.includes(name) || left * 2 > members.length ? [] : [key];
      });
    }
  }

  const machine = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
  const clusters = fc.array(fc.uniqueArray(machine, { minLength: 3 }), { minLength: 1, maxLength: 3 });
  const event = fc.record({
    what: fc.constantFrom('plan', 'act', 'act again', 'fails', 'recovers'),
    machine,
  });

  it('a rolling update never takes an action that would cost a cluster its quorum', async () => {
    let actions = 0;
    await fc.assert(
      fc.property(clusters, fc.array(event, { maxLength: 60 }), (clusters, events) => {
        const world = new World(clusters);
        let turn: MachineAction | undefined;
        for (const { what, machine } of events) {
          if (what === 'fails') world.sick.add(machine);
          else if (what === 'recovers') world.sick.delete(machine);
          else if (what === 'plan')
            turn = planRolling(world.services, world.look(), () => undefined, NO_TRIAL).order[0];
          else if (turn !== undefined) {
            const { name } = turn;
            const observed = world.look();
            if (whyMustStayUp(world.services, observed, { name, begun: what === 'act again' }) !== undefined)
              continue;
            expect(world.brokenWithout(name)).toEqual([]);
            actions += 1;
            if (whyNotDone(observed, turn) === undefined) continue;
            // It only comes back with an event.
            world.boots.set(name, (world.boots.get(name) ?? 0) + 1);
            world.sick.add(name);
          }
        }
      }),
      { numRuns: 1000 },
    );
    expect(actions).toBeGreaterThan(100);
  });

  it('a rolling update updates every machine once all cluster members are healthy', async () => {
    await fc.assert(
      fc.property(fc.uniqueArray(machine, { minLength: 3 }), machine, (members, ill) => {
        const world = new World([members]);
        world.sick.add(ill);
        const order: string[] = [];
        for (;;) {
          const [turn] = planRolling(world.services, world.look(), () => undefined, NO_TRIAL).order;
          if (turn === undefined) break;
          order.push(turn.name);
          world.boots.set(turn.name, 1);
          world.sick.delete(turn.name);
        }
        expect(order.toSorted()).toEqual(members.toSorted());
        if (members.includes(ill)) expect(order[0]).toBe(ill);
      }),
    );
  });
});
