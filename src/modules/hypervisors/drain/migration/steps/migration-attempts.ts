/** The attempts to live-migrate one guest: which have ended without success, and where the next one goes. */

import { formatList } from '../../../../../common/format.ts';
import type { Context } from '../../../../../core/context.ts';
import type { Migration } from '../../../../openstack/fleet/cloud.ts';
import type { Guest, GuestMove, MoveScope } from '../../steps/guest.ts';
import { listAvoided } from '../../targets/avoided-targets.ts';
import { hasFailedAfterStart, isRefusal } from '../../targets/failing-targets.ts';
import {
  avoidBarredTargets,
  avoidLostFeatures,
  chooseAnother,
  fallbackTarget,
  keepWithinMemory,
} from '../../targets/steps/migration-target.ts';
import { readAvoidedTargets, readHostsOfSameTrial } from '../../targets/steps/record-arrivals.ts';
import { readMigrationsOfDrain } from './move-status.ts';

/**
 * A guest gets one more attempt, to another target. If Nova refuses a target that was named, its scheduler chooses
 * instead, unless it could exceed physical memory. Earlier attempts are read from Nova's records, so that another worker of the run continues in the same way.
 */
export class MigrationAttempts {
  readonly #ctx: Context<unknown>;
  readonly #move: GuestMove;
  readonly #scope: MoveScope;
  /** Oldest first. */
  readonly #ended: Migration[] = [];
  /** Whether the latest request named its target; unknown if an earlier worker made it. */
  #wasTargetNamed: boolean | undefined;
  /** The targets that this worker has named. Nova's record of a refusal does not say which one it has refused. */
  readonly #named: string[] = [];

  static async read(ctx: Context<unknown>, move: GuestMove, scope: MoveScope): Promise<MigrationAttempts> {
    const attempts = new MigrationAttempts(ctx, move, scope);
    const ours = await readMigrationsOfDrain(ctx, move.guest);
    // The caller still has to handle the result of the latest migration, unless that was aborted.
    const isLatestAborted = ours.at(-1)?.status === 'cancelled';
    attempts.#ended.push(...(isLatestAborted ? ours : ours.slice(0, -1)));
    return attempts;
  }

  private constructor(ctx: Context<unknown>, move: GuestMove, scope: MoveScope) {
    this.#ctx = ctx;
    this.#move = move;
    this.#scope = scope;
  }

  get ended(): readonly Migration[] {
    return this.#ended;
  }

  /** The guest, with `newest` set so that `readMoveStatus` ignores the attempts that have already ended. */
  get guest(): Guest {
    const { guest } = this.#move;
    return { ...guest, newest: this.#ended.at(-1)?.id ?? guest.newest };
  }

  /** Continues a sentence about the latest migration; empty if that was the first. */
  get earlierAttemptsClause(): string {
    const tried = this.#triedTargets;
    return tried.length > 0 ? `, after an earlier attempt to move it to ${formatList(tried)}` : '';
  }

  /** Whether Nova has accepted the target of an earlier attempt. */
  get hadAcceptedTarget(): boolean {
    return this.#triedTargets.length > 0;
  }

  /** Gives up on this migration, so that another one can be requested. */
  end(migration: Migration): void {
    this.#ended.push(migration);
  }

  /** Whether the guest can be sent elsewhere after this migration. */
  async hasAnotherTarget({ to }: Migration): Promise<boolean> {
    if (this.#move.mustUsePlannedTarget || this.#triedTargets.length > 0) return false;
    return (await this.#choose(to === undefined ? [] : [to])) !== undefined;
  }

  /** Whether another request is worthwhile after this migration has ended without moving the guest. */
  async mayRetry(migration: Migration): Promise<boolean> {
    if (hasFailedAfterStart(migration)) return this.hasAnotherTarget(migration);
    if (!isRefusal(migration) || this.#move.mustUsePlannedTarget) return false;
    // After the refusal of a named target, Nova's scheduler may still find another one.
    return this.#wasTargetNamed ?? (await this.#preferredTarget()) !== undefined;
  }

  /** The target to name in the next request; undefined lets Nova's scheduler choose. */
  async nextTarget(): Promise<string | undefined> {
    const preferred = await this.#preferredTarget();
    this.#wasTargetNamed = preferred !== undefined;
    const tried = [...this.#triedTargets, ...this.#named];
    if (preferred !== undefined) this.#named.push(preferred);
    const wanted = preferred ?? (await fallbackTarget(this.#ctx, this.#scope, this.#move, tried));
    const target = await avoidLostFeatures(this.#ctx, this.#scope, this.#move, { target: wanted, tried });
    return avoidBarredTargets(this.#ctx, this.#scope, this.#move, { target, tried });
  }

  /** For a request that has had to wait. Returns another target if this one has been barred meanwhile. */
  keepIfSafe(target: string | undefined): Promise<string | undefined> {
    return avoidBarredTargets(this.#ctx, this.#scope, this.#move, { target, tried: this.#triedTargets });
  }

  /** The target that was chosen for all guests together, unless there is a reason to choose again. */
  async #preferredTarget(): Promise<string | undefined> {
    const { guest, mustUsePlannedTarget } = this.#move;
    const planned = guest.target ?? undefined;
    if (mustUsePlannedTarget) return planned;
    if (this.#wasRefused) {
      const tried = [...this.#triedTargets, ...this.#named, ...(planned === undefined ? [] : [planned])];
      const refusals = this.#ended.filter(isRefusal).length;
      return keepWithinMemory(this.#ctx, this.#scope, this.#move, { refusals, tried });
    }
    if (this.#triedTargets.length > 0) return this.#choose(this.#triedTargets);
    // A guest keeps an avoided target that it was planned for, because the room on better targets is meant for others.
    const { needsLastResort: needsAvoidedTarget } = guest;
    const avoided = needsAvoidedTarget ? (guest.failedTo ?? []) : await this.#readAvoidedTargets();
    // Without a planned target, Nova's scheduler could choose any of the avoided ones.
    const mayHitAvoidedTarget = planned === undefined ? avoided.length > 0 : avoided.includes(planned);
    if (!mayHitAvoidedTarget) return planned;
    return (await this.#choose([])) ?? planned;
  }

  async #choose(tried: readonly string[]): Promise<string | undefined> {
    return chooseAnother(this.#ctx, this.#scope, this.#move, {
      tried,
      lastChoices: this.#move.guest.failedTo,
      lateChoices: await readHostsOfSameTrial(this.#scope, tried),
    });
  }

  async #readAvoidedTargets(): Promise<string[]> {
    const { guest, from } = this.#move;
    const lastChoices = listAvoided(await readAvoidedTargets(this.#scope, this.#move.settings.avoid));
    return [...lastChoices, ...(guest.failedTo ?? [])].filter((name) => name !== from);
  }

  get #triedTargets(): string[] {
    return this.#ended.flatMap(({ to }) => to ?? []);
  }

  get #wasRefused(): boolean {
    const latest = this.#ended.at(-1);
    return latest !== undefined && isRefusal(latest);
  }
}
