/** The kind that fleet checks store for a host, and what does and does not change it. */

import { expect, it } from 'vitest';
import { LAST_SEEN, type SeenHypervisor } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { mergeFleetCheck } from '../../../../src/modules/hypervisors/tables/merge-last-seen.ts';
import { recordKinds } from '../../../../src/modules/hypervisors/tables/steps/record-seen.ts';
import type { Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { memoryScope } from '../support/memory-scope.ts';
import { question } from '../support/plan-question.ts';

type Sight = Partial<Hypervisor> & Pick<Server, 'pinned'>;

const cpu = (model: string, vendor = 'Intel') => ({ cpuInfo: { vendor, model, features: [] } });
const memory = (gib: number) => ({ capacity: { vcpus: 64, ramMb: gib * 1024, diskGb: 100 } });
const onlyTraits = (...names: string[]) => ({
  cpuInfo: undefined,
  traits: names.map((name) => `HW_CPU_X86_${name}`),
});
const A100 = { pinned: 'PCI device of class a100' };

it.each<[string, Sight[], string]>([
  ['ignores the variant of a model', [cpu('Broadwell-noTSX-IBRS')], 'Broadwell, 512 GiB'],
  ['counts physical memory', [{ physicalRamMb: 370 * 1024 }], 'Haswell, 384 GiB'],
  ['uses traits if Nova names no model', [onlyTraits('SVM', 'AVX2')], 'AMD CPU with 2 traits, 512 GiB'],
  ['takes no vTPM for a device', [{ pinned: 'vTPM' }], 'Haswell, 512 GiB'],
  ['learns of a device from a server, and outlasts that server', [{}, A100, {}], 'Haswell, 512 GiB, A100'],
  ['outlasts a lost device', [{ ...A100, deviceClasses: ['CUSTOM_GPU'] }, A100], 'Haswell, 512 GiB, GPU'],
  ['outlasts lost memory', [{}, memory(250)], 'Haswell, 512 GiB'],
  ['outlasts an update that renames the CPU', [{}, cpu('Broadwell')], 'Haswell, 512 GiB'],
  [
    'outlasts an update that adds a trait',
    [onlyTraits('VMX'), onlyTraits('VMX', 'MD_CLEAR')],
    'Intel CPU with 1 trait, 512 GiB',
  ],
  ['is completed once Nova knows the host', [{ ...onlyTraits(), ...memory(0) }, {}], 'Haswell, 512 GiB'],
  ['begins again with a new machine', [A100, { ...cpu('EPYC', 'AMD'), ...memory(250) }], 'EPYC, 256 GiB'],
])('the kind of a host %s', (_, sights, kind) => {
  let rows = new Map<string, SeenHypervisor>();

  for (const [at, { pinned, ...host }] of sights.entries()) {
    const hosts = { hv1: { ...cpu('Haswell'), ...memory(487), ...host } };
    const { fleet } = question({ hv1: { web: 8 } }, { hosts, servers: { web: { pinned } } });
    rows = mergeFleetCheck(rows, { fleet, needs: {}, at });
  }

  expect(rows.get('hv1')?.kind).toBe(kind);
});

it('keeps the rows of hosts that no fleet check has asked in step with Nova, and adds only a kind to the others', async () => {
  const seen = { at: '2027-01-01T00:00:00.000Z', up: false, aggregates: [], servers: 0 };
  const answer = { need: 'no', why: 'it runs the newest kernel', at: seen.at };
  const { scope, stored } = memoryScope('2027-01-12T22:00:00.000Z', [
    [LAST_SEEN, 'asked', { ...seen, answer }],
    [LAST_SEEN, 'repaired', seen],
    [LAST_SEEN, 'removed', seen],
  ]);
  const { fleet } = question({ asked: {}, repaired: {}, added: {} });

  await recordKinds({ ...scope, since: scope.now() }, fleet);

  const kind = expect.any(String);
  expect(Object.keys(stored(LAST_SEEN))).toEqual(['asked', 'repaired', 'added']);
  expect(stored(LAST_SEEN)).toMatchObject({
    asked: { ...seen, answer, kind },
    repaired: { up: true, kind },
    added: { up: true, kind },
  });
});
