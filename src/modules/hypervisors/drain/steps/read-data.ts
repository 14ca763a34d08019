/** Asks Nova, Placement and the host itself which data a hypervisor holds. For use inside a step. */

import type { Clients } from '../../../../core/context.ts';
import type { KnownRows } from '../../../openstack/fleet/stale-records.ts';
import { type DataQuestion, findData } from '../../machine/holds-data.ts';
import { askDefinedDomains, type DomainCommands } from '../../machine/probes/defined-domains.ts';
import {
  parseDataProcesses,
  parseServiceFiles,
  SERVICE_FILES_PROBE,
} from '../../machine/probes/service-files.ts';
import { parseServices } from '../../machine/probes/service-probe.ts';
import { PROBE_MS, whyOf } from '../../machine/probes/steps/ask-host.ts';
import { askContainers, listOtherMounts, selectFilled } from '../../machine/probes/unknown-storage.ts';
import { askServices } from '../../machine/roles/steps/ask-services.ts';
import type { DataFinding } from '../../names/data-finding.ts';
import { STALE_RECORDS } from '../../tables/stale-records.ts';

/** The daemon's watches can offer this too. */
interface DataScope {
  readonly signal: AbortSignal;
  readonly table: (table: typeof STALE_RECORDS) => { get(name: string): Promise<KnownRows | undefined> };
}

/** Ask right before the disks are erased: an earlier answer proves nothing. */
export async function readData(
  ctx: Clients & { readonly options: DomainCommands },
  { signal, table }: DataScope,
  name: string,
  question: DataQuestion,
): Promise<DataFinding[]> {
  const run = (argv: readonly string[]) => ctx.host(name).run(argv, { timeoutMs: PROBE_MS, signal });
  try {
    const domains = await askDefinedDomains(run, ctx.options);
    const running = parseServices(await askServices(ctx, name, signal));
    const { stdout } = await run(['sh', '-c', SERVICE_FILES_PROBE]);
    const [files, services] = [parseServiceFiles(stdout), [...running, ...parseDataProcesses(stdout)]];
    const fileSystems = await selectFilled(run, listOtherMounts(stdout));
    const containers = await askContainers(run);
    const occupancy = await ctx.cloud.occupancy(name);
    const staleRecords = (await table(STALE_RECORDS).get(name)) ?? [];
    return findData({ occupancy, staleRecords, domains, services, files, fileSystems, containers }, question);
  } catch (error) {
    signal.throwIfAborted();
    return [{ kind: 'no-answer', why: whyOf(error) }];
  }
}
