/** Decides when each target starts: in batches, or as soon as a slot in a pool is free. */

export interface TurnRules<Item> {
  readonly places: number;
  /** Whether all running items must finish before more are started. */
  readonly inBatches: boolean;
  /** Whether a previous daemon has started the item. Such items continue immediately, because they already have a slot. */
  readonly hasBegun: (item: Item) => boolean;
  /** They wait for a slot all the same, but come first, and continue even if no more may be started. */
  readonly begunNeedPlaces?: boolean;
  readonly mayStartMore: () => boolean;
  /** Work that cannot continue for now calls `stepAside`, which frees its slot. */
  readonly work: (item: Item, stepAside: () => void) => Promise<void>;
}

/** Resolves when all work that was started has ended or stepped aside. */
export async function takeTurns<Item>(items: readonly Item[], rules: TurnRules<Item>): Promise<void> {
  const active = new Set<Promise<void>>();
  const errors: unknown[] = [];
  const start = (item: Item): void => {
    const turn = Promise.withResolvers<void>();
    const leave = (): void => {
      active.delete(turn.promise);
      turn.resolve();
    };
    active.add(turn.promise);
    void rules
      .work(item, leave)
      .catch((error: unknown) => void errors.push(error))
      .finally(leave);
  };
  const { begun = [], waiting = [] } = Object.groupBy(items, (item) =>
    rules.hasBegun(item) ? 'begun' : 'waiting',
  );
  for (const item of begun) {
    if (rules.begunNeedPlaces && active.size >= rules.places) await Promise.race(active);
    start(item);
  }
  while (waiting.length > 0) {
    while (active.size >= (rules.inBatches ? 1 : rules.places)) await Promise.race(active);
    if (errors.length > 0 || !rules.mayStartMore()) break;
    for (const item of waiting.splice(0, rules.places - active.size)) start(item);
  }
  await Promise.all(active);
  if (errors.length > 0) throw errors[0];
}
