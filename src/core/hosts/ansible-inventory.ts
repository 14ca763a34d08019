/** The hosts in the output of `ansible-inventory --list`, with the SSH settings that their variables give. */
import { z } from 'zod';
import { isMapping } from '../../common/is-mapping.ts';
import { type AnsibleVariables, readAccess, type SiteRoutes } from './ansible-access.ts';
import type { InventoryHost } from './host-inventory.ts';

/** Ansible wraps text that comes from inventory plugins. */
const Text = z.union([
  z.union([z.string(), z.number(), z.boolean()]).transform(String),
  z.object({ __ansible_unsafe: z.string() }).transform((wrapped) => wrapped.__ansible_unsafe),
]);
const Listing = z.record(
  z.string(),
  z.object({
    hosts: z.array(Text).default([]),
    children: z.array(Text).default([]),
    /** Only in the entry `_meta`. */
    hostvars: z.record(z.string(), z.record(z.string(), z.unknown())).default({}),
  }),
);
const Tags = z
  .union([z.array(Text), Text.transform((text) => text.split(/[\s,]+/).filter(Boolean))])
  .catch([]);

const IMPLICIT_GROUPS = new Set(['all', 'ungrouped']);
/** Ansible takes it for the start of a host's name, or for a host, if an INI file begins with it. */
const BYTE_ORDER_MARK = '\uFEFF';

export function hostsOfAnsible(inventory: string, output: unknown, site: SiteRoutes = {}): InventoryHost[] {
  const { _meta, ...groups } = Listing.parse(output);
  const listMembers = (group: string): string[] => {
    // A set visits what is added to it while it is iterated, and each group only once.
    const reached = new Set([group]);
    for (const groupName of reached)
      for (const child of groups[groupName]?.children ?? []) reached.add(child);
    return [...reached].flatMap((groupName) => groups[groupName]?.hosts ?? []);
  };
  const memberships = Object.keys(groups).flatMap((group) =>
    [...new Set(listMembers(group).map(withoutMark))].filter(Boolean).map((name) => ({ name, group })),
  );
  return [...Map.groupBy(memberships, ({ name }) => name)].map(([name, membershipsOfHost]) => {
    const raw = { ..._meta?.hostvars[BYTE_ORDER_MARK + name], ..._meta?.hostvars[name] };
    const variables = sortVariables(raw);
    return {
      name,
      inventories: [inventory],
      groups: membershipsOfHost.map(({ group }) => group).filter((group) => !IMPLICIT_GROUPS.has(group)),
      tags: Tags.parse(raw.nightshift_tags),
      vars: variables.texts,
      ...readAccess(name, variables, site),
    };
  });
}

function withoutMark(name: string): string {
  return name.replace(BYTE_ORDER_MARK, '');
}

function sortVariables(raw: Readonly<Record<string, unknown>>): AnsibleVariables {
  const texts: [string, string][] = [];
  const opaque = new Map<string, 'jinja' | 'vault' | 'structure'>();
  for (const [key, value] of Object.entries(raw)) {
    const { data } = Text.safeParse(value);
    if (data === undefined) {
      if (value !== null)
        opaque.set(key, isMapping(value) && '__ansible_vault' in value ? 'vault' : 'structure');
    } else if (/\{[{%]/.test(data)) opaque.set(key, 'jinja');
    else texts.push([key, data]);
  }
  return { texts: Object.fromEntries(texts), opaque };
}
