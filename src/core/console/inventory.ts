/** The hosts of the site's inventories, for pages that must also work while an inventory is slow or broken. */
import { MINUTE_MS } from '../../common/time/duration.ts';
import type { Config } from '../config/read-config.ts';
import { within } from '../engine/within.ts';
import type { InventoryHost } from '../hosts/host-inventory.ts';
import { readInventories } from '../hosts/inventories.ts';

/** Resolves with undefined if they cannot be read now. */
export type ReadInventory = () => Promise<readonly InventoryHost[] | undefined>;

/** Ansible takes seconds to read an inventory, so all visitors share one reading for a minute. */
export function inventoryReader(config: Config, waitMs: number): ReadInventory {
  let latest: { readonly at: number; readonly hosts: ReturnType<ReadInventory> } | undefined;
  return () => {
    if (latest === undefined || performance.now() - latest.at > MINUTE_MS)
      latest = { at: performance.now(), hosts: readInventories(config).catch(() => undefined) };
    return within(waitMs, latest.hosts);
  };
}
