/** Stores that one server has come, gone, moved or changed its state, with the step or the look that finds it. */

import type { StepScope } from '../../../../core/context.ts';
import { withChange } from '../change-load.ts';
import { HYPERVISOR_LOADS, type LoadChange, SERVER_LISTS, type StoredServer } from '../servers.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

/** `from` is the list that has the server, if any does. Without `to`, it is gone. */
export async function placeServer(
  { table, now }: Scope,
  server: StoredServer,
  { from, to }: { readonly from?: string | undefined; readonly to?: string | undefined },
): Promise<void> {
  const { id, vcpus, ramMb, diskGb = 0 } = server;
  const at = now().getTime();
  const [lists, changed] = [table(SERVER_LISTS), { ...server, changedAt: at }];
  const count = (host: string, kind: LoadChange['kind']): Promise<void> =>
    table(HYPERVISOR_LOADS).update(
      host,
      (load) => load && withChange(load, { id, at, kind, size: { vcpus, ramMb, diskGb } }),
    );
  if (from !== undefined && from !== to) {
    await lists.update(from, (list) => list?.filter((one) => one.id !== id));
    await count(from, 'left');
  }
  if (to === undefined) return;
  await lists.update(to, (list = []) =>
    list.some((one) => one.id === id)
      ? list.map((one) => (one.id === id ? changed : one))
      : [...list, changed],
  );
  if (from !== to) await count(to, 'arrived');
}

/** For an act of ours. A server that no list has yet is left to the next look. */
export async function changeServer(
  scope: Scope,
  id: string,
  { from, to = from }: { readonly from: string; readonly to?: string | undefined },
  change: (stored: StoredServer) => Partial<StoredServer>,
): Promise<void> {
  for (const host of new Set([from, to])) {
    const stored = (await scope.table(SERVER_LISTS).get(host))?.find((server) => server.id === id);
    if (stored !== undefined) return placeServer(scope, { ...stored, ...change(stored) }, { from: host, to });
  }
}
