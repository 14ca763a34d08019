/** Whether a guest can migrate between two hypervisors, and the reason if it cannot. */
import { expect, it } from 'vitest';
import type { Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { findRoom } from '../../../../src/modules/openstack/fleet/find-room.ts';
import {
  ANYWHERE,
  type MigrationRules,
} from '../../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { hypervisor, server } from '../../../support/builders.ts';

const OLD = ['HW_CPU_X86_AVX2', 'COMPUTE_NODE'];
const NEW = ['HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F', 'COMPUTE_NODE'];
const none = 'no other hypervisor has 8 GiB of memory, 2 vCPU, 10 GiB of disk free for g';

interface Case {
  readonly what: string;
  readonly from?: Partial<Hypervisor>;
  readonly to?: Partial<Hypervisor>;
  readonly reach?: Partial<MigrationRules>;
  readonly guest?: Partial<Server>;
  readonly why?: string;
}

it.each<Case>([
  { what: 'to a newer CPU', from: { traits: OLD }, to: { traits: NEW } },
  {
    what: 'to an older CPU',
    from: { traits: NEW },
    to: { traits: OLD },
    why: `${none}. Some hypervisors have room, but the CPU of hv2 lacks AVX512F, which the servers to be migrated may be using`,
  },
  {
    what: 'to an older CPU if the configuration allows it',
    from: { traits: NEW },
    to: { traits: OLD },
    reach: { cpuDirection: false },
  },
  {
    what: 'to a CPU with unknown features',
    from: { traits: NEW },
    to: { traits: ['COMPUTE_NODE'] },
  },
  { what: 'from a CPU with unknown features', to: { traits: NEW } },
  {
    what: 'within a cell',
    from: { aggregates: ['cell-a'] },
    to: { aggregates: ['x', 'cell-a'] },
    reach: { cellPrefixes: ['cell-'] },
  },
  {
    what: 'into another cell',
    from: { aggregates: ['cell-a'] },
    to: { aggregates: ['cell-b'] },
    reach: { cellPrefixes: ['cell-'] },
    why: `${none}. Some hypervisors have room, but they are not in cell-a, and servers cannot leave their cell`,
  },
  { what: 'without configured cells', from: { aggregates: ['cell-a'] }, to: { aggregates: ['cell-b'] } },
  { what: 'to another zone if it is not pinned', to: { zone: 'az2' }, guest: { zone: null } },
  {
    what: 'to another zone if its volumes must stay in their zone',
    to: { zone: 'az2' },
    guest: { zone: null },
    reach: { crossAzAttach: false },
    why: `${none}. Other zones have room, but no server can use its volumes outside zone nova (crossAzAttach=false)`,
  },
])('decides whether a server can migrate $what', ({ from, to, reach, guest, why }) => {
  const hv1 = hypervisor('hv1', from);
  const g = server('g', 'hv1', guest);
  const fleet = { takenAt: '', hypervisors: [hv1, hypervisor('hv2', to)], servers: [g], groups: [] };

  const room = findRoom(fleet, hv1, [g], { ...ANYWHERE, cpuDirection: true, ...reach });

  expect(room.found ? undefined : room.why).toBe(why);
});
