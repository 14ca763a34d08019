/** The list that the page behind an owner's link shows. */

import type { Present } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import type { OwnerList } from '../../openstack/owners/owner-list.ts';
import { readLists } from '../drain/owners/clients/read-lists.ts';
import { describeList } from '../drain/owners/describe-list.ts';
import { parseSite } from '../state/site.ts';

export default async function readOwnerList(
  engine: Engine,
  address: string,
  { now, zone, config }: Present & { readonly config?: unknown },
): Promise<OwnerList> {
  const list = await readLists(
    engine,
    (email) => mailKey(email) === mailKey(address),
    now,
    parseSite(config, zone),
  );
  const open = list.flatMap(({ entry, openRestart }) =>
    openRestart ? [[entry.server.id, openRestart] as const] : [],
  );
  return {
    sections: describeList(
      list.map(({ entry }) => entry),
      zone,
    ),
    openRestarts: new Map(open),
  };
}
