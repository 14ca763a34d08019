/** The capacity of one hypervisor and the servers on it, as a job last read them from the cloud. */
import { byName } from '../../../../common/names.ts';
import {
  capitalised,
  captioned,
  card,
  figures,
  remark,
  table,
} from '../../../../core/console/parts/blocks.ts';
import { legend, stackedBar } from '../../../../core/console/parts/charts.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { paged } from '../../../../core/console/parts/lists.ts';
import { when } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import { nameDevice } from '../../../openstack/fleet/pinned.ts';
import type { KnownServer } from '../../actions/servers.ts';
import type { HypervisorLoad } from '../../tables/servers.ts';
import { hypervisorLink, serverLink } from '../links.ts';
import { formatMemoryInGib } from '../moves-card.ts';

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
function isUnmovable(server: KnownServer): boolean {
  return server.pinned !== undefined;
}

export function capacityCard(
  visit: Visit,
  { at, used, capacity }: HypervisorLoad,
  servers: readonly KnownServer[],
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
    captioned('Capacity in use', `Updated ${when(at, visit)}`),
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

/** `servers` may include some that have been moved away since they were listed. */
export function serverCards(visit: Visit, hypervisor: string, servers: readonly KnownServer[]): HtmlContent {
  if (servers.length === 0)
    return card('Servers', remark('This hypervisor had no servers when a job last read the cloud.'));
  const sorted = servers.toSorted((a, b) => b.ramMb - a.ramMb || byName(a.name, b.name));
  const { moved, unmovable, others } = Object.groupBy(sorted, (server) => {
    if (server.hypervisor !== hypervisor) return 'moved';
    return isUnmovable(server) ? 'unmovable' : 'others';
  });
  return [
    unmovable &&
      serverCard(visit, unmovable, {
        key: 'pinned',
        title: 'Servers that cannot be live-migrated',
        lastColumn: 'Reason',
        lastCell: (server) => nameDevice(server.pinned ?? ''),
      }),
    others &&
      serverCard(visit, others, {
        key: 'servers',
        title: unmovable ? 'Other servers' : 'Servers',
        lastColumn: 'Status',
        lastCell: (server) => capitalised(server.status.toLowerCase()),
      }),
    moved &&
      serverCard(visit, moved, {
        key: 'moved',
        title: 'Recently migrated away',
        lastColumn: 'Now on',
        lastCell: (server) => hypervisorLink(server.hypervisor),
      }),
  ];
}

interface ServerList {
  /** The query parameter that pages through the list. */
  readonly key: string;
  readonly title: string;
  readonly lastColumn: string;
  readonly lastCell: (server: KnownServer) => HtmlContent;
}

function serverCard(
  visit: Visit,
  servers: readonly KnownServer[],
  { key, title, lastColumn, lastCell }: ServerList,
): Html {
  const titles = ['Server', 'Project', 'Memory', 'vCPUs', lastColumn];
  const row = (server: KnownServer): HtmlContent[] => [
    serverLink(server),
    server.project ?? server.projectId,
    formatMemoryInGib(server.ramMb),
    server.vcpus,
    lastCell(server),
  ];
  const list = paged(
    visit,
    key,
    servers,
    (page) => html`<div class="tight">${table(titles, page.map(row))}</div>`,
  );
  return card(captioned(title, servers.length), list);
}
