/** Reads exclusions from the tables: claims, breakers, past results and futile reboots. */

import { BREAKERS } from '../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { CLAIMS } from '../../tables/claims.ts';
import { FUTILE_REBOOTS } from '../../tables/futile-reboots.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { WATCHED_MACHINES } from '../../tables/watched-machines.ts';
import type { Exclusions } from '../exclusions.ts';

/** For use inside a step. */
export async function readExclusions(
  { window, zone = window?.zone ?? 'UTC' }: Pick<Context<unknown>, 'window' | 'zone'>,
  { now, table }: Pick<StepScope, 'now' | 'table'>,
): Promise<Exclusions> {
  const claims = Object.fromEntries(await table(CLAIMS).all());
  const breakers = Object.fromEntries(await table(BREAKERS).all());
  const records = Object.fromEntries(await table(REBOOTS).all());
  const futileReboots = Object.fromEntries(await table(FUTILE_REBOOTS).all());
  const machines = Object.fromEntries(await table(WATCHED_MACHINES).all());
  return { now: now().getTime(), zone, claims, breakers, records, machines, futileReboots };
}
