/**
 * Collects the outcome of a run that empties hypervisors: notes and progress as it happens, and the final summary.
 */

import { serverName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Guest } from '../../hypervisors/drain/steps/guest.ts';
import type { MoveResult } from '../../hypervisors/drain/steps/move-server.ts';
import type { ReservationEnd } from '../../hypervisors/machine/compute-service/steps/reserve.ts';
import type { MovedServer } from '../../hypervisors/names/moved-server.ts';
import { ReleasedTo } from '../../hypervisors/names/released-to.ts';
import { Verdict } from '../../hypervisors/names/verdict.ts';
import { decideDrain } from '../../hypervisors/obstacles/servers/drain-policy.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { Move } from '../arrivals.ts';
import type { EmptiedNight } from '../defragment-report.ts';
import type { DefragmentContext } from './defragment-options.ts';

type NamedReason = { readonly name: string; readonly why: string };
/** `name` is the label that `serverName` gives, such as `my db 3f2a…`, or the id if the server no longer exists. */
type DroppedServer = NamedReason & { readonly id: string };

/** A replay of the run reproduces this state completely. */
export class NightResult {
  /** Hypervisors that this run has disabled. */
  readonly disabled = new Set<string>();
  /** Hypervisors that must not be emptied any more, and why. */
  readonly abandoned = new Map<string, string>();
  /** Servers whose migration failed, by id. */
  readonly failed = new Map<string, NamedReason>();
  /** Servers that Nova refused to move and that have not moved since, by id. */
  readonly #refused = new Map<string, NamedReason>();
  /** Aggregates and hypervisors that Nova keeps servers out of, as of the latest plan. */
  avoided: readonly NamedReason[] = [];
  readonly dropped: NamedReason[] = [];
  /** Hypervisors whose reservation this run has ended without needing an operator. */
  readonly back: NamedReason[] = [];
  readonly needAttention: NamedReason[] = [];
  /** The number of migrations that were requested. */
  asked = 0;
  /** The number of migrations that have ended or are no longer needed. */
  done = 0;
  moved = 0;
  movedMb = 0;
  /** The migrations that have succeeded. */
  readonly moves: Move[] = [];
  /** Where each server was when its latest migration was requested, by id. */
  readonly #sources = new Map<string, string>();
  #total = 0;
  readonly #movesBySource = new Map<string, MovedServer[]>();

  /** Sets the expected total number of migrations, for the progress display. */
  setExpectedMoves(total: number): void {
    this.#total = total;
  }

  reportProgress(ctx: DefragmentContext): void {
    ctx.progress(this.done, Math.max(this.done, this.#total), 'moves');
  }

  /** A server whose migration has failed is not tried again. Returns the reasons by server id. */
  reasonsToStay(): Record<string, string> {
    return Object.fromEntries([...this.failed].map(([id, { why }]) => [id, why]));
  }

  /** Call it before requesting the migration, so that a cleanup knows of the server. */
  recordRequest(from: string, { id, name, by, action }: Guest): void {
    this.asked += 1;
    this.#sources.set(id, from);
    this.#movesBySource.set(from, [...this.movedOff(from), { id, name, by, action }]);
  }

  movedOff(hypervisor: string): readonly MovedServer[] {
    return this.#movesBySource.get(hypervisor) ?? [];
  }

  recordResult(ctx: DefragmentContext, guest: Guest, ended: MoveResult): void {
    const label = serverName(guest);
    const subject = `server ${guest.name}`;
    if (ended.how === 'lost') return this.recordFailure(ctx, guest, ended.why);
    this.done += 1;
    const isSecondTry = this.#refused.delete(guest.id);
    switch (ended.how) {
      case 'moved':
        this.moved += 1;
        this.movedMb += guest.ramMb;
        this.moves.push({
          server: guest.id,
          from: this.#sources.get(guest.id) ?? '',
          to: ended.to,
          ramMb: guest.ramMb,
        });
        if (isSecondTry)
          ctx.note({ subject, verdict: 'moved', why: `to ${ended.to}, on the second attempt` });
        break;
      case 'refused':
        this.#refused.set(guest.id, { name: label, why: ended.why });
        ctx.note({ subject, verdict: 'stays', why: ended.why });
        break;
      case 'late':
        ctx.note({ subject, verdict: 'stays', why: ended.why });
        break;
      case 'halted':
        break;
      case 'deleted':
      case 'stopped':
      case 'moved by somebody else':
        this.#noteDropped(ctx, {
          id: guest.id,
          name: label,
          why: `the server was ${ended.how} in the meantime`,
        });
    }
    this.reportProgress(ctx);
  }

  recordFailure(ctx: DefragmentContext, guest: Guest, why: string): void {
    this.done += 1;
    this.#refused.delete(guest.id);
    this.failed.set(guest.id, { name: serverName(guest), why });
    ctx.note({ subject: `server ${guest.name}`, verdict: 'stays', why });
    this.reportProgress(ctx);
  }

  /** Records servers that no longer have to move. */
  recordDropped(ctx: DefragmentContext, servers: readonly DroppedServer[]): void {
    this.done += servers.length;
    for (const droppedServer of servers) this.#noteDropped(ctx, droppedServer);
  }

  recordRelease(
    ctx: DefragmentContext,
    name: string,
    {
      ended,
      why,
      verdict = Verdict.returnedToService,
    }: { ended: ReservationEnd; why: string; verdict?: string },
  ): void {
    this.disabled.delete(name);
    this.abandoned.set(name, why);
    const reason = 'why' in ended ? joinClauses(why, ended.why) : why;
    const needsOperator = ended.to === ReleasedTo.operator;
    if (needsOperator) this.needAttention.push({ name, why: reason });
    else
      this.back.push({
        name,
        why: ended.to === ReleasedTo.campaign ? `${why}; another run has taken over the hypervisor` : reason,
      });
    ctx.note({ subject: `hypervisor ${name}`, why: reason, verdict: needsOperator ? 'needs you' : verdict });
  }

  /** Whether the server keeps its hypervisor from being empty. */
  blocksEmptying({ options }: DefragmentContext, server: Server): boolean {
    return decideDrain(server, options).does !== 'stays';
  }

  /** `emptied`: hypervisors emptied by this run; `kept`: those that stay disabled for the campaign. */
  summarize(
    outcome: Pick<EmptiedNight, 'planned' | 'emptied' | 'kept' | 'until'> & Partial<EmptiedNight>,
  ): EmptiedNight {
    const { moved, movedMb, avoided, dropped, back, needAttention } = this;
    const failed = [...this.failed.values(), ...this.#refused.values()];
    return { moved, movedMb, failed, avoided, dropped, back, needAttention, ...outcome };
  }

  #noteDropped(ctx: DefragmentContext, { id, name: label, why }: DroppedServer): void {
    this.dropped.push({ name: label, why });
    // The journal has only the label, but notes are filed under the name alone.
    const idSuffix = serverName({ name: '', id });
    const name = label.endsWith(idSuffix) ? label.slice(0, -idSuffix.length) : label;
    ctx.note({ subject: `server ${name}`, verdict: 'not moved', why });
  }
}
