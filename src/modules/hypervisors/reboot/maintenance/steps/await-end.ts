/**
 * The part of a maintenance in which the hypervisor is empty. It ends when the hypervisor passes its checks, which run
 * at the set time or on request. After a failed command or check, only a person's request starts them.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatList } from '../../../../../common/format.ts';
import { serverName } from '../../../../../common/names.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { parseInstants } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { whyNotDisabledByUs } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { NEEDS_ATTENTION } from '../../../names/needs-attention.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { enableCommand } from '../../../tables/disable-reason.ts';
import {
  MAINTENANCE_CHANGES,
  type Maintenance,
  type MaintenanceChange,
} from '../../../tables/maintenances.ts';
import type { ExpectedHost } from '../../boot-checks/post-reboot-checks.ts';
import { verifyHost } from '../../boot-checks/steps/verify-host.ts';
import { extendPauses, type PausedSystems } from '../../hold-off/steps/pause-other-systems.ts';
import { failedChecks } from '../../reboot-story.ts';
import { listMaintenanceEvents, type MaintenanceEvent } from '../maintenance-events.ts';
import { describeMaintenance, describeReminder } from '../maintenance-report.ts';
import { notifyOperators, publishMaintenanceStatus } from './maintenance-status.ts';

export type MaintenanceEnd =
  | { readonly kind: 'passed'; readonly why: string }
  /** The hypervisor must stay disabled. */
  | { readonly kind: 'failed'; readonly error: Error }
  /** Somebody has enabled the hypervisor in Nova, or changed its reason. */
  | { readonly kind: 'taken-over'; readonly why: string };

const STILL_OPEN = { kind: 'open' } as const;
type Progress = MaintenanceEnd | typeof STILL_OPEN;

/** What ends a wait. Journals store it, so its shape must not change. */
type Wakeup =
  | { readonly due: MaintenanceEvent['what'] }
  | { readonly change: MaintenanceChange }
  | { readonly takenOver: string }
  | { readonly problem: string }
  | { readonly cancelledBy: string };

interface Emptied {
  readonly expected: ExpectedHost;
  readonly paused: PausedSystems;
  /** Why the maintenance commands did not succeed. */
  readonly problem: string | null;
}

export function awaitEndOfMaintenance(
  ctx: Ctx,
  maintenance: Maintenance,
  emptied: Emptied,
): Promise<MaintenanceEnd> {
  return new OpenMaintenance(ctx, maintenance, emptied).run();
}

/** While it needs attention, `until: null` means that the maintenance lasts until an operator ends it. */
class OpenMaintenance {
  readonly #ctx: Ctx;
  readonly #name: string;
  readonly #emptied: Emptied;
  #maintenance: Maintenance;
  #events: MaintenanceEvent[] = [];
  #lastChange: MaintenanceChange | undefined;
  /** Whether the present status is the failure of the latest checks. */
  #haveChecksJustFailed = false;
  #stepCount = 0;

  constructor(ctx: Ctx, maintenance: Maintenance, emptied: Emptied) {
    this.#ctx = ctx;
    this.#name = maintenance.hypervisor;
    this.#maintenance = maintenance;
    this.#emptied = emptied;
  }

  async run(): Promise<MaintenanceEnd> {
    let progress = await this.#begin();
    while (progress.kind === 'open') progress = await this.#awaitAndHandle();
    return progress;
  }

