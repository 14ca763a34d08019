/** The check that a hypervisor has kept its CPU features, and what it costs to accept a loss. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import type { HostCheck } from '../../machine/probes/check.ts';
import { judgeDifferences, LOST_CPU_FEATURE } from '../../machine/probes/differences.ts';

const SHOWN = 3;

export const COST_OF_LOST_FEATURE =
  'Servers that were started with a lost feature can reach a hypervisor without it only by a restart';

export function checkCpu(
  before: readonly string[],
  after: readonly string[] | { readonly away: string },
  accepted: readonly string[],
): HostCheck {
  const name = 'CPU features';
  if ('away' in after)
    return { name, ok: false, saw: joinClauses('its CPU features cannot be read', after.away) };
  const differences = before
    .filter((feature) => !after.includes(feature))
    .map((feature) => ({ id: LOST_CPU_FEATURE + feature, text: `the CPU has lost the feature ${feature}` }));
  return judgeDifferences({ name, unchanged: 'none is lost', differences }, accepted);
}

/**
 * Names the servers that could live-migrate so far, on the hosts of this kind that still have one of the features.
 * Nova does not show the CPU of a guest, which may have a custom model without them.
 */
export function describeCostOfLoss(
  { hypervisors, servers }: Fleet,
  name: string,
  differences: readonly string[],
): string {
  const loser = hypervisors.find((host) => host.name === name);
  if (loser === undefined) return COST_OF_LOST_FEATURE;
  const isLost = (feature: string): boolean => differences.includes(LOST_CPU_FEATURE + feature);
  const sources = new Set(
    hypervisors
      .filter((host) => host !== loser && kindOf(host) === kindOf(loser))
      .filter(({ traits, cpuInfo }) => traits.some(isLost) || cpuInfo?.features.some(isLost))
      .map((host) => host.name),
  );
  const tied = servers.filter(
    ({ hypervisor, status, pinned }) =>
      sources.has(hypervisor) && status === 'ACTIVE' && pinned === undefined,
  );
  if (tied.length === 0) return 'That keeps no running server of its kind from migrating';
  const hosts = formatList([...new Set(tied.map(({ hypervisor }) => hypervisor))].toSorted(), SHOWN);
  const names = formatList(tied.map((server) => server.name).toSorted(), SHOWN);
  return `${COST_OF_LOST_FEATURE}. That may affect ${formatCount(tied.length, 'running server')} (${names}) on ${hosts}`;
}
