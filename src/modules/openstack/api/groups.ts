/** Nova's host aggregates and server groups. */

import { z } from 'zod';
import type { Hypervisor, ServerGroup } from '../fleet/cloud.ts';
import { PROJECT_KEY } from '../fleet/host-types.ts';
import type { Session } from './session.ts';

const AggregateList = z.object({
  aggregates: z.array(
    z.object({
      name: z.string(),
      hosts: z.array(z.string()),
      metadata: z.record(z.string(), z.string().nullable()).default({}),
    }),
  ),
});

export type Memberships = Pick<Hypervisor, 'aggregates' | 'properties'>;

/** By the host of the compute service. */
export async function listAggregates(session: Session): Promise<ReadonlyMap<string, Memberships>> {
  const { aggregates } = await session(
    { service: 'compute', method: 'GET', path: '/os-aggregates' },
    AggregateList,
  );
  const pairs = aggregates.flatMap(({ name, hosts, metadata }) =>
    hosts.map((host) => ({ name, host, properties: listProperties(metadata) })),
  );
  return new Map(
    Array.from(
      Map.groupBy(pairs, ({ host }) => host),
      ([host, found]) => {
        const properties = [...new Set(found.flatMap((aggregate) => aggregate.properties))];
        return [
          host,
          { aggregates: found.map(({ name }) => name), ...(properties.length > 0 && { properties }) },
        ];
      },
    ),
  );
}

/** Nova's filters split values at commas, and allow a suffix on the key for projects. The zone has a field of its own. */
function listProperties(metadata: Readonly<Record<string, string | null>>): string[] {
  return Object.entries(metadata).flatMap(([key, values]) =>
    key === 'availability_zone' || values === null
      ? []
      : values
          .split(',')
          .map((value) => `${key.startsWith(PROJECT_KEY) ? PROJECT_KEY : key}=${value.trim()}`),
  );
}

const Group = z
  .object({
    id: z.string(),
    name: z.string(),
    policy: z.enum(['anti-affinity', 'affinity', 'soft-anti-affinity', 'soft-affinity']),
    rules: z
      .object({ max_server_per_host: z.coerce.number().default(1) })
      .default({ max_server_per_host: 1 }),
    members: z.array(z.string()),
  })
  .transform(
    ({ id, name, policy, rules, members }): ServerGroup => ({
      id,
      name,
      policy,
      maxPerHost: rules.max_server_per_host,
      members,
    }),
  );

const GroupList = z.object({ server_groups: z.array(Group) });

/** Server groups of all projects. Nova pages them by offset, without links to the next page. */
export async function listServerGroups(session: Session): Promise<ServerGroup[]> {
  const groups: ServerGroup[] = [];
  for (;;) {
    const { server_groups: page } = await session(
      {
        service: 'compute',
        method: 'GET',
        path: '/os-server-groups',
        query: { all_projects: 'true', offset: String(groups.length) },
        everyCell: true,
      },
      GroupList,
    );
    if (page.length === 0) return groups;
    groups.push(...page);
  }
}
