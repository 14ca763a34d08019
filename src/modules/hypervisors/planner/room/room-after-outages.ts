/** Tells a lack of room from a wait for an outage, whose hosts have room that no server may use yet. */

import type { Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import { FleetDraft } from '../../../openstack/fleet/fleet-draft.ts';
import { hasOutageAhead, type OutageAhead } from '../../drain/targets/outage-targets.ts';
import { placeGuests } from '../../drain/targets/target-ranks.ts';

/** For guests that have found no places: the outages on whose hosts they would fit afterwards. */
export function listAwaitedOutages(
  fleet: Fleet,
  name: string,
  guests: readonly Server[],
  rules: Parameters<typeof placeGuests>[3],
): OutageAhead[] {
  const hypervisors = fleet.hypervisors.map((host) =>
    hasOutageAhead(rules, host.name) ? { ...host, disabled: undefined, up: true } : host,
  );
  const draft = new FleetDraft({ ...fleet, hypervisors });
  const places = placeGuests(draft, draft.host(name), guests, { ...rules, outages: undefined });
  const targets = [...(places?.values() ?? [])];
  return (rules.outages ?? []).filter(({ hosts }) => targets.some((to) => Object.hasOwn(hosts, to)));
}