  async #begin(): Promise<Progress> {
    const { until } = this.#maintenance;
    const { problem } = this.#emptied;
    if (problem !== null) return this.#stayOpen({ state: NEEDS_ATTENTION, until: null, problem });
    const endsAfterCommands = until === null;
    if (endsAfterCommands) return this.#tryToEnd('the maintenance commands succeeded');
    return this.#stayOpen({ state: 'empty', until, problem });
  }

  async #awaitAndHandle(): Promise<Progress> {
    const wakeup = await this.#wait();
    if (wakeup === undefined) return STILL_OPEN;
    if ('cancelledBy' in wakeup) return this.#cancel(`cancelled by ${wakeup.cancelledBy}`);
    if ('takenOver' in wakeup) return { kind: 'taken-over', why: wakeup.takenOver };
    if ('problem' in wakeup)
      return this.#stayOpen({ state: NEEDS_ATTENTION, until: this.#maintenance.until, ...wakeup });
    if ('change' in wakeup) {
      const { by, until } = parseInstants(wakeup.change, { until: true });
      this.#lastChange = wakeup.change;
      const isRequestToEndNow = until === null;
      return isRequestToEndNow
        ? this.#tryToEnd(`ended by ${by}`)
        : this.#stayOpen({ state: 'empty', until, problem: null });
    }
    if (wakeup.due === 'end') return this.#tryToEnd('ended as planned');
    this.#events.shift();
    await notifyOperators(
      this.#ctx,
      this.#numberedKey('reminder'),
      describeReminder(this.#maintenance, this.#ctx.zone),
    );
    return STILL_OPEN;
  }

  /**
   * Polls until something happens. Returns undefined if the wait times out before a poll has seen that the next event is
   * due. The caller then waits again, and the first poll finds that event.
   */
  async #wait(): Promise<Wakeup | undefined> {
    const ctx = this.#ctx;
    const [next] = this.#events;
    const wait = {
      why: next ? 'the end of the maintenance' : `an operator to run: nightshift undrain ${this.#name}`,
      withinMs: (next?.at ?? Number.POSITIVE_INFINITY) - ctx.now().getTime(),
      everyMs: ctx.options.waitPollSeconds * 1000,
      // The cancellation is journalled like any other wake-up, so that replays take the same path.
      throughCancel: true,
      label: 'Wait for the end of the maintenance',
    } as const;
    const waited = await tryStep(() =>
      ctx.waitUntil<Wakeup>(this.#numberedKey('wait'), wait, async (scope) => {
        const { table, now, cancelled } = scope;
        if (cancelled !== undefined) return { cancelledBy: cancelled };
        // If Nova cannot be asked, the checks at the end say so.
        const takenOver = await whyNotDisabledByUs(ctx, this.#name).catch(() => undefined);
        if (takenOver !== undefined) return { takenOver: takenOver.facts.finding };
        const change = await table(MAINTENANCE_CHANGES).get(this.#name);
        if (change?.run === ctx.runId && change.id !== this.#lastChange?.id) return { change };
        const due = this.#events.findLast(({ at }) => at <= now().getTime());
        if (due !== undefined) return { due: due.what };
        return this.#haveChecksJustFailed ? this.#findReturn(scope) : this.#findStartedServers();
      }),
    );
    return waited.ok ? waited.value : undefined;
  }

  /** Nova lets owners start their stopped servers on a disabled hypervisor. */
  async #findStartedServers(): Promise<Wakeup | undefined> {
    if (this.#maintenance.problem !== null) return undefined;
    const occupancy = await this.#ctx.cloud.occupancy(this.#name).catch(() => undefined);
    const names = occupancy?.servers.filter(({ status }) => status === 'ACTIVE').map(serverName) ?? [];
    if (names.length === 0) return undefined;
    return {
      problem: `the hypervisor is no longer empty, so do not switch it off. Somebody has started ${formatList(names, 3)}`,
    };
  }

  /** Somebody may still be working on a host that is late, so its return only replaces the failure of its checks. */
  async #findReturn(scope: StepScope): Promise<Wakeup | undefined> {
    const checks = scope.journal().findLast(({ phase }) => phase === 'checks');
    const wasAway = checks !== undefined && failedChecks([checks]).includes('answers');
    if (!wasAway || 'away' in (await askBoot(this.#ctx, this.#name, scope.signal))) return undefined;
    return {
      problem: `the hypervisor was too late for its checks, but is answering again. It stays disabled in case somebody is still working on it. Once it is ready, run: nightshift undrain ${this.#name}`,
    };
  }

  async #cancel(cause: string): Promise<MaintenanceEnd> {
    const { problem } = this.#maintenance;
    if (problem === null) return this.#check(cause);
    const next = `Once the hypervisor is repaired, enable it with: ${enableCommand(this.#name)}`;
    return { kind: 'failed', error: new PermanentError(joinClauses(problem, cause, next)) };
  }

  async #tryToEnd(cause: string): Promise<Progress> {
    const end = await this.#check(cause);
    if (end.kind !== 'failed') return end;
    await this.#stayOpen({ state: NEEDS_ATTENTION, until: null, problem: end.error.message });
    this.#haveChecksJustFailed = true;
    return STILL_OPEN;
  }

  async #check(cause: string): Promise<MaintenanceEnd> {
    await this.#setStatus({ state: 'checking', problem: null });
    const { expected } = this.#emptied;
    const compared = this.#lastChange?.acceptChanges ? { ...expected, accepted: ['*'] } : expected;
    const checks = await tryStep(() =>
      verifyHost(this.#ctx, this.#name, compared, { key: this.#numberedKey(`check ${this.#name}`) }),
    );
    if (!checks.ok) return { kind: 'failed', error: checks.error };
    const stepKeySuffix = ` (${this.#stepCount})`;
    const error = await this.#emptied.paused.roles.awaitRecovery(stepKeySuffix);
    if (error !== undefined) return { kind: 'failed', error };
    return { kind: 'passed', why: `${cause}, all ${checks.value.length} checks passed` };
  }

  /** Stores the new status, schedules its reminder and its end, and tells the operators. */
  async #stayOpen(status: Pick<Maintenance, 'state' | 'until' | 'problem'>): Promise<typeof STILL_OPEN> {
    const ctx = this.#ctx;
    await this.#setStatus(status);
    this.#events = listMaintenanceEvents(status.until, ctx.now().getTime(), ctx.options.remindMinutes);
    await notifyOperators(ctx, this.#numberedKey('status'), describeMaintenance(this.#maintenance, ctx.zone));
    return STILL_OPEN;
  }

  async #setStatus(status: Partial<Maintenance> & Pick<Maintenance, 'state'>): Promise<void> {
    const ctx = this.#ctx;
    this.#maintenance = { ...this.#maintenance, ...status };
    this.#haveChecksJustFailed = false;
    await ctx.step(this.#numberedKey(`status: ${status.state}`), { effect: 'idempotent' }, async (scope) => {
      publishMaintenanceStatus(ctx, this.#maintenance, scope);
      if (!status.until) return;
      const paused = { ...this.#emptied.paused, until: status.until };
      const why = await extendPauses(ctx, this.#name, { paused, scope });
      if (why !== undefined) scope.log.warn(why);
    });
  }

  /** Each kind of step can occur several times. */
  #numberedKey(name: string): string {
    this.#stepCount += 1;
    return `${name} (${this.#stepCount})`;
  }
}
