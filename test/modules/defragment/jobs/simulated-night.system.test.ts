/** Nights that empty hypervisors on the simulated cloud, in virtual time, with the real client. */

import { afterEach, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import type { FleetFile } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import type { FaultRule } from '../../../../src/simulation/cloud/failures.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { DEFRAGMENT_JOBS } from '../../../support/defragment-jobs.ts';
import { fleetFile } from '../../../support/fleet-file.ts';
import { whatWentWrong } from '../../../support/night-check.ts';
import { openRehearsal, type Rehearsal } from '../../../support/rehearsal.ts';
import { sectionItems, sectionText } from '../../../support/report-sections.ts';

const OLD = '6.1.0-18-amd64';
const NEW = '6.1.0-28-amd64';
const OPTIONS = { iterations: 50, keepEmpty: 1 };

let open: Rehearsal | undefined;
afterEach(async () => {
  await open?.close();
  open = undefined;
});

interface Scenario {
  readonly hypervisors?: number;
  readonly servers?: number;
  /** Replaces the generated cloud. */
  readonly fleet?: FleetFile;
  readonly rules?: readonly FaultRule[];
  readonly prepare?: (world: World) => void;
  readonly more?: Partial<Clients>;
}

/** Every hypervisor is enabled and needs a reboot. */
async function rehearse({ hypervisors = 8, servers = 40, fleet, rules = [], prepare, more }: Scenario = {}) {
  const rehearsal = await openRehearsal(DEFRAGMENT_JOBS, { hypervisors, servers, fleet }, more);
  open = rehearsal;
  const { world } = rehearsal.simulator;
  for (const one of Object.values(world.state.hypervisors)) {
    Object.assign(one, { disabled: false, disabledReason: null });
    one.boot = { ...one.boot, kernel: OLD };
    one.kernels = [OLD, NEW];
  }
  world.state.faults.rules.push(...rules);
  prepare?.(world);
  return { ...rehearsal, world };
}

/** Options of the campaign in the configuration. */
function campaign(options: object): Partial<Clients> {
  return { optionsOf: (job) => (job === 'reboot-hypervisors' ? { ...options } : {}) };
}

function emptyOnes(world: World): string[] {
  return Object.values(world.state.hypervisors)
    .filter(({ name }) => world.listedOn(name).every(({ vmState }) => vmState === 'stopped'))
    .map(({ name }) => name)
    .toSorted();
}

function keptOnes(world: World): string[] {
  return Object.values(world.state.hypervisors)
    .filter(({ disabledReason }) => disabledReason?.includes('kept empty for reboot-hypervisors'))
    .map(({ name }) => name)
    .toSorted();
}

function faultsOf({ simulator, handback }: Rehearsal, { notes, report }: RunRecord): readonly string[] {
  const { log, state } = simulator.world;
  return whatWentWrong({ log, state, notes, report, handback: [...handback.keys()], outAtOnce: 1 });
}

function moves(world: World, what = 'moved'): number {
  return world.log.filter((each) => each.what === what).length;
}

describe('a defragmentation on the simulated cloud', () => {
  it('a defragmentation empties as many hypervisors as it reports, and harms no server', async () => {
    const rehearsal = await rehearse({ more: campaign({ limit: 4 }) });
    const { world, play } = rehearsal;
    const before = emptyOnes(world);

    const run = await play('defragment-hypervisors', OPTIONS);

    expect(run.state).toBe('succeeded');
    expect(faultsOf(rehearsal, run)).toEqual([]);
    const emptied = emptyOnes(world).length - before.length;
    expect(emptied).toBeGreaterThan(0);
    expect(run.report?.headline).toMatch(
      new RegExp(`^${emptied} hypervisors? (was|were) emptied, and ${moves(world)} servers? with `),
    );
    expect(keptOnes(world).length).toBeGreaterThan(0);
    for (const name of keptOnes(world)) expect(emptyOnes(world)).toContain(name);
  });

  it('lets the next campaign reboot the reserved hypervisors without any migration', async () => {
    // A first ring would also take a hypervisor with servers, to get guests onto the new kernel.
    const rehearsal = await rehearse({ more: campaign({ limit: 3, rings: [] }) });
    const { world, play } = rehearsal;
    await play('defragment-hypervisors', OPTIONS);
    const kept = keptOnes(world);
    const moved = moves(world);

    const run = await play('reboot-hypervisors', { limit: kept.length, rings: [] });

    expect(kept.length).toBeGreaterThan(0);
    expect(run.report?.headline).toMatch(new RegExp(`${kept.length} (was|were) rebooted`));
    const booted = world.log.flatMap((each) => (each.what === 'booted' ? [each.hypervisor] : []));
    expect(booted.toSorted()).toEqual(kept);
    expect(moves(world)).toBe(moved);
    expect(keptOnes(world)).toEqual([]);
    expect(faultsOf(rehearsal, run)).toEqual([]);
  });

  it('re-enables reserved hypervisors that no campaign has used', async () => {
    const rehearsal = await rehearse({ more: campaign({ limit: 3 }) });
    const { world, play, handback } = rehearsal;
    await play('defragment-hypervisors', OPTIONS);
    expect(keptOnes(world).length).toBeGreaterThan(0);

    expect(await rehearsal.engine.runs.open()).toEqual([]);
    await rehearsal.pass(9 * 3_600_000);

    expect(keptOnes(world)).toEqual([]);
    expect(handback.size).toBe(0);
  });

  it('makes new plans after failed migrations, and stops when maxFailed is exceeded', async () => {
    const rules: FaultRule[] = [{ what: 'fail', when: { probability: 0.3 } }];
    const rehearsal = await rehearse({ rules, more: campaign({ limit: 4, rings: [] }) });

    const run = await rehearsal.play('defragment-hypervisors', { ...OPTIONS, maxFailed: 2 });

    expect(run.state).toBe('succeeded');
    expect(faultsOf(rehearsal, run)).toEqual([]);
    expect(run.notes.filter(({ verdict }) => verdict === 'stays').length).toBeGreaterThan(0);
  });

  describe('with scheduler restrictions that Nightshift cannot see', () => {
    it('reports an isolated host aggregate that refuses migrations, and requests no migrations in the next run', async () => {
      const names = Array.from({ length: 8 }, (_, i) => `hv${i + 1}`);
      const isGpu = (i: number): boolean => i % 3 === 0;
      const fleet = fleetFile({
        isolatedAggregates: ['gpu'],
        hypervisors: Object.fromEntries(
          names.map((name, i) => [name, { aggregates: isGpu(i) ? ['gpu'] : [] }]),
        ),
        servers: Object.fromEntries(
          names.flatMap((hypervisor, i) =>
            Array.from({ length: 1 + (i % 5) }, (_, n) => [
              `${hypervisor}-${n}`,
              { hypervisor, ...(isGpu(i) && { aggregate: 'gpu' }) },
            ]),
          ),
        ),
      });
      const rehearsal = await rehearse({ fleet });
      const { world, play } = rehearsal;
      const options = { ...OPTIONS, wanted: 'max', maxFailed: 0 };

      const run = await play('defragment-hypervisors', options);

      expect(run.state).toBe('succeeded');
      expect(faultsOf(rehearsal, run)).toEqual([]);
      expect(sectionItems(run.report, 'avoided')).toContainEqual(
        expect.stringMatching(
          /^aggregate gpu: Nova refused all \d+ migrations into or out of this aggregate/,
        ),
      );
      const asked = moves(world, 'migration asked');

      await play('defragment-hypervisors', options);

      expect(moves(world, 'migration asked')).toBe(asked);
    });

    it('avoids a hypervisor to which Nova refuses every migration', async () => {
      const rules: FaultRule[] = [{ what: 'CPU differs', when: { hypervisor: 'hv08' } }];
      const rehearsal = await rehearse({ rules });

      const run = await rehearsal.play('defragment-hypervisors', {
        ...OPTIONS,
        wanted: 'max',
        maxFailed: 0,
      });

      expect(run.state).toBe('succeeded');
      expect(faultsOf(rehearsal, run)).toEqual([]);
      expect(emptyOnes(rehearsal.world).length).toBeGreaterThan(2);
      expect(sectionItems(run.report, 'avoided')).toContainEqual(
        expect.stringMatching(/^hypervisor hv08: Nova refused the last \d migrations/),
      );
    });
  });

  it('does not start migrations that would outlast the maintenance window, and continues the next night', async () => {
    const times = { open: '22:00', startBy: '22:33', backBy: '22:34', days: ALL_DAYS, except: [] };
    const window = { name: 'nightly', times, zone: 'UTC' };
    const rehearsal = await rehearse({ more: { ...campaign({ limit: 5 }), window } });
    const { world, play } = rehearsal;

    const first = await play('defragment-hypervisors', OPTIONS);

    expect(sectionText(first.report, 'stopped')).toContain('nightly');
    expect(faultsOf(rehearsal, first)).toEqual([]);
    const after = moves(world);
    await play('return-reserved', { run: first.id, until: new Date(world.now).toISOString() });
    const second = await play('defragment-hypervisors', {
      ...OPTIONS,
      outsideWindow: true,
      coolDownHours: 0,
    });
    expect(second.state).toBe('succeeded');
    expect(moves(world)).toBeGreaterThan(after);
    expect(faultsOf(rehearsal, second)).toEqual([]);
  });

  it('moves no servers on the night after a completed defragmentation', async () => {
    const { world, play } = await rehearse({ more: campaign({ limit: 4 }) });
    await play('defragment-hypervisors', { ...OPTIONS, coolDownHours: 0 });
    const after = moves(world);

    const run = await play('defragment-hypervisors', { ...OPTIONS, coolDownHours: 0 });

    expect(run.report?.headline).toMatch(/^No hypervisor needs|^No way was found|^No servers were moved/);
    expect(moves(world)).toBe(after);
  });
});

const ALL_DAYS = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const;
