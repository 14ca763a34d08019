/** Finds the run to resume after the repair of a hypervisor. That must work without the configuration, which the view needs. */

import { isSameHost } from '../../../../common/names.ts';
import { Verdict } from '../../names/verdict.ts';
import type { FactSource } from '../../outlook/fleet/stored-facts.ts';
import { REBOOTS } from '../../tables/reboots.ts';

/** A short name may stand for hosts in several domains. */
export async function readFailedRuns(source: Pick<FactSource, 'rows'>, host: string): Promise<string[]> {
  return [...(await source.rows(REBOOTS))].flatMap(([name, { verdict, run }]) =>
    verdict === Verdict.failed && isSameHost(name, host) ? [run] : [],
  );
}
