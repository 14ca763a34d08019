/** Finds the few migrations after which the guests of a hypervisor fit elsewhere, when the free capacity is in pieces. */

import { compareText } from '../../../common/text/compare-text.ts';
import { sum } from '../../../common/totals.ts';
import type { Hypervisor, Resources, Server } from './cloud.ts';
import { type Arrangement, ejectFor, type Way } from './ejection-chain.ts';
import type { RoomQuestion, Target } from './find-room.ts';
import type { DraftMove, FleetDraft } from './fleet-draft.ts';
import { whenCold } from './migration-compatibility.ts';
import { fits, plus } from './resources.ts';

export interface MakeRoomQuestion extends RoomQuestion {
  readonly targets: readonly Target[];
  /** Maximum number of servers of other hypervisors that move. */
  readonly most: number;
  /** Whether this server of another hypervisor may be live-migrated. */
  readonly mayMove: (server: Server) => boolean;
  /** Whether the site lets any server move between these hypervisors. */
  readonly mayTravel: (from: string, to: string) => boolean;
  /** Whether such servers may leave this hypervisor, or go to it. */
  readonly mayUse: (host: Hypervisor) => boolean;
}

/**
 * The moves that come before the drain of `from`, in their order: servers that open a gap, then the guest for which the
 * gap is meant, and so on. No server moves twice. Undefined if there is no way. Leaves the draft as it was.
 */
export function makeRoom(
  draft: FleetDraft,
  from: Hypervisor,
  guests: readonly Server[],
  question: MakeRoomQuestion,
): DraftMove[] | undefined {
  const start = draft.mark();
  const drain = new DrainArrangement(draft, from.name, question);
  const chains: DraftMove[] = [];
  const isEmptied = guests.toSorted(largestFirst).every((guest) => {
    const to = drain.placeFor(guest);
    if (to !== undefined) {
      draft.move(guest, to);
      return true;
    }
    const mark = draft.mark();
    const hasWay = ejectFor(drain, guest, {
      ways: drain.waysFor(guest),
      costOf: () => drain.costSince(mark),
    });
    chains.push(...draft.movesSince(mark));
    return hasWay;
  });
  draft.undo(start);
  return isEmptied ? chains : undefined;
}

/** The draft, restricted to what the drain of one hypervisor may do. */
class DrainArrangement implements Arrangement<Server, string> {
  readonly #draft: FleetDraft;
  readonly #drained: string;
  readonly #question: MakeRoomQuestion;
  readonly #start: number;
  /** By hypervisor, the memory that must not be exceeded although Placement would allow it. */
  readonly #firmLimitsMb: ReadonlyMap<string, number>;

  constructor(draft: FleetDraft, drained: string, question: MakeRoomQuestion) {
    this.#draft = draft;
    this.#drained = drained;
    this.#question = question;
    this.#start = draft.mark();
    const limited = question.targets.filter(({ rankBeyondLimit }) => rankBeyondLimit === Infinity);
    this.#firmLimitsMb = new Map(limited.map(({ host, limitMb }) => [host.name, limitMb]));
  }

