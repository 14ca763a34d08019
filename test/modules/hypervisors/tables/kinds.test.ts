/** The kind that fleet checks store for a host, and what does and does not change it. */

import { expect, it } from 'vitest';
import type { SeenHypervisor } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { mergeFleetCheck } from '../../../../src/modules/hypervisors/tables/merge-last-seen.ts';
import type { Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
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
