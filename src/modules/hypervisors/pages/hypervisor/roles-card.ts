/** What else runs on a hypervisor, such as Ceph, and what Nightshift does about it when the hypervisor has to go down. */

import { capitalised, card, itemList } from '../../../../core/console/parts/blocks.ts';
import type { HtmlContent } from '../../../../core/console/parts/html.ts';
import type { DetectedRole, RoleName } from '../../names/roles.ts';

const CLUSTER_MEMBER =
  'Nightshift reboots this host only if it can confirm that the cluster stays available.';

const HANDLING: Readonly<Record<RoleName, string>> = {
  ceph: 'Nightshift reboots this host only while Ceph is fully redundant, and sets the noout flag during the reboot.',
  routers: 'Nightshift reboots this host only if its routers keep working on another host.',
  masakari: 'Nightshift puts this host into maintenance mode in Masakari during the reboot.',
  'cinder-volume':
    'Nightshift does not reboot this host, because it may serve disks to other hosts. To allow reboots, add cinder-volume to hostRoles.handledBySite.',
  database: CLUSTER_MEMBER,
  'message-queue': CLUSTER_MEMBER,
  kubernetes: CLUSTER_MEMBER,
};

const LEFT_TO_SITE = 'Nightshift does not check this role, because it is listed in hostRoles.handledBySite.';

export function rolesCard(roles: readonly DetectedRole[] = []): HtmlContent {
  const items = roles.map(({ name, label, leftToSite }) => ({
    name: capitalised(label),
    detail: leftToSite === 'declared' ? LEFT_TO_SITE : HANDLING[name],
  }));
  return items.length > 0 && card('Also on this hypervisor', itemList(items));
}
