/** The hosts in the output of `ansible-inventory --list`, with the SSH settings that their variables give. */
import { z } from 'zod';
import { HOST_NAME, type InventoryHost } from './host-inventory.ts';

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

/**
 * Only Ansible can evaluate Jinja expressions, so a host whose connection variables contain one is unusable. The hosts in
 * `configured` have an entry in `ssh.addresses`. For them, such variables are ignored instead.
 */
export function hostsOfAnsible(
  inventory: string,
  output: unknown,
  configured: ReadonlySet<string> = new Set(),
): InventoryHost[] {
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
    const vars = Object.fromEntries(
      Object.entries(raw).flatMap(([key, value]) => {
        const { data } = Text.safeParse(value);
        return data === undefined ? [] : [[key, data]];
      }),
    );
    const varsWithoutJinja = Object.fromEntries(Object.entries(vars).filter(([, value]) => !isJinja(value)));
    return {
      name,
      inventories: [inventory],
      groups: membershipsOfHost.map(({ group }) => group).filter((group) => !IMPLICIT_GROUPS.has(group)),
      tags: Tags.parse(raw.nightshift_tags),
      vars: varsWithoutJinja,
      ...readAccess(name, configured.has(name) ? varsWithoutJinja : vars),
    };
  });
}

function withoutMark(name: string): string {
  return name.replace(BYTE_ORDER_MARK, '');
}

function readAccess(name: string, vars: InventoryHost['vars']): Pick<InventoryHost, 'access' | 'unusable'> {
  const unusable = (why: string) => ({ access: {}, unusable: why });
  const [address, user, port] = ['host', 'user', 'port'].map(
    (key) => vars[`ansible_ssh_${key}`] || vars[`ansible_${key}`] || undefined,
  );
  const flags = `${vars.ansible_ssh_common_args ?? ''} ${vars.ansible_ssh_extra_args ?? ''}`;
  const connection = vars.ansible_connection ?? 'ssh';
  if (!/(ssh|smart|paramiko)$/.test(connection))
    return unusable(`the host's ansible_connection is ${connection}, but Nightshift supports only SSH`);
  if ([address, user, port, flags].some(isJinja))
    return unusable(
      "the host's connection variables contain Jinja expressions, which only Ansible can evaluate; add its address to ssh.addresses",
    );
  const commented = [address, user, port].find((value) => /\s[#;]/.test(value ?? ''));
  if (commented !== undefined)
    return unusable(
      `Ansible takes the comment in "${commented}" for part of the value; move it to a line of its own`,
    );
  if (/ProxyCommand/i.test(flags)) return unusable('ProxyCommand is not supported; use ProxyJump');
  if (!HOST_NAME.test(name)) return unusable('the name in the inventory is not a valid host name');
  if (port !== undefined && !/^\d+$/.test(port)) return unusable(`the host's port, ${port}, is not a number`);
  const jump = /(?:ProxyJump[= ]|(?<!\S)-J ?)["']?([^\s"']+)/i.exec(flags)?.[1];
  const keyFile = vars.ansible_ssh_private_key_file ?? vars.ansible_private_key_file;
  return { access: { address, user, port: port === undefined ? undefined : Number(port), jump, keyFile } };
}

function isJinja(text = ''): boolean {
  return /\{[{%]/.test(text);
}
