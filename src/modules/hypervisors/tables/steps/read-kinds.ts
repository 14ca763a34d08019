/** Reads the remembered kinds of the hypervisors. */

import type { StepScope } from '../../../../core/context.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { withKinds } from '../../../openstack/fleet/host-kinds.ts';
import { LAST_SEEN, type SeenHypervisor } from '../last-seen.ts';

type Scope = Pick<StepScope, 'table'>;

/** By the name of the hypervisor. One that no run has seen is missing. */
export async function readKinds({ table }: Scope): Promise<Record<string, string>> {
  return listKinds(await table(LAST_SEEN).all(({ kind }) => ({ kind })));
}

export function listKinds(seen: ReadonlyMap<string, Pick<SeenHypervisor, 'kind'>>): Record<string, string> {
  return Object.fromEntries(
    [...seen].flatMap(([name, { kind }]) => (kind === undefined ? [] : [[name, kind]])),
  );
}

/** The same fleet, for whose hypervisors `kindOf` gives the remembered kind. */
export async function withRememberedKinds({ table }: Scope, fleet: Fleet): Promise<Fleet> {
  return withKinds(fleet, await table(LAST_SEEN).all(({ hardware }) => ({ hardware })));
}
