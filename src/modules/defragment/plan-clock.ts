/** Predicted end times of a plan's moves, if no move waits for a whole wave. */
import type { FleetFile } from '../openstack/fleet/fleet-file.ts';
import { MoveOrder, type OrderedMove, type OrderRules } from './move-order.ts';

type Timed = OrderedMove & { readonly seconds: number };

/** Seconds from the start of the plan to the end of each move. Moves that can never start are omitted. */
export function endsOf<M extends Timed>(
  waves: readonly (readonly M[])[],
  rules: OrderRules<M>,
): ReadonlyMap<M, number> {
  const order = new MoveOrder(waves, rules);
  const ends = new Map<M, number>();
  for (let now = 0; ;) {
    const begun = order.next();
    order.begin(begun);
    for (const move of begun) ends.set(move, now + move.seconds);
    const underWay = order.underWay;
    if (underWay.length === 0) return ends;
    now = underWay.reduce((first, move) => Math.min(first, ends.get(move)!), Number.POSITIVE_INFINITY);
    for (const move of underWay) if (ends.get(move)! <= now) order.end(move);
  }
}

/** Seconds from the start of the plan to the end of the last move. */
export function makespanOf<M extends Timed>(waves: readonly (readonly M[])[], rules: OrderRules<M>): number {
  return endsOf(waves, rules)
    .values()
    .reduce((most, end) => Math.max(most, end), 0);
}

/** Ids of the servers that a hard affinity group keeps together with others. */
export function boundServers({ groups }: Pick<FleetFile, 'groups'>): ReadonlySet<string> {
  const together = groups.filter(({ policy, members }) => policy === 'affinity' && members.length > 1);
  return new Set(together.flatMap(({ members }) => members));
}
