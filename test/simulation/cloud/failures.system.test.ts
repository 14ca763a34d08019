/** Nights with failures that are known from practice, on the simulated cloud in virtual time. */
import { afterEach, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { REBOOTS } from '../../../src/modules/hypervisors/tables/reboots.ts';
import { networkAgents, stopNetworkAgent } from '../../../src/simulation/cloud/api/network-agents.ts';
import { FAILURES, type FaultRule } from '../../../src/simulation/cloud/failures.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import type { SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import type { SimulatedTimings } from '../../../src/simulation/cloud/timings.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import { whatWentWrong } from '../../support/night-check.ts';
import { guestsOn, hv, takeOut } from '../../support/play-night.ts';
import { REBOOT_JOBS } from '../../support/reboot-jobs.ts';
import { openRehearsal, type Rehearsal } from '../../support/rehearsal.ts';

const OLD = '6.1.0-18-amd64';
const NEW = '6.1.0-28-amd64';

interface Wish {
  readonly rules?: readonly FaultRule[];
  readonly options?: object;
  /** Hypervisors that need a reboot; `hv01` by default. */
  readonly needs?: readonly string[];
  readonly pace?: Partial<SimulatedTimings>;
  readonly hypervisors?: number;
  readonly servers?: number;
  /** Further changes to the cloud before the night. */
  readonly prepare?: (world: World) => void;
}

interface Night {
  readonly run: RunRecord;
  readonly world: World;
  readonly log: readonly LoggedEvent[];
  /** The campaign's note on a hypervisor, such as `done: it rebooted in …`. */
  readonly says: (name: string) => string;
  /** Names of the hypervisors that the night disabled, rebooted and so on. */
  readonly all: (what: LoggedEvent['what']) => readonly string[];
  readonly server: (id: string) => SimulatedServer;
  readonly again: () => Promise<Night>;
}

let rehearsal: Rehearsal | undefined;
/** Failures that have occurred in any of these tests. */
const struck = new Set<string>();
afterEach(async () => {
  for (const { what, seen = 0 } of rehearsal?.simulator.faults.rules ?? []) if (seen > 0) struck.add(what);
  await rehearsal?.close();
  rehearsal = undefined;
});

/** Three hypervisors with eight servers, the last one empty. Also checks that the night was harmless. */
async function night(wish: Wish): Promise<Night> {
  const { rules = [], needs = ['hv01'], hypervisors = 3, servers = 8, pace = {}, prepare } = wish;
  rehearsal = await openRehearsal(REBOOT_JOBS, { hypervisors, servers, pace });
  const { world } = rehearsal.simulator;
  for (const hypervisor of Object.values(world.state.hypervisors)) {
    Object.assign(hypervisor, { disabled: false, disabledReason: null });
    hypervisor.boot = { ...hypervisor.boot, kernel: needs.includes(hypervisor.name) ? OLD : NEW };
    hypervisor.kernels = needs.includes(hypervisor.name) ? [OLD, NEW] : [NEW];
  }
  world.state.faults.rules.push(...rules);
  prepare?.(world);
  return play(rehearsal, wish);
}

async function play({ simulator, handback, play: begin }: Rehearsal, wish: Wish): Promise<Night> {
  const { world } = simulator;
  const from = world.log.length;
  const run = await begin('reboot-hypervisors', { ...wish.options });
  const log = world.log.slice(from);
  const { notes, report } = run;
  const seen = { log, state: world.state, notes, report, handback: [...handback.keys()], outAtOnce: 1 };
  expect(whatWentWrong(seen)).toEqual([]);
  return {
    run,
    world,
    log,
    says(name) {
      const note = notes.find(({ subject }) => subject === `hypervisor ${name}`);
      return note === undefined ? 'nothing' : `${note.verdict}: ${note.why}`;
    },
    all: (what) =>
      log.flatMap((each) => (each.what === what && 'hypervisor' in each ? [each.hypervisor] : [])),
    server: (id) => world.server(id) as SimulatedServer,
    again: () => play(rehearsal as Rehearsal, wish),
  };
}

/** Triggers a change as soon as an event has occurred. */
function once(world: World, what: LoggedEvent['what'], then: () => void): void {
  let isDone = false;
  world.watch(() => {
    if (isDone || world.log.at(-1)?.what !== what) return;
    isDone = true;
    then();
  });
}

describe('a night in which the cloud reports something misleading or changes', () => {
  it('ends the drain and names the server if Nova reports a migration as completed but the server has not moved', async () => {
    const { says, all } = await night({ rules: [{ what: 'completed, not moved' }] });

    expect(says('hv01')).toMatch(/^given back: .* is completed, but Nova still shows the server on hv01/);
    expect(all('reboot asked')).toEqual([]);
  });

  it('nothing is rebooted if a guest that Nova does not list is found on the hypervisor', async () => {
    const { says, all } = await night({
      prepare: (world) =>
        once(world, 'migration began', () => {
          const [stray] = guestsOn(world, 'hv02');
          world.run(stray, { host: 'hv01', running: true });
        }),
    });

    expect(says('hv01')).toMatch(/^given back: 1 domain active on the host/);
    expect(all('reboot asked')).toEqual([]);
  });

  it('migrates no server if a guest that Nova does not know is found before the drain', async () => {
    const { says, all } = await night({
      prepare: (world) => {
        const [stray] = guestsOn(world, 'hv02');
        world.run(stray, { host: 'hv01', running: true });
      },
    });

    expect(says('hv01')).toMatch(/^held: .* 4 domains active on the host, but Nova lists only 3: instance-/);
    expect(all('moved')).toEqual([]);
  });

  it('a host that comes back without its GPUs stays disabled', async () => {
    const rules = [{ what: 'no devices' }] as const;
    const { says, world } = await night({ hypervisors: 4, needs: ['hv04'], rules });

    expect(says('hv04')).toMatch(/^needs you: hv\S+ failed its checks\. .*GPU|^needs you: .*device/);
    expect(hv(world, 'hv04').disabled).toBe(true);
  });

  it('a single server that cannot be migrated prevents the reboot of its hypervisor', async () => {
    const { says, all, log } = await night({
      prepare: (world) =>
        void world.state.faults.rules.push({
          when: { server: guestsOn(world, 'hv01')[0].id },
          what: 'fail',
        }),
    });

    expect(log.filter(({ what }) => what === 'moved')).not.toEqual([]);
    expect(says('hv01')).toMatch(/^given back: .* ended as failed/);
    expect(all('reboot asked')).toEqual([]);
  });

  it('stops after failed reboots instead of taking more hypervisors out of service', async () => {
    const { all, run } = await night({
      needs: ['hv01', 'hv02', 'hv03'],
      rules: [{ what: 'old kernel' }],
      options: { maxFailed: 0 },
    });

    expect(all('reboot asked')).toHaveLength(1);
    expect(run.state).toBe('failed');
  });

  it('a host that accepts the reboot command but does not go down is not reported as successfully rebooted', async () => {
    const { says, all } = await night({ rules: [{ what: 'ignored' }] });

    expect(says('hv01')).toMatch(/^needs you: .*has not rebooted/);
    expect(all('went down')).toEqual([]);
  });

  it('a server that has left its hypervisor counts as migrated, whatever the status of its migration', async () => {
    const { says } = await night({ rules: [{ what: 'failed, but moved' }] });

    expect(says('hv01')).toMatch(/^done: it rebooted/);
  });

  it('hypervisors that need no reboot are not touched', async () => {
    const { all, says } = await night({});

    expect(all('cordoned')).toEqual(['hv01']);
    expect(all('booted')).toEqual(['hv01']);
    expect(says('hv02')).toBe('nothing');
  });

  it('free capacity is checked before each hypervisor is drained, not only before the first one', async () => {
    const { says, all } = await night({
      needs: ['hv01', 'hv02'],
      prepare: (world) =>
        once(world, 'uncordoned', () => {
          takeOut(world, 'hv01');
          takeOut(world, 'hv03');
        }),
    });

    expect(says('hv01')).toMatch(/^done/);
    expect(says('hv02')).toMatch(/^held: no other hypervisor has /);
    expect(all('cordoned')).toEqual(['hv01']);
  });

  it('a hypervisor that somebody enables during the drain is not rebooted', async () => {
    const { says, all } = await night({ rules: [{ what: 'enabled', seconds: 5 }] });

    expect(says('hv01')).toMatch(/enabled in the meantime/);
    expect(all('reboot asked')).toEqual([]);
  });

  it('does not touch a hypervisor that an operator takes over during the drain', async () => {
    const { says, all, world } = await night({ rules: [{ what: 'taken over', seconds: 5 }] });

    expect(says('hv01')).toMatch(/^held.*memory errors, ask Kim/);
    expect(all('reboot asked')).toEqual([]);
    expect(hv(world, 'hv01').disabledReason).toBe('memory errors, ask Kim');
  });

  it('skips a hypervisor that cannot be drained, and continues with the next hypervisor', async () => {
    const { says } = await night({
      needs: ['hv01', 'hv02'],
      rules: [{ when: { hypervisor: 'hv01' }, what: 'stuck' }],
    });

    expect(says('hv01')).toMatch(/^given back/);
    expect(says('hv02')).toMatch(/^done/);
  });

  it('a hypervisor is re-enabled immediately if its drain fails', async () => {
    const { log } = await night({ rules: [{ what: 'refuse' }] });
    const failedAt = log.findLast(({ what }) => what === 'migration ended')?.at ?? 0;
    const backAt = log.findLast(({ what }) => what === 'uncordoned')?.at ?? Infinity;

    expect(backAt - failedAt).toBeLessThan(60_000);
  });

  it('a second reboot campaign on the same cloud does nothing', async () => {
    const { again } = await night({});
    const second = await again();

    expect(second.log).toEqual([]);
  });

  it('does not blame the drain for a server that was already in ERROR', async () => {
    const { says } = await night({
      prepare: (world) => {
        const [old] = guestsOn(world, 'hv02');
        Object.assign(old, { vmState: 'error', power: 0 });
        world.run(old, { host: 'hv02', running: false });
      },
    });

    expect(says('hv01')).toMatch(/^done/);
  });
});

describe('a night with failing migrations, reboots or APIs', () => {
  it('the migration of a guest that dirties memory too fast is aborted without harm', async () => {
    const { says, world, all } = await night({ rules: [{ what: 'never converges' }] });

    expect(says('hv01')).toMatch(/^given back/);
    expect(all('guest died')).toEqual([]);
    expect(guestsOn(world, 'hv01').every(({ task, domain }) => task === null && domain?.running)).toBe(true);
  });

  it('a slow migration that makes progress is not aborted', async () => {
    const { says, log } = await night({ rules: [{ what: 'slow', seconds: 200 }] });

    expect(says('hv01')).toMatch(/^done/);
    expect(log.filter((each) => each.what === 'migration ended' && each.status === 'cancelled')).toEqual([]);
  });

  it('does not abort a migration whose remaining memory rises temporarily', async () => {
    const { says, log } = await night({ rules: [{ what: 'saw-tooth' }] });

    expect(says('hv01')).toMatch(/^done/);
    expect(log.filter((each) => each.what === 'migration ended' && each.status === 'cancelled')).toEqual([]);
  });

  it('a live migration is not forced to complete unless the configuration allows it', async () => {
    const { says, all } = await night({ rules: [{ what: 'dies when forced' }] });

    expect(all('guest died')).toEqual([]);
    expect(says('hv01')).toMatch(/^given back/);
  });

  it('a guest is migrated to another hypervisor if the first target has an incompatible CPU', async () => {
    const { says, log, world } = await night({
      hypervisors: 6,
      servers: 12,
      rules: [{ when: { hypervisor: 'hv03' }, what: 'CPU differs' }],
    });

    expect(world.state.faults.rules[0]?.seen).toBeGreaterThan(0);
    expect(says('hv01')).toMatch(/^done/);
    expect(new Set(log.flatMap((each) => (each.what === 'moved' ? [each.to] : [])))).toEqual(
      new Set(['hv02']),
    );
  });

  it('finishes the campaign although guests cannot migrate back to hypervisors that are not yet updated', async () => {
    const needs = ['hv01', 'hv02', 'hv03'];
    const { says, world } = await night({ needs, rules: [{ what: 'one-way door' }], options: { rings: [] } });

    expect(world.state.faults.rules[0]?.seen).toBeGreaterThan(0);
    for (const name of needs) expect(says(name)).toMatch(/^done/);
  });

  it.each([
    [{}, /^done/],
    [{ mostRewrites: 5 }, /^given back: .*memory was copied/],
    [{ migrateAtMostSeconds: 400 }, /^given back: .*ot moved within/],
  ])(
    'waits for Nova to finish the migration of a busy guest, within the limits %j',
    async (limits, outcome) => {
      const { says } = await night({
        servers: 2,
        rules: [{ what: 'busy' }],
        options: { pollMs: 30_000, ...limits },
      });

      expect(says('hv01')).toMatch(outcome);
    },
  );

  it('reports an outage of Cinder as such', async () => {
    const { says } = await night({ rules: [{ what: 'Cinder down' }] });

    expect(says('hv01')).toMatch(/^given back: .*Connection to cinder host failed.*Cinder seems to be down/);
  });

  it('names an outage of Neutron that has left a server in ERROR, and tries no further server', async () => {
    const { says, log } = await night({ rules: [{ what: 'Neutron down' }] });

    expect(says('hv01')).toMatch(/^needs you: .*Unable to establish connection.*Neutron seems to be down/);
    expect(log.filter(({ what }) => what === 'migration began')).toHaveLength(1);
  });

  it('reports a volume that stays attached to the source', async () => {
    const source = { kind: 'volume', id: 'vol-1', properties: {} };
    const prepare = (world: World) => Object.assign(guestsOn(world, 'hv01')[0], { source });

    const { run } = await night({ rules: [{ what: 'volume not detached' }], prepare });

    expect(run.report?.lines?.join()).toMatch(/The volume vol-1 of \S+ is still attached/);
  });

  it('if no NUMA node has room for a guest, the report includes Nova’s error', async () => {
    const { says } = await night({ rules: [{ what: 'does not fit' }] });

    expect(says('hv01')).toMatch(/^given back: .*NUMA topology/);
  });

  it('if the host cannot migrate a guest, the report includes Nova’s error', async () => {
    const { says } = await night({ rules: [{ what: 'unsupported' }] });

    expect(says('hv01')).toMatch(/^given back: .*vtpm/);
  });

  it('no migration is requested for guests with a GPU', async () => {
    const { says, log, world } = await night({ hypervisors: 8, servers: 40, needs: ['hv07'] });
    const withGpu = Object.values(world.state.servers).filter(({ flavor }) => flavor === 'g1.gpu');
    const asked = log.flatMap((each) => (each.what === 'migration asked' ? [each.server] : []));

    expect(says('hv07')).toMatch(/has a GPU/);
    expect(withGpu.filter(({ id }) => asked.includes(id))).toEqual([]);
  });

  it("does not migrate a member of a strict server group if the group's policy allows no target hypervisor", async () => {
    const { says, all } = await night({
      prepare: (world) => {
        const id = 'a0000000-0000-4000-8000-000000000001';
        const [first] = guestsOn(world, 'hv01');
        const { projectId, userId } = first;
        const group = { id, name: 'quorum', policy: 'anti-affinity', projectId, userId } as const;
        for (const member of [first, guestsOn(world, 'hv02')[0]]) world.join(member, group);
        takeOut(world, 'hv03');
      },
    });

    expect(says('hv01')).toMatch(/^held: .*group quorum/);
    expect(all('cordoned')).toEqual([]);
  });

  it('if Nova finds "no valid host" for a migration, the report includes Nova’s error', async () => {
    const { says } = await night({ rules: [{ what: 'no valid host' }] });

    expect(says('hv01')).toMatch(/^given back: .*No valid host was found/);
  });

  it('an allocation that remains in Placement ends the drain, and is a stale record at the second try', async () => {
    const { all } = await night({ rules: [{ when: { nth: 1 }, what: 'allocation left' }] });

    expect(all('allocation left')).toEqual(['hv01']);
    expect(all('cordoned')).toEqual(['hv01', 'hv01']);
    expect(all('reboot asked')).toEqual(['hv01']);
  });

  it('skips the source hypervisor and harms no guest if the destination fails to prepare for a migration', async () => {
    const { says, all } = await night({ rules: [{ what: 'prefail' }] });

    expect(says('hv01')).toMatch(/^given back/);
    expect(all('reboot asked')).toEqual([]);
  });

  it('another migration target is chosen if libvirt on the first target cannot be reached', async () => {
    const { says } = await night({
      hypervisors: 6,
      servers: 12,
      rules: [{ when: { nth: 1 }, what: 'unreachable' }],
    });

    expect(says('hv01')).toMatch(/^done/);
  });

  it('the target hypervisor is not blamed if Nova reports an aborted migration as failed', async () => {
    const { says, world } = await night({
      rules: [{ what: 'never converges' }, { what: 'abort ends as failed' }],
    });

    expect(says('hv01')).toMatch(/^given back: .* was aborted/);
    // The campaign tries the drain once more in the same night.
    expect(world.state.migrations.map(({ status }) => status)).toEqual(['failed', 'failed']);
    expect((await rehearsal?.control.rows('failed-arrivals'))?.size).toBe(0);
  });

  it.each([
    ['there is another target', 9],
    ['there is no other target', 3],
  ])(
    'a server counts as moved if the abort of its migration comes too late, and %s',
    async (_, hypervisors) => {
      const { says, world } = await night({
        hypervisors,
        servers: 3 * hypervisors,
        rules: [{ what: 'never converges' }, { what: 'abort comes too late' }],
      });

      expect(says('hv01')).toMatch(/^done/);
      expect(new Set(world.state.migrations.map(({ status }) => status))).toEqual(new Set(['completed']));
      expect(world.log.filter(({ what }) => what === 'cordoned')).toHaveLength(1);
      expect((await rehearsal?.control.rows('failed-arrivals'))?.size).toBe(0);
    },
  );

  it('does not treat a post-copy migration as stalled, although it reports no progress', async () => {
    const { says } = await night({
      rules: [{ when: { nth: 1 }, what: 'post-copy' }],
      pace: { mbPerSecond: 2 },
      options: { pollMs: 30_000 },
    });

    expect(says('hv01')).toMatch(/^done/);
  });

  it('leaves a hypervisor disabled for an operator to inspect if a migration puts one of its guests in the ERROR state', async () => {
    const { says, world } = await night({ rules: [{ when: { nth: 1 }, what: 'left in ERROR' }] });

    expect(says('hv01')).toMatch(/^needs you: .*ERROR/);
    expect(hv(world, 'hv01').disabled).toBe(true);
  });

  it('a drain migrates paused guests, but not stopped or suspended guests', async () => {
    let ids: Record<'paused' | 'suspended', string> = { paused: '', suspended: '' };
    const { says, server } = await night({
      prepare: (world) => {
        const [paused, suspended] = guestsOn(world, 'hv01') as [SimulatedServer, SimulatedServer];
        ids = { paused: paused.id, suspended: suspended.id };
        paused.vmState = 'paused';
        suspended.vmState = 'suspended';
        world.run(suspended, { host: 'hv01', running: false });
      },
    });

    expect(says('hv01')).toMatch(/^done/);
    expect(server(ids.paused).host).not.toBe('hv01');
    expect(server(ids.paused).vmState).toBe('paused');
    expect([server(ids.suspended).host, server(ids.suspended).vmState]).toEqual(['hv01', 'suspended']);
  });

  it('does not migrate a server that its owner has locked', async () => {
    const { says, log } = await night({
      prepare: (world) => {
        guestsOn(world, 'hv01')[0].locked = true;
      },
    });

    expect(says('hv01')).toMatch(/^held: .*locked/);
    expect(log).toEqual([]);
  });

  it('if a server arrives after the hypervisor was disabled, migrates that server before the reboot', async () => {
    const { says, world } = await night({ rules: [{ what: 'server lands', seconds: 8 }] });
    const late = Object.values(world.state.servers).find(({ name }) => name === 'late-on-hv01');

    expect(says('hv01')).toMatch(/^done/);
    expect(late?.host).not.toBe('hv01');
    expect(late?.domain?.running).toBe(true);
  });

  it.each([
    ['owner deletes', 'server went'],
    ['owner stops', 'guest stopped'],
  ] as const)('if an %s a server during the drain, the other servers still leave', async (what, event) => {
    const { log, world } = await night({ rules: [{ what, seconds: 8 }] });
    const rebootedAt = log.findIndex((each) => each.what === 'reboot asked');

    expect(log.slice(0, rebootedAt).filter((each) => each.what === event)).toMatchObject([
      { hypervisor: 'hv01' },
    ]);
    expect(rebootedAt).toBeGreaterThan(0);
    expect(world.aboard('hv01').filter(({ domain }) => domain?.running)).toEqual([]);
  });

  it.each([
    ['owner locks', { locked: true, host: 'hv01' }],
    ['owner resizes', { vmState: 'resized' }],
  ] as const)('if an %s a server during the drain, the hypervisor is not rebooted', async (what, state) => {
    const { all, world } = await night({ rules: [{ what, seconds: 8 }] });

    expect(Object.values(world.state.servers)).toContainEqual(expect.objectContaining(state));
    expect(all('reboot asked')).toEqual([]);
    expect(hv(world, 'hv01').disabled).toBe(false);
  });

  it('a host that refuses to reboot is reported', async () => {
    const { says, all } = await night({ rules: [{ what: 'denied' }] });

    expect(says('hv01')).toMatch(/^needs you: .*reboot command failed/);
    expect(all('went down')).toEqual([]);
  });

  it('a host that boots the old kernel is not reported as successfully rebooted', async () => {
    const { says, world } = await night({ rules: [{ what: 'old kernel' }] });

    expect(says('hv01')).toMatch(/^needs you: .*kernel 6\.1\.0-18/);
    expect(hv(world, 'hv01').disabled).toBe(true);
  });

  it('a host that comes back without its compute service is not reported as successfully rebooted', async () => {
    const { says } = await night({ rules: [{ what: 'no service' }] });

    expect(says('hv01')).toMatch(/^needs you: .*compute service/);
  });

  it.each([
    ['hv01', 'ovn-controller'],
    ['hv04', 'neutron-openvswitch-agent'],
  ])(
    'a host whose network agent is missing is not reported as successfully rebooted: %s',
    async (name, binary) => {
      const rules = [{ what: 'no network agent' }] as const;
      const { says, world } = await night({ hypervisors: 4, needs: [name], rules });

      expect(says(name)).toBe(
        `needs you: ${name} failed its checks. Network agents that were alive before are missing: ${binary} (not alive)`,
      );
      expect(hv(world, name).disabled).toBe(true);
    },
  );

  it('a network agent that was already down before the drain does not have to be up afterwards', async () => {
    const { says, run } = await night({
      prepare: (world) => {
        const [agent] = networkAgents(hv(world, 'hv01'));
        stopNetworkAgent(world, agent!);
        world.advance(world.now + 120_000);
      },
      rules: [{ what: 'no network agent' }],
    });

    expect(says('hv01')).toMatch(/^done/);
    expect(run.state).toBe('succeeded');
  });

  it('stops the campaign and names the agent if a network agent on another host dies', async () => {
    const { says, all, run } = await night({
      needs: ['hv01', 'hv02'],
      options: { gate: { services: 0, patienceMinutes: 5 } },
      prepare: (world) =>
        once(world, 'cordoned', () => stopNetworkAgent(world, networkAgents(hv(world, 'hv03'))[0]!)),
    });

    expect(says('hv01')).toMatch(/^done/);
    expect(all('cordoned')).toEqual(['hv01']);
    expect(run.report?.lines?.join('\n')).toContain(
      'The health check "down services and agents" failed. 1 is new since the start: ovn-controller on hv03',
    );
  });

  it('a host whose compute service has a new ID is not reported as successfully rebooted', async () => {
    const { says } = await night({ rules: [{ what: 'second service' }] });

    expect(says('hv01')).toMatch(/^needs you: .*ID of its compute service has changed/);
  });

  it('a host with a failed systemd unit is not reported as successfully rebooted', async () => {
    const { says } = await night({ rules: [{ what: 'failed unit' }] });

    expect(says('hv01')).toMatch(/^needs you: .*failed/);
  });

  it.each([
    ['no libvirt', /^needs you: .*libvirt failed to list its domains .*Failed to connect socket/, undefined],
    ['no KVM', /^needs you: .*KVM is no longer available \([^)]*\)$/, undefined],
    ['no huge pages', /^needs you: .*no huge pages of 2048kB instead of 64/, ['hugepages:2048kB']],
    ['less memory', /^needs you: .* GiB of memory instead of /, ['memory']],
    ['no uplink', /^needs you: .*eno1 no longer belongs to ovs-system/, ['link:eno1']],
    ['new driver', /^done/, undefined],
  ] as const)(
    'a host that comes back with %s is enabled only if it can run guests',
    async (what, outcome, acceptable) => {
      const { says, world } = await night({
        rules: [{ what }],
        options: { backWithinMinutes: 5, pollMs: 20_000 },
      });

      expect(says('hv01')).toMatch(outcome);
      expect((await rehearsal?.control.row(REBOOTS, 'hv01'))?.findings?.acceptable).toEqual(acceptable);
      expect(hv(world, 'hv01').disabled).toBe(what !== 'new driver');
    },
  );

  it('a token that expires during the night is renewed', async () => {
    const { says } = await night({ pace: { tokenMs: 45_000 } });

    expect(says('hv01')).toMatch(/^done/);
  });

  it('a hypervisor that never comes back from its reboot is reported, and no further hypervisor is started', async () => {
    const { says, all } = await night({
      needs: ['hv01', 'hv02', 'hv03'],
      rules: [{ when: { nth: 1 }, what: 'never back' }],
    });
    const [gone = ''] = all('went down');

    expect(says(gone)).toMatch(/^needs you: .*is not responding/);
    expect(all('went down')).toHaveLength(1);
  });

  it('requests are retried if the control plane temporarily responds with status 503', async () => {
    const { says } = await night({
      prepare: (world) =>
        once(world, 'migration began', () => {
          world.state.faults.api.push({ service: 'compute', method: 'GET', answer: 503, times: 3 });
        }),
    });

    expect(says('hv01')).toMatch(/^done/);
  });

  it('a migration that is accepted but never starts times out', async () => {
    const { says, all } = await night({ rules: [{ what: 'vanish' }] });

    expect(says('hv01')).toMatch(/^(given back|needs you)/);
    expect(all('reboot asked')).toEqual([]);
  });
});

it('the failure tests cover all failures that the simulator can inject', () => {
  // These nights must be harmless. Those that lose a guest are in nights/harm.test.ts.
  expect(Object.keys(FAILURES).filter((name) => !struck.has(name))).toEqual([
    'guest dies',
    'guest stays paused',
  ]);
});
