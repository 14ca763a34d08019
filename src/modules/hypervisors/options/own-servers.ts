/** The servers that Nightshift needs in order to run. It could not start them again, so it never shuts them down. */
import type { Fleet } from '../../openstack/fleet/cloud.ts';

export interface OwnServers {
  /** The IDs that the site has listed in the option `self`. */
  readonly self?: string | readonly string[] | undefined;
  /** The ID of the server that this process has found itself running on. */
  readonly ownServer?: string | undefined;
}

export function listOwnServers({ self = [], ownServer }: OwnServers): string[] {
  return [self, ownServer ?? []].flat();
}

export function findOwnHypervisors({ servers }: Pick<Fleet, 'servers'>, own: OwnServers): Set<string> {
  const ids = listOwnServers(own);
  return new Set(servers.filter(({ id }) => ids.includes(id)).map(({ hypervisor }) => hypervisor));
}
