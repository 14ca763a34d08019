/** Host inventories: the machines besides hypervisors on which jobs can run, and Nightshift's own file format for them. */
import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import type { HostAccess } from './host.ts';

export interface InventoryHost {
  readonly name: string;
  /** Names of the inventories that list it. */
  readonly inventories: readonly string[];
  /** Includes the groups that contain its groups. */
  readonly groups: readonly string[];
  readonly tags: readonly string[];
  readonly vars: Readonly<Record<string, string>>;
  readonly access: HostAccess;
  /** Why Nightshift cannot log in to it, if the inventory shows that. */
  readonly unusable?: string;
  /** The entries with this name, if the inventories disagree about how to reach it. A filter may select one of them. */
  readonly namesakes?: readonly InventoryHost[];
}

/** Reads an inventory in the format of another program. Returns nothing if the file has another format. */
export type ReadHostFile = (source: {
  readonly inventory: string;
  readonly file: string;
  readonly text: string;
}) => InventoryHost[] | undefined;

export const HOST_NAME = /^[\w:][\w.:-]*$/;

/** The caveat of a host whose inventory has connection settings that Nightshift does not use. */
export function describeUnused(settings: readonly string[]): string | undefined {
  if (settings.length === 0) return undefined;
  const named = settings.map((name) => (name === '-F' ? 'the file after -F' : name));
  return `The inventory sets ${formatList(named, 5)}, which Nightshift does not use. If the login depends on that, set it in an OpenSSH file, and name the file in ssh.config.`;
}

const Label = z
  .string()
  .regex(/^[^\s,!&]+$/, { error: 'must be a single word that contains no spaces, commas, ! or &' });

const Entry = z.strictObject({
  address: z
    .union([z.ipv6(), z.string().regex(/^\w[\w.-]*$/)], {
      error:
        'must be a host name or an IP address; set the user and the port with the keys `user` and `port`',
    })
    .optional(),
  user: Label.optional(),
  port: z.int().min(1).max(65_535).optional(),
  jump: z
    .string()
    .regex(/^\S+$/, { error: 'must be a jump host in the form [user@]host[:port], or the word none' })
    .optional(),
  groups: z.array(Label).optional(),
  tags: z.array(Label).optional(),
  vars: z.record(z.string(), z.string()).optional(),
});

export const HostsFileSchema = z.strictObject({
  hosts: z.record(z.string(), Entry.nullable()).superRefine((hosts, ctx) => {
    for (const name of Object.keys(hosts).filter((name) => !HOST_NAME.test(name)))
      ctx.addIssue({ code: 'custom', path: [name], message: 'is not a valid host name' });
  }),
});

export function hostsOfFile(inventory: string, { hosts }: z.output<typeof HostsFileSchema>): InventoryHost[] {
  return Object.entries(hosts).map(([name, entry]) => {
    const { groups = [], tags = [], vars = {}, ...access } = entry ?? {};
    return { name, inventories: [inventory], groups, tags, vars, access };
  });
}

const ACCESS_KEYS = ['address', 'user', 'port', 'jump'] as const;
/** Entries that differ only in these are the same machine. */
const PRIVATE_KEYS = ['keyFile', 'storedKey', 'caveat'] as const;
/** Cannot be resolved (RFC 6761), so that even a playbook reaches none of the namesakes by chance. */
const NO_ADDRESS = 'inventories-disagree.invalid';

/** Joins the entries of the same name. If they might be different machines, the result is unusable. */
export function mergeHosts(hosts: readonly InventoryHost[]): InventoryHost[] {
  return [...Map.groupBy(hosts, ({ name }) => name).values()].map((entries) => {
    const merged = entries.reduce(merge);
    const conflict = describeConflict(entries);
    if (conflict === undefined) return merged;
    return { ...merged, access: { address: NO_ADDRESS }, unusable: conflict, namesakes: entries };
  });
}

function describeConflict(entries: readonly InventoryHost[]): string | undefined {
  for (const key of ACCESS_KEYS) {
    const [first, ...rest] = entries.filter(({ access }) => access[key] !== undefined);
    const other = rest.find(({ access }) => access[key] !== first?.access[key]);
    if (first !== undefined && other !== undefined)
      return `${first.name} has the ${key} ${first.access[key]} in the inventory ${first.inventories.join(', ')}, but ${other.access[key]} in ${other.inventories.join(', ')}; correct one of the two entries, or select one with \`where.inventory\` if they are different hosts`;
  }
  return undefined;
}

function merge(a: InventoryHost, b: InventoryHost): InventoryHost {
  return {
    ...a,
    ...b,
    inventories: [...a.inventories, ...b.inventories],
    groups: [...new Set([...a.groups, ...b.groups])],
    tags: [...new Set([...a.tags, ...b.tags])],
    vars: { ...a.vars, ...b.vars },
    access: Object.fromEntries(
      [...ACCESS_KEYS, ...PRIVATE_KEYS].map((key) => [key, a.access[key] ?? b.access[key]]),
    ),
  };
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** A further format of inventory files. */
    readonly hostFiles: ReadHostFile;
  }
}
