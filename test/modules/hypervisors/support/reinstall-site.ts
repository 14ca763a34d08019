/** A simulated site that replaces Debian 12 by Debian 13. Each hypervisor has a running and a stopped server. */

import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Clients } from '../../../../src/core/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { formatText } from '../../../../src/core/reports/text.ts';
import { RETURN_ORPHAN } from '../../../../src/modules/hypervisors/actions/orphans.ts';
import { ACCEPTED_DIFFERENCES } from '../../../../src/modules/hypervisors/tables/accepted-differences.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { openDaemonSite, type Product } from '../../../support/campaigns/daemon-site.ts';

export const REINSTALL = {
  from: 'debian 12*',
  to: 'debian 13*',
  on: 'seed',
  run: ['reinstall', '{{ machine }}'],
  withinMinutes: 40,
};
export const STOP = 'update system debian 13*';
export const RUN_OF_HV1 = 'reboot-hypervisors~20270112T223000Z~hv1';
export const KIM = { by: 'kim', why: 'repaired' };
export const PARALLEL = { parallel: { hypervisors: 3, perZone: 3, servers: 2 } };
export const NEXT_KERNEL = '6.1.0-30-amd64';

interface Layout {
  readonly hosts?: number;
  /** Further servers of the fleet file. */
  readonly servers?: readonly object[];
  readonly options?: Record<string, Json>;
  readonly clients?: Partial<Clients>;
  readonly earlierRelease?: Product | undefined;
}

export type ReinstallSite = Awaited<ReturnType<typeof openReinstallSite>>;

export async function openReinstallSite({
  hosts = 3,
  servers = [],
  options = {},
  clients,
  earlierRelease,
}: Layout = {}) {
  const names = Array.from({ length: hosts }, (_, i) => `hv${i + 1}`);
  const size = { vcpus: 2, ramMb: 4096, diskGb: 10 };
  const fleet = {
    hypervisors: names.map((name) => ({ name, vcpus: 96, ramMb: 131_072, diskGb: 3000 })),
    servers: [
      ...names.flatMap((hypervisor) => [
        { id: `web-${hypervisor}`, hypervisor, ...size },
        { id: `thesis-${hypervisor}`, hypervisor, ...size, status: 'SHUTOFF', localDisk: true },
      ]),
      ...servers.map((server) => ({ ...size, ...server })),
    ],
  };
  const usual = {
    install: 'needed',
    limit: 10,
    canary: false,
    pollMs: 60_000,
    reinstall: REINSTALL,
    ...options,
  };
  const jobsWith = (changes: Record<string, Json | undefined>) => ({
    'reboot-hypervisor': { armed: true },
    'reboot-hypervisors': {
      armed: true,
      schedule: '30 22 * * *',
      window: 'nightly',
      options: { ...usual, ...changes } as Json,
    },
  });
  const window = { open: '22:00', startBy: '05:00', backBy: '06:00' };
  const site = await openDaemonSite({ fleet, window, jobs: jobsWith({}), clients, earlierRelease });
  const { world } = site;
  const hypervisors = names.map((name) => world.named(name));
  for (const host of hypervisors) host.kernels = [host.boot.kernel];
  const hv1 = hypervisors[0]!;
  const seed = { ...structuredClone(hv1), name: 'seed', host: 'seed' };
  seed.boot = { ...seed.boot, id: 'boot-of-the-seed' };
  world.addController(seed);
  const record = async (name = 'hv1') => (await site.engine.control.row(REBOOTS, name))!;
  return Object.assign(site, {
    hv1,
    seed,
    hypervisors,
    record,
    options: usual,
    configure: (changes: Record<string, Json | undefined>) => site.reload({ jobs: jobsWith(changes) }),
    /** Plays until 07:00. The daemon looks around only at the start and at the end. */
    async night(): Promise<void> {
      const toStart = (22.5 * HOUR_MS - (world.now % DAY_MS) + DAY_MS) % DAY_MS;
      await site.skip(toStart - 60_000);
      await site.pass(120_000);
      await site.skip(8.5 * HOUR_MS - 120_000);
      await site.pass(60_000);
    },
    offerKernel(): void {
      for (const host of hypervisors) host.packages = { ...host.packages, mirror: { kernel: NEXT_KERNEL } };
      world.changed();
    },
    erased: () => site.events('erased').map(({ hypervisor }) => hypervisor),
    lostDisks: () => site.events('erased').flatMap((erasure) => erasure.servers),
    async resume(): Promise<void> {
      await site.engine.control.resume((await record()).run, KIM);
      await site.skip(2 * HOUR_MS);
    },
    /** Resolves with the run of the return, once that has had half an hour. */
    async returnOrphan(hypervisor = 'hv1') {
      const { run } = await RETURN_ORPHAN.run({ hypervisor, why: 'as the mail says' }, site.asOperator());
      await site.skip(HOUR_MS / 2);
      return (await site.engine.runs.get(run))!;
    },
    accept: (...differences: string[]) =>
      site.engine.control.setRow(
        {
          table: ACCEPTED_DIFFERENCES,
          key: 'hv1',
          value: { differences, by: 'kim', since: new Date(world.now).toISOString() },
        },
        KIM,
      ),
    /** The line of `status` about the reinstallation. */
    async progress(): Promise<string> {
      const items = (await site.status()).sections.flatMap((section) => section.items ?? []);
      return formatText(items.find(({ subject }) => subject === 'Reinstallation')?.text ?? '', 'UTC');
    },
  });
}
