/** The packages whose version belongs to a site's deployment tool. An update restarts them, with all that depends on them. */
import type { PendingUpdate } from '../package-managers/host-packages.ts';

/**
 * Container engines, the daemons of Ceph, and Open vSwitch. Docker's client, through which Kolla starts its containers, has
 * to stay with its daemon. `parts` are built with the services and tied to their version, so updating one updates them too.
 */
const FAMILIES: readonly { readonly services: RegExp; readonly parts?: RegExp }[] = [
  { services: /^(docker-ce(-cli)?|docker\.io|docker-cli|moby-(engine|cli)|containerd(\.io)?|cri-o)$/ },
  { services: /^podman$/, parts: /^podman-(docker|plugins|remote|tests)$/ },
  {
    services: /^(ceph-(osd|mon|mgr|mds|radosgw)|radosgw)$/,
    parts:
      /^(ceph(-|$)|cephfs-|rbd-|lib(ceph|rados|rbd|rgw|sqlite3-mod-ceph)|python3-(ceph|rados$|rbd$|rgw$))/,
  },
  { services: /^openvswitch(-switch(-dpdk)?|\d[\d.]*)?$/, parts: /^(python3-|network-scripts-)?openvswitch/ },
];

export function isDeployedService(name: string): boolean {
  return FAMILIES.some(({ services }) => services.test(name));
}

/** The names of the updates that would update such a service. A held service is already safe from all of them. */
export function listDeployedUpdates(pending: readonly PendingUpdate[]): string[] {
  const names = pending.filter(({ isHeld }) => !isHeld).map(({ name }) => name);
  const families = FAMILIES.filter(({ services }) => names.some((name) => services.test(name)));
  return names.filter((name) =>
    families.some(({ services, parts }) => services.test(name) || parts?.test(name)),
  );
}
