/** A night of reboots on the simulated cloud, with the real clients over the network. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import type { Fleet } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { clientsOver } from '../../../support/clients.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const QUICK = { pollMs: 10, migrateAtLeastSeconds: 30, stopWithinSeconds: 10, backWithinMinutes: 0.5 };
const OLD = '6.1.0-18-amd64';
const NEW = '6.1.0-28-amd64';

let testBed: TestBed;
let world: TestSimulator;
let before: Fleet;
let run: RunRecord;
let mostOut = 0;

beforeAll(async () => {
  testBed = await openTestBed();
  world = await openTestSimulator({ hypervisors: 8, servers: 40 });
  before = await world.cloud.fleet();
  const { simulator, cloud, hosts } = world;
  const hypervisors = Object.values(simulator.world.state.hypervisors);
  simulator.faults.reboots['hv02.site.example'] = 'old kernel';
  simulator.world.watch(() => {
    const out = hypervisors.filter(({ disabledReason }) => disabledReason?.startsWith('nightshift'));
    mostOut = Math.max(
      mostOut,
      out.filter(({ power, agent }) => power !== 'on' || agent.since === null).length,
    );
  });
  const { engine } = await testBed.engine<Clients>(REBOOT_JOBS, {
    clients: clientsOver({
      cloud,
      host: (name) => hosts.host(name),
    }),
    timings: { leaseMs: 6000, renewMs: 1200, reconcileMs: 1000, graceMs: 30_000 },
  });
  const id = 'reboot-hypervisors~20261124T224100Z';
  const options = { ...QUICK, limit: 8, rings: [], owners: { otherwise: 'wait' } };
  await engine.create({
    job: 'reboot-hypervisors',
    id,
    options,
    trigger: { kind: 'cli', by: 'kim' },
    acting: true,
  });
  await engine.workRunTree(id);
  run = (await engine.runs.get(id)) as RunRecord;
});

afterAll(async () => {
  await testBed.close();
  await world.close();
});

describe('a night on the simulated cloud', () => {
  const kernels = () =>
    Object.values(world.simulator.world.state.hypervisors).map(({ name, boot }) => `${name} ${boot.kernel}`);

  it('reports the outcome for each hypervisor', () => {
    expect(run.report?.headline).toBe(
      '6 hypervisors needed a reboot. 3 were rebooted, 1 needs attention, 1 is blocked and 1 is disabled.',
    );
    expect(run.notes.map(({ subject, verdict }) => `${subject} ${verdict}`).toSorted()).toEqual([
      'hypervisor hv01.site.example done',
      'hypervisor hv02.site.example needs you',
      'hypervisor hv03.site.example done',
      'hypervisor hv06.site.example done',
      'hypervisor hv07.site.example waits',
      'hypervisor hv08.site.example held',
    ]);
  });

  it('reboots all hypervisors into the new kernel, except the one with the injected fault', () => {
    expect(kernels().filter((line) => line.endsWith(NEW))).toEqual([
      `hv01.site.example ${NEW}`,
      `hv03.site.example ${NEW}`,
      `hv06.site.example ${NEW}`,
    ]);
    expect(kernels()[1]).toBe(`hv02.site.example ${OLD}`);
  });

  it('reboots one hypervisor at a time', () => {
    expect(mostOut).toBe(1);
  });

  it('does not stop any server during the night', async () => {
    const after = await world.cloud.fleet();
    const states = ({ servers }: Fleet) => servers.map(({ id, status }) => `${id} ${status}`);

    expect(states(after)).toEqual(states(before));
    expect(after.servers.map(({ hypervisor }) => hypervisor)).not.toEqual(
      before.servers.map(({ hypervisor }) => hypervisor),
    );
  });

  it('leaves a hypervisor disabled only if it failed or somebody else disabled it', async () => {
    const { hypervisors } = await world.cloud.fleet();

    expect(
      hypervisors.flatMap(({ name, disabled }) => (disabled === undefined ? [] : [[name, disabled]])),
    ).toEqual([
      [
        'hv02.site.example',
        expect.stringMatching(/^nightshift reboot-hypervisors~20261124T224100Z~hv02\.site\.example: /),
      ],
      [
        'hv07.site.example',
        'nightshift reboot-hypervisors~20261124T224100Z~hv07.site.example: planned reboot',
      ],
      ['hv08.site.example', 'disk swap, ask Kim'],
    ]);
  });
});
