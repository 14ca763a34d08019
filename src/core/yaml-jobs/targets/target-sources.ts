/** Lists the machines of each kind of target, with the attributes that filters can match. */

import { PermanentError } from '../../../common/errors.ts';
import { memoizeWeakly } from '../../../common/memoize.ts';
import type { Clients } from '../../context.ts';
import type { InventoryHost } from '../../hosts/host-inventory.ts';
import { contributions } from '../../module-api/contributions.ts';
import type { Values } from '../template.ts';
import type { TargetCandidate, TargetSources, Targets } from './targets.ts';

export async function listTargetCandidates(
  clients: Clients,
  targets: Targets,
  values: Values,
): Promise<TargetCandidate[]> {
  const sources: TargetSources = Object.assign({ hosts: listHosts }, ...(await contributions('yamlTargets')));
  const list = sources[targets.from];
  if (list === undefined)
    throw new PermanentError(
      `Cannot select targets from ${targets.from}, because this installation has no module that provides them.`,
    );
  return list(clients, targets, values);
}

export async function listHosts({ inventory }: Pick<Clients, 'inventory'>): Promise<TargetCandidate[]> {
  if (inventory === undefined)
    throw new PermanentError('no hosts are defined; add `inventories` to the configuration');
  return (await inventory()).flatMap(candidatesOf);
}

/** Runs share the entries of an inventory for as long as it is unchanged. */
const candidatesOf = memoizeWeakly(
  (host: InventoryHost) =>
    host.namesakes?.map((one) => ({ ...ofHost(one), ambiguous: host.unusable })) ?? ofHost(host),
);

function ofHost({ name, inventories, groups, tags, vars, access, unusable }: InventoryHost): TargetCandidate {
  return {
    target: { name, zone: '', kind: 'host', access },
    facts: { name: [name], inventory: inventories, group: [...groups, 'all'], tag: tags, vars },
    unusable,
  };
}
