/** Priority queue of states: fewest moves first, then lowest cost. */

export interface SearchState {
  readonly key: number;
  readonly moves: number;
  readonly cost: number;
  readonly before?: SearchState;
}

/** Returns each state once, with the best path to it. States added after `next` must have more moves than its result. */
export class StateQueue {
  readonly #best = new Map<number, SearchState>();
  /** Indexed by number of moves. */
  readonly #waiting: SearchState[][] = [];
  #moves = 0;
  #sorted: SearchState[] | undefined;

  constructor(first: SearchState) {
    this.add(first);
  }

  /** Whether the state was already added with fewer moves, or with as many at no higher cost. */
  knowsBetter(key: number, moves: number, cost: number): boolean {
    const known = this.#best.get(key);
    return known !== undefined && (known.moves < moves || (known.moves === moves && known.cost <= cost));
  }

  add(state: SearchState): void {
    if (this.knowsBetter(state.key, state.moves, state.cost)) return;
    this.#best.set(state.key, state);
    (this.#waiting[state.moves] ??= []).push(state);
  }

  next(): SearchState | undefined {
    for (; this.#moves < this.#waiting.length; this.#moves++) {
      // Each leg adds at least one move, so no further states arrive in this bucket.
      this.#sorted ??= (this.#waiting[this.#moves] ?? []).toSorted((a, b) => b.cost - a.cost);
      for (let state = this.#sorted.pop(); state !== undefined; state = this.#sorted.pop())
        if (this.#best.get(state.key) === state) return state;
      this.#sorted = undefined;
    }
    return undefined;
  }
}