  fits(server: Server, to: string): boolean {
    return fits(server.size, this.#freeOn(to)) && this.#allows(server, this.#draft.host(to));
  }

  /** By rank, and then the fullest. */
  placeFor(server: Server): string | undefined {
    const { most, mayUse, targets } = this.#question;
    const isOther = !this.#isGuest(server);
    if (isOther && this.#othersMoved() >= most) return undefined;
    let best: string | undefined;
    let [bestRank, bestMb] = [Infinity, Infinity];
    for (const target of targets) {
      const { name } = target.host;
      const free = this.#freeOn(name);
      if (!fits(server.size, free)) continue;
      const host = this.#draft.host(name);
      const isBeyondLimit = host.used.ramMb + server.size.ramMb > target.limitMb;
      const rank = (isBeyondLimit ? target.rankBeyondLimit : target.rank) + this.#rankStrain(server, name);
      // The rules cost most, so they are checked last.
      if ((rank - bestRank || free.ramMb - bestMb) >= 0) continue;
      if (this.#allows(server, host) && (!isOther || mayUse(host)))
        [best, bestRank, bestMb] = [name, rank, free.ramMb];
    }
    return best;
  }

  move(server: Server, to: string): void {
    this.#draft.move(server, to);
  }

  mark(): number {
    return this.#draft.mark();
  }

  undo(mark: number): void {
    this.#draft.undo(mark);
  }

  /**
   * The hypervisors that suit the guest's soft group first, and then the emptiest. On each, the smallest server whose
   * departure is enough is tried first, and then the others from the largest down. If soft groups are weighed, a way
   * that leaves their members alone comes before that.
   */
  *waysFor(guest: Server): Generator<Way<Server, string>> {
    const draft = this.#draft;
    const { mayMove, mayUse, rankStrain } = this.#question;
    const moved = new Set(draft.movesSince(this.#start).map(({ server }) => server.id));
    const hosts = [...draft.hosts]
      .filter((host) => this.#allows(guest, host) && mayUse(host))
      .toSorted(
        (a, b) =>
          this.#rankStrain(guest, a.name) - this.#rankStrain(guest, b.name) ||
          this.#freeOn(b.name).ramMb - this.#freeOn(a.name).ramMb,
      );
    for (const { name } of hosts) {
      const movable = draft.serversOn(name).filter((one) => !moved.has(one.id) && mayMove(one));
      const { enough = [], tooSmall = [] } = Object.groupBy(movable.toSorted(largestFirst), ({ size }) =>
        fits(guest.size, plus(this.#freeOn(name), size)) ? 'enough' : 'tooSmall',
      );
      const others = [...enough.toReversed(), ...tooSmall];
      const ungrouped = rankStrain ? others.filter(({ id }) => draft.softGroupOf(id) === undefined) : [];
      if (ungrouped.length > 0 && ungrouped.length < others.length) yield { to: name, others: ungrouped };
      if (others.length > 0) yield { to: name, others };
    }
  }

  /** A strained soft group counts most, then the number of migrations, and then the memory that they copy. */
  costSince(mark: number): number {
    const costOf = ({ server, to }: DraftMove): number =>
      (this.#rankStrain(server, to) > 0 ? MB_PER_STRAIN : 0) + MB_PER_MOVE + server.size.ramMb;
    return sum(this.#draft.movesSince(mark).map(costOf));
  }

  #rankStrain(server: Server, to: string): number {
    return this.#question.rankStrain?.(this.#draft.strainOfMove(server, { to, drained: this.#drained })) ?? 0;
  }

  #freeOn(name: string): Resources {
    const free = this.#draft.freeOn(name);
    const ramMb = (this.#firmLimitsMb.get(name) ?? Infinity) - this.#draft.host(name).used.ramMb;
    return ramMb < free.ramMb ? { ...free, ramMb } : free;
  }

  #allows(server: Server, to: Hypervisor): boolean {
    const question = this.#question;
    const reach = question.cold?.includes(server) ? whenCold(question) : question;
    return (
      to.name !== this.#drained &&
      this.#draft.allows(server, to, reach) &&
      question.mayTravel(server.hypervisor, to.name)
    );
  }

  #isGuest({ hypervisor }: Server): boolean {
    return hypervisor === this.#drained;
  }

  #othersMoved(): number {
    return this.#draft.movesSince(this.#start).filter(({ server }) => !this.#isGuest(server)).length;
  }
}

/** More memory than any server has. */
const MB_PER_MOVE = 2 ** 30;
/** More than the moves of any way cost. */
const MB_PER_STRAIN = 2 ** 40;

function largestFirst(a: Server, b: Server): number {
  return b.size.ramMb - a.size.ramMb || b.size.vcpus - a.size.vcpus || compareText(a.id, b.id);
}
