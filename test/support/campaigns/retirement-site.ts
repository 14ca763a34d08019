/**
 * Intel gives way to AMD by Saturday 16 January 12:00, on the daemon of `openRackSite`. The aggregate gen2018 has hv3 and hv4.
 * hv1 has Intel CPUs too, and room for the two small servers. hv2 has AMD CPUs. `idle` on hv3 is off.
 */
import type { DrainRequest } from '../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { openRackSite } from './rack-site.ts';

const INTEL = cpuOf('Intel', 'Broadwell', 'vmx');
const AMD = cpuOf('AMD', 'EPYC-Genoa', 'svm');

function cpuOf(vendor: string, model: string, feature: string) {
  const cpu = ['HW_CPU_X86_AVX2', `HW_CPU_X86_${feature.toUpperCase()}`];
  return { cpuInfo: { model, vendor, features: ['avx2', feature] }, cpu };
}

export async function openRetirementSite({ rules, ...layout }: Parameters<typeof openRackSite>[0] = {}) {
  const size = { vcpus: 96, ramMb: 262_144, diskGb: 3000 };
  const hypervisors = [
    { name: 'hv1', ...size, ...INTEL, ramMb: 20_480 },
    { name: 'hv2', ...size, ...AMD },
    ...['hv3', 'hv4'].map((name) => ({ name, ...size, ...INTEL, aggregates: ['gen2018'] })),
  ];
  const placed = [
    ['web-1', 'hv3', 4],
    ['db-1', 'hv3', 32],
    ['idle', 'hv3', 32],
    ['web-2', 'hv4', 4],
    ['db-2', 'hv4', 32],
  ] as const;
  const servers = placed.map(([id, hypervisor, gib]) => ({
    id,
    hypervisor,
    vcpus: 2,
    ramMb: gib * 1024,
    diskGb: 10,
  }));
  const site = await openRackSite({
    ...layout,
    rules: { owners: { noticeHours: 24 }, ...rules },
    fleet: { hypervisors, servers },
  });
  const request = {
    from: undefined,
    until: undefined,
    by: '2027-01-16T12:00',
    reason: 'These machines are retired',
  };
  return Object.assign(site, {
    retire: (more: Partial<DrainRequest> = {}) => site.drain('gen2018', { ...request, ...more }),
    server: (name: string) => site.servers().find((one) => one.name === name)!,
    /** The names of the servers on a hypervisor, in any state. */
    on: (name: string) =>
      site.world
        .aboard(site.world.named(name).host)
        .map((one) => one.name)
        .toSorted(),
    ownersSubjects: () => site.mailsToOwners().map(({ subject }) => subject),
    needs: async () => (await site.status()).needs.map(({ headline }) => headline),
  });
}
