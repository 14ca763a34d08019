/** The capacity of one hypervisor and the servers on it, as they are stored. */

import { byName } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { captioned, card, figures, remark, table } from '../../../../core/console/parts/blocks.ts';
import { legend, stackedBar } from '../../../../core/console/parts/charts.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { nameDevice } from '../../../openstack/fleet/pinned.ts';
import type { HypervisorLoad, StoredServer } from '../../tables/servers.ts';
import { serverLink } from '../links.ts';
import { asOf, describeStatus, lateLookWarning } from '../list-age.ts';
import { formatMemoryInGib } from '../moves-card.ts';

export interface HostServers {
  readonly servers: readonly StoredServer[];
  /** When they were last compared with Nova. */
  readonly at: EpochMs;
  readonly isHostSilent: boolean;
}

interface Resource {
  readonly label: string;
  readonly used: number;
  readonly total: number;
  /** The share of the servers that cannot be live-migrated. It is unknown for disks. */
  readonly unmovable?: number;
  readonly unit: string;
}

/** The CSS classes for the parts of a bar. */
const MARKS = { unmovable: 'pinned', movable: 'drain', undivided: 'stays' } as const;

/** `pinned` names the device, such as a GPU, that keeps the server from being live-migrated. */
function isUnmovable(server: StoredServer): boolean {
  return server.pinned !== undefined;
}

export function capacityCard(
  visit: Visit,
  { used, capacity }: HypervisorLoad,
  { servers, at }: HostServers,
): Html {
  const unmovableServers = servers.filter(isUnmovable);
  const sumUnmovable = (amount: 'ramMb' | 'vcpus'): number =>
    unmovableServers.reduce((total, server) => total + server[amount], 0);
  const cpus = ({ vcpus, pcpus = 0 }: typeof used): number => vcpus + pcpus;
  const resources: Resource[] = [
    {
      label: 'Memory',
      used: used.ramMb / 1024,
      total: capacity.ramMb / 1024,
      unmovable: sumUnmovable('ramMb') / 1024,
      unit: ' GiB',
    },
    { label: 'vCPUs', used: cpus(used), total: cpus(capacity), unmovable: sumUnmovable('vcpus'), unit: '' },
    { label: 'Local disk', used: used.diskGb, total: capacity.diskGb, unit: ' GiB' },
  ];
  const rounded = (amount: number): string => Math.round(amount).toLocaleString('en');
  const shown = resources
    .filter(({ total }) => total > 0)
    .map((resource) => ({
      label: resource.label,
      value: rounded(resource.used),
      of: `of ${rounded(resource.total)}${resource.unit}`,
      note: usageBar(resource, unmovableServers.length > 0),
    }));
  return card(
    captioned('Capacity in use', asOf(visit, at)),
    figures(shown),
    unmovableServers.length > 0 &&
      legend({ [MARKS.unmovable]: 'Cannot be live-migrated', [MARKS.movable]: 'Other servers' }),
  );
}

function usageBar({ used, total, unmovable }: Resource, hasUnmovableServers: boolean): Html {
  if (unmovable === undefined)
    return stackedBar([[hasUnmovableServers ? MARKS.undivided : MARKS.movable, used]], total);
  return stackedBar(
    [
      [MARKS.unmovable, unmovable],
      [MARKS.movable, used - unmovable],
    ],
    total,
  );
}

export function serverCard(visit: Visit, { servers, at, isHostSilent }: HostServers): Html {
  const sorted = servers.toSorted(
    (a, b) => Number(isUnmovable(b)) - Number(isUnmovable(a)) || b.ramMb - a.ramMb || byName(a.name, b.name),
  );
  const titles = ['Server', 'Project', 'Memory', 'vCPUs', 'Status', 'Cannot be live-migrated'];
  const row = (server: StoredServer): HtmlContent[] => [
    serverLink(server),
    server.project ?? server.projectId,
    formatMemoryInGib(server.ramMb),
    server.vcpus,
    describeStatus(server.status, isHostSilent),
    server.pinned && nameDevice(server.pinned),
  ];
  const list =
    servers.length === 0
      ? remark('This hypervisor has no servers.')
      : paged(
          visit,
          'servers',
          sorted,
          (page) => html`<div class="tight">${table(titles, page.map(row))}</div>`,
        );
  const caption = servers.length === 0 ? asOf(visit, at) : `${servers.length}, ${asOf(visit, at)}`;
  return card(captioned('Servers', caption), [lateLookWarning(visit, at), list]);
}
