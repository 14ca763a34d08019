/** Finds a machine that a job names, such as a hypervisor, in the site's inventories, so that it has only one address. */
import { memoize, memoizeWeakly } from '../../common/memoize.ts';
import { isSameHost } from '../../common/names.ts';
import type { CommandOptions, Host, HostAccess } from './host.ts';
import type { InventoryHost } from './host-inventory.ts';

interface Sources {
  /** The entries of `ssh.addresses`, which take precedence. */
  readonly addresses: Readonly<Record<string, string>>;
  readonly readInventories: () => Promise<readonly InventoryHost[]>;
  readonly connect: (name: string, access?: HostAccess) => Host;
  readonly now: () => number;
}

/** Ansible takes seconds to read an inventory, and a host that reboots is asked every few seconds. */
const CACHE_MS = 5 * 60_000;

export class AddressBook {
  readonly #sources: Sources;
  /** The names and addresses of machines that have confirmed their full name. */
  readonly #confirmed = new Set<string>();
  #entries: Promise<readonly InventoryHost[]> = Promise.resolve([]);
  #readAt = -Infinity;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  host(name: string): Host {
    return {
      run: async (argv, options) =>
        this.#sources.connect(name, await this.#findAccess(name, options)).run(argv, options),
    };
  }

  async #findAccess(name: string, options: CommandOptions): Promise<HostAccess | undefined> {
    if (Object.hasOwn(this.#sources.addresses, name)) return undefined;
    const entry = finderOf(await this.#readEntries())(name);
    if (entry === undefined || entry.unusable !== undefined) return undefined;

    // The entry's user belongs to the deployment tool. The sudo rules for maintenance are those of `ssh.user`.
    const { address, port, jump } = entry.access;
    const access = { address, port, jump };
    if (entry.name === name) return access;
    return address !== undefined && (await this.#confirmsName(name, access, options)) ? access : undefined;
  }

  /** Two domains can each have an hv01, so an entry with a similar name counts only if its machine agrees. */
  async #confirmsName(
    name: string,
    access: HostAccess,
    { timeoutMs, signal }: CommandOptions,
  ): Promise<boolean> {
    const cacheKey = JSON.stringify([name, access]);
    if (this.#confirmed.has(cacheKey)) return true;
    const host = this.#sources.connect(name, access);
    const { stdout } = await host.run(['sh', '-c', 'uname -n; hostname -f'], { timeoutMs, signal });
    const agrees = stdout.toLowerCase().split('\n').includes(name.toLowerCase());
    if (agrees) this.#confirmed.add(cacheKey);
    return agrees;
  }

  /** A broken inventory must not strand a hypervisor in its reboot, so the last good one stays. `check-config` reports it. */
  #readEntries(): Promise<readonly InventoryHost[]> {
    const { now, readInventories } = this.#sources;
    if (now() - this.#readAt < CACHE_MS) return this.#entries;
    const earlier = this.#entries;
    this.#readAt = now();
    this.#entries = readInventories().catch(() => earlier);
    return this.#entries;
  }
}

const finderOf = memoizeWeakly((entries: readonly InventoryHost[]) =>
  memoize((name: string) => findEntry(name, entries)),
);

/** Returns the entry with this name, or else the only entry that has the short or the full form of the name. */
function findEntry(name: string, entries: readonly InventoryHost[]): InventoryHost | undefined {
  const exact = entries.find((entry) => entry.name === name);
  if (exact !== undefined) return exact;
  const similar = entries.filter((entry) => isSameHost(entry.name, name));
  return similar.length === 1 ? similar[0] : undefined;
}
