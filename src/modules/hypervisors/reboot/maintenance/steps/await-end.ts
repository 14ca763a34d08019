/**
 * The part of a maintenance in which the hypervisor is empty. It ends when the hypervisor passes its checks, which run
 * at the set time or on request. After a failed command or check, only a person's request ends it.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatList } from '../../../../../common/format.ts';
import { serverName } from '../../../../../common/names.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import { type EpochMs, parseInstants } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { whyNotDisabledByUs } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { probeHypervisors } from '../../../machine/probes/steps/probe-machines.ts';
import { NEEDS_ATTENTION } from '../../../names/needs-attention.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { enableCommand } from '../../../tables/disable-reason.ts';
import {
  MAINTENANCE_CHANGES,
  type Maintenance,
  type MaintenanceChange,
} from '../../../tables/maintenances.ts';
import type { ExpectedHost } from '../../boot-checks/post-reboot-checks.ts';
import { extendPauses, type PausedSystems } from '../../hold-off/steps/pause-other-systems.ts';
import { failedChecks } from '../../reboot-story.ts';
import type { FailedWork } from '../../repair/failed-work.ts';
import { findPresentState, judgeFailedHost } from '../../repair/steps/judge-failed-host.ts';
import { listMaintenanceEvents, type MaintenanceEvent } from '../maintenance-events.ts';
import {
  describeMaintenance,
  describeRecovery,
  describeReminder,
  summarizeMaintenance,
  summarizeReminder,
} from '../maintenance-report.ts';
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
  | Finding
  | { readonly cancelledBy: string };

/** What a hypervisor that has failed its checks shows now. */
type Finding = { readonly finding: string; readonly isSound: boolean };

/** Each finding delays the next look by this much more, so that a check whose output varies cannot fill the journal. */
const FINDING_DELAY_MS = MINUTE_MS;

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
  /** Set while the failure of the latest checks keeps the maintenance open. */
  #failure: { readonly findings: readonly Finding[]; readonly nextLookAt: EpochMs } | undefined;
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
    if ('finding' in wakeup) return this.#showFinding(wakeup);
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
      { subject: summarizeReminder(this.#maintenance, this.#ctx.zone) },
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
        if (this.#failure === undefined) return this.#findStartedServers();
        if (now().getTime() < this.#failure.nextLookAt) return undefined;
        return this.#repeatChecks(scope).catch(() => undefined);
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

  /** Returns only news. Somebody may still be working on the host, so even a sound one waits for a person. */
  async #repeatChecks(scope: StepScope): Promise<Finding | undefined> {
    const { table, signal } = scope;
    const name = this.#name;
    const failed = failedChecks(
      scope
        .journal()
        .filter(({ phase }) => phase === 'checks')
        .slice(-1),
    );
    // Passing the checks again would say nothing about a role that has not recovered.
    if (failed.length === 0) return undefined;
    const reading = (await probeHypervisors(this.#ctx, [name], signal))?.get(name);
    if (reading === undefined) return undefined;
    const state = await findPresentState(this.#ctx, { table, signal }, { name, work: this.#work }, reading);
    const wasAway = failed.includes('answers');
    if (state.kind === 'away' && wasAway && this.#failure?.findings.length === 0) return undefined;
    const isSound = state.kind === 'sound';
    const finding = isSound ? describeRecovery(name, { wasAway }) : state.why;
    return finding === this.#maintenance.problem ? undefined : { finding, isSound };
  }

  /** Operators get a mail only when the host is sound for the first time. */
  async #showFinding(latest: Finding): Promise<typeof STILL_OPEN> {
    const earlier = this.#failure?.findings ?? [];
    const status = { state: NEEDS_ATTENTION, until: null, problem: latest.finding } as const;
    if (latest.isSound && !earlier.some(({ isSound }) => isSound)) await this.#stayOpen(status);
    else await this.#setStatus(status);
    const nextLookAt = this.#ctx.now().getTime() + earlier.length * FINDING_DELAY_MS;
    this.#failure = { findings: [...earlier, latest], nextLookAt };
    return STILL_OPEN;
  }

  /** A maintenance expects neither a reboot nor a particular kernel. */
  get #work(): FailedWork {
    const accepted = this.#lastChange?.acceptChanges ? ['*'] : [];
    return { stage: 'drain', expected: { ...this.#emptied.expected, accepted } };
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
    this.#failure = { findings: [], nextLookAt: 0 };
    return STILL_OPEN;
  }

  async #check(cause: string): Promise<MaintenanceEnd> {
    await this.#setStatus({ state: 'checking', problem: null });
    const key = this.#numberedKey(`check ${this.#name}`);
    const judged = await tryStep(() => judgeFailedHost(this.#ctx, key, { ...this.#work, name: this.#name }));
    if (!judged.ok) return { kind: 'failed', error: judged.error };
    const stepKeySuffix = ` (${this.#stepCount})`;
    const error = await this.#emptied.paused.roles.awaitRecovery(stepKeySuffix);
    if (error !== undefined) return { kind: 'failed', error };
    return { kind: 'passed', why: `${cause}, all ${judged.value.checks.length} checks passed` };
  }

  /** Stores the new status, schedules its reminder and its end, and tells the operators. */
  async #stayOpen(status: Pick<Maintenance, 'state' | 'until' | 'problem'>): Promise<typeof STILL_OPEN> {
    const ctx = this.#ctx;
    await this.#setStatus(status);
    this.#events = listMaintenanceEvents(status.until, ctx.now().getTime(), ctx.options.remindMinutes);
    const subject = summarizeMaintenance(this.#maintenance, ctx.zone);
    await notifyOperators(
      ctx,
      this.#numberedKey('status'),
      describeMaintenance(this.#maintenance, ctx.zone),
      { subject },
    );
    return STILL_OPEN;
  }

  async #setStatus(status: Partial<Maintenance> & Pick<Maintenance, 'state'>): Promise<void> {
    const ctx = this.#ctx;
    this.#maintenance = { ...this.#maintenance, ...status };
    this.#failure = undefined;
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
