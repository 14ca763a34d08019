/** The hosts that a site's jobs must leave out for now. The modules say which, and why. */

import { shortName } from '../../common/names.ts';
import type { Json } from '../engine/job.ts';
import type { DeclaredTable } from '../engine/table-name.ts';
import { contributions } from '../module-api/contributions.ts';

export type HostHold = {
  readonly heldBy: 'claim' | 'outage';
  /** A clause about the host, such as "it is claimed by kim until …". */
  readonly why: string;
};

/** The scope of a step, or the same tables outside of one. */
interface HoldScope {
  readonly table: <Row extends Json>(
    table: DeclaredTable<Row>,
  ) => { all(): Promise<ReadonlyMap<string, Row>> };
  readonly now: () => Date;
}

/** Returns the holds that are in force, by the name of the host in full or up to its first dot. */
export type ListHostHolds = (scope: HoldScope, zone: string) => Promise<ReadonlyMap<string, HostHold>>;

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** The hosts that a site's jobs leave out. */
    readonly hostHolds: ListHostHolds;
  }
}

/** An inventory may know a host by a shorter or a longer name than the module does. */
export async function readHostHolds(
  scope: HoldScope,
  zone = 'UTC',
): Promise<(name: string) => HostHold | undefined> {
  const lists = await Promise.all((await contributions('hostHolds')).map((list) => list(scope, zone)));
  const holds = new Map(lists.flatMap((list) => [...list]));
  const byShortName = new Map(holds.entries().map(([name, hold]) => [shortName(name), hold]));
  return (name) => holds.get(name) ?? holds.get(shortName(name)) ?? byShortName.get(name);
}
