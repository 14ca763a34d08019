/** The demo's hosts besides its hypervisors: four web servers, the host that reinstalls others, and whatever the visitor's jobs select. */
import type { InventoryHost } from '../../core/hosts/host-inventory.ts';
import { restoreDefinition } from '../../core/yaml-jobs/yaml-job.ts';
import { sampleHosts } from '../job-testing/sample-hosts.ts';

export type DemoHost = Pick<InventoryHost, 'name' | 'groups' | 'tags' | 'vars'>;

const NUMBERS = ['01', '02', '03', '04'];
const WEB_SERVERS = NUMBERS.map(
  (number): DemoHost => ({ name: `web${number}.example.org`, groups: ['web'], tags: [], vars: {} }),
);

const SEED: DemoHost = { name: 'seed', groups: ['deployment'], tags: [], vars: {} };

/** `sources` are the stored definitions of YAML jobs. */
export function inventHosts(sources: readonly string[]): DemoHost[] {
  const byName = Map.groupBy([...WEB_SERVERS, SEED, ...sources.flatMap(inventTargets)], ({ name }) => name);
  return Array.from(byName, ([name, entries]) => ({
    name,
    groups: [...new Set(entries.flatMap(({ groups }) => groups))],
    tags: [...new Set(entries.flatMap(({ tags }) => tags))],
    vars: Object.assign({}, ...entries.map(({ vars }) => vars)) as DemoHost['vars'],
  }));
}

function inventTargets(source: string): DemoHost[] {
  const { targets, options } = restoreDefinition(source);
  if (targets?.from !== 'hosts') return [];
  // A filter by an option without a default is served by the web servers.
  const defaults = Object.fromEntries(
    Object.entries(options).map(([name, option]) => [name, option.default ?? 'web']),
  );
  return sampleHosts(source, defaults, NUMBERS)
    .filter(({ groups }) => !groups.includes('hypervisors'))
    .map((host) => {
      const role = (host.groups[0] ?? 'web').replaceAll(/[^a-z\d]+/gi, '-');
      return NUMBERS.includes(host.name) ? { ...host, name: `${role}${host.name}.example.org` } : host;
    });
}
