/**
 * The steps for the roles of a hypervisor around its downtime: wait until they allow it, prepare, await recovery,
 * undo.
 */

import { isUnanswered, messageOf, PermanentError } from '../../../../../common/errors.ts';
import { formatDuration } from '../../../../../common/format.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { CLEANUP, tryStep } from '../../../../../core/steps/try-step.ts';
import { precautionDetails } from '../../../names/precaution.ts';
import type { DetectedRole, RoleName } from '../../../names/roles.ts';
import { type BootTimeouts, longestBootTimeout } from '../../../options/boot-timeout.ts';
import { roleSubject, undoInstructionsFor } from '../../../tables/hand-back.ts';
import type { Precautions } from '../../../tables/maintenances.ts';
import { DEFAULT_ROLE_SETTINGS } from '../host-roles.ts';
import {
  askRole,
  createRoleContext,
  HOSTS_TAKEN_DOWN,
  listOthersDown,
  type RoleAnswer,
  type TakenDownRow,
} from './ask-roles.ts';
import { ROLES } from './role-list.ts';

type Ctx = Context<BootTimeouts & { readonly pollMs: number }>;

/** One host at a time is asked about and prepared, so that two hosts never count on each other to stay up. */
const LEASE = 'host roles';
/** Roles are asked less often than Nova, because each check takes several commands. */
const POLLS_PER_ROLE_CHECK = 5;
/** A refusal must last this long, so that a moment of peering or an election does not waste a drain. */
const POLLS_BEFORE_REFUSAL = 15;
/** While another host reboots, the roles are asked again when it is back, and otherwise after this many polls. */
const POLLS_DURING_REBOOT = 150;
const STEP_MARGIN_MS = 15 * MINUTE_MS;

interface HostToTakeDown {
  readonly roles?: readonly DetectedRole[];
  readonly inMaintenance?: boolean;
}

/**
 * The precautions for the roles of one host, such as Ceph's `noout` flag. Call `prepare` before the downtime,
 * `whyNotNow` at the last moment, `awaitRecovery` once the host is back, and `release` in any case. A host without
 * roles gets no steps.
 */
export class RolePrecautions {
  /** The roles that the host had when it was checked, including those that are left to the site. */
  readonly known: readonly RoleName[];
  readonly #ctx: Ctx;
  readonly #name: string;
  /** This row tells other runs that the host may be down. It lists only the roles that Nightshift handles. */
  readonly #takenDownRow: TakenDownRow;
  /** The state of each role before it was prepared. A role is added before anything is changed for it. */
  readonly #prepared = new Map<RoleName, Json>();
  #hasWrittenRow = false;
  /** The host goes down at a fixed time, so its roles are prepared without being asked. */
  #isUnavoidable = false;

  constructor(ctx: Ctx, name: string, { roles = [], inMaintenance = false }: HostToTakeDown) {
    this.#ctx = ctx;
    this.#name = name;
    this.known = roles.map((role) => role.name);
    const handled = roles.flatMap((role) => (role.leftToSite ? [] : [role.name]));
    this.#takenDownRow = { run: ctx.runId, roles: handled, inMaintenance };
  }

  /** Takes over the preparations of a lost run, with the state of each role before them. */
  static adopt(ctx: Ctx, name: string, prepared: ReadonlyMap<RoleName, Json>): RolePrecautions {
    const precautions = new RolePrecautions(ctx, name, {
      roles: [...prepared.keys()].map((role) => ({ name: role, label: role })),
    });
    for (const [role, state] of prepared) precautions.#prepared.set(role, state);
    return precautions;
  }

  /** Continues the precautions of a maintenance, which an earlier run has stored. */
  static restore(
    ctx: Ctx,
    name: string,
    { roles, prepared }: RolePrecautions['stored'],
    { isUnavoidable }: { readonly isUnavoidable: boolean },
  ): RolePrecautions {
    const detected = roles.map((role) => ({ name: role, label: role }));
    const precautions = new RolePrecautions(ctx, name, { roles: detected, inMaintenance: true });
    for (const [role, state] of prepared) precautions.#prepared.set(role, state);
    precautions.#hasWrittenRow = roles.length > 0;
    precautions.#isUnavoidable = isUnavoidable;
    return precautions;
  }

  get isUnavoidable(): boolean {
    return this.#isUnavoidable;
  }

  get stored(): Pick<Precautions, 'roles' | 'prepared'> {
    return { roles: this.#takenDownRow.roles, prepared: [...this.#prepared] };
  }

  /** Waits until the roles let the host go down, and prepares them. Returns why the host must stay up instead. */
  async prepare(): Promise<string | undefined> {
    const ctx = this.#ctx;
    if (this.#takenDownRow.roles.length === 0) return undefined;
    if (this.#isUnavoidable) return this.#prepareWithoutAsking();
    await ctx.lease(LEASE, `it is checking whether ${this.#name} can be taken down`);
    try {
      const attempt = await tryStep(async () => {
        const whyRefused = (await this.#awaitPermission()) ?? undefined;
        if (whyRefused === undefined) await this.#prepareEach(this.#takenDownRow.roles);
        return whyRefused;
      });
      return attempt.ok
        ? attempt.value
        : joinClauses('the host roles could not be prepared', attempt.error.message);
    } finally {
      await ctx.release(LEASE);
    }
  }

  /** For the step that lets the host go down. Repeats the preparations if they were undone, as in a resumed run. */
  async whyNotNow(scope: StepScope): Promise<string | undefined> {
    if (this.#takenDownRow.roles.length === 0) return undefined;
    try {
      const isStillPrepared =
        (await scope.table(HOSTS_TAKEN_DOWN).get(this.#name))?.run === this.#takenDownRow.run;
      if (!isStillPrepared) {
        scope.table(HOSTS_TAKEN_DOWN).set(this.#name, this.#takenDownRow);
        for (const [role, state] of this.#prepared) await this.#apply(scope, role, state);
      }
    } catch (error) {
      scope.signal.throwIfAborted();
      return joinClauses('the host roles could not be prepared again', messageOf(error));
    }
    return (await this.#askWithRetries(scope))?.why;
  }

  /** For use inside a step. Repeats a preparation that is no longer in effect, unless `whyHeld`. Returns why it is missing. */
  async renew(scope: StepScope, role: RoleName, whyHeld: string | undefined): Promise<string | undefined> {
    const { preparation } = ROLES[role];
    if (preparation?.isInEffect === undefined) return undefined;
    if (!this.#prepared.has(role)) return 'its state could not be read before the shutdown';
    const state = this.#prepared.get(role)!;
    const call = await createRoleContext(this.#ctx, scope, { name: this.#name, role });
    if (await preparation.isInEffect(call, state)) return undefined;
    if (whyHeld === undefined) await this.#apply(scope, role, state);
    return whyHeld;
  }

  /** Returns the error if a role has not recovered in time. `keySuffix` keeps the step keys of repeated waits apart. */
  async awaitRecovery(keySuffix = ''): Promise<Error | undefined> {
    const options = { effect: 'read', timeoutMs: this.#recoveryMs + STEP_MARGIN_MS } as const;
    const recovered = await tryStep(async () => {
      for (const role of this.#takenDownRow.roles.filter((name) => 'whyNotRecovered' in ROLES[name])) {
        const key = `wait for ${role} to recover on ${this.#name}${keySuffix}`;
        const label = `Wait for the role ${role} to recover`;
        await this.#ctx.step(key, { ...options, label }, (scope) => this.#pollRecovery(scope, role));
      }
    });
    return recovered.ok ? undefined : recovered.error;
  }

  /** Undoes all preparations in reverse order, even if some fail. Returns the failures. A second call does nothing. */
  async release(): Promise<Error[]> {
    const [ctx, name] = [this.#ctx, this.#name];
    const failures: Error[] = [];
    for (const [role, state] of [...this.#prepared].toReversed()) {
      this.#prepared.delete(role);
      const label = `Restore the role ${role}`;
      const details = precautionDetails('undo', 'role', role);
      const undone = await tryStep(() =>
        ctx.step(`restore ${role} for ${name}`, { ...CLEANUP, label, details }, async (scope) => {
          await ROLES[role].preparation?.undo(await createRoleContext(ctx, scope, { name, role }), state);
          await ctx.handback.clear(roleSubject(role, this.#name));
        }),
      );
      if (!undone.ok) failures.push(undone.error);
    }
    if (this.#hasWrittenRow) {
      this.#hasWrittenRow = false;
      const label = `Record that ${name} is up again`;
      await ctx.step(`end the downtime of ${name}`, { effect: 'idempotent', label }, async ({ table }) =>
        table(HOSTS_TAKEN_DOWN).delete(name),
      );
    }
    return failures;
  }

  /**
   * Returns null once the roles let the host go down, and otherwise why they refuse. It waits for the reboots of other
   * hosts inside the step, because a parked run would lose its place among the drains.
   */
  async #awaitPermission(): Promise<string | null> {
    const withinMs = longestBootTimeout(this.#ctx.options) * MINUTE_MS + this.#recoveryMs;
    const options = {
      effect: 'read',
      disruptive: true,
      timeoutMs: withinMs + STEP_MARGIN_MS,
      label: `Wait until the roles of ${this.#name} allow a reboot`,
    } as const;
    const why = await this.#ctx.step(`wait until ${this.#name} may go down`, options, async (scope) => {
      const refusal = await this.#askWhileOthersReboot(scope, withinMs);
      if (refusal === undefined) scope.table(HOSTS_TAKEN_DOWN).set(this.#name, this.#takenDownRow);
      return refusal?.why ?? null;
    });
    this.#hasWrittenRow = why === null;
    return why;
  }

  /** Returns the last refusal, if any. Only one that may end with another host's reboot is worth waiting for. */
  async #askWhileOthersReboot(scope: StepScope, withinMs: number): Promise<RoleAnswer | undefined> {
    let latest: { refusal: RoleAnswer | undefined; othersDown: string; validUntilMs: number } | undefined;
    const isDecided = async (): Promise<boolean> => {
      const othersDown = JSON.stringify(await this.#listOthersDown(scope));
      const isLatestValid = othersDown === latest?.othersDown && scope.now().getTime() < latest.validUntilMs;
      if (isLatestValid) return false;
      const refusal = await this.#askWithRetries(scope);
      const validUntilMs = scope.now().getTime() + POLLS_DURING_REBOOT * this.#ctx.options.pollMs;
      latest = { refusal, othersDown, validUntilMs };
      return !refusal?.isOtherRebooting;
    };
    const signal = AbortSignal.any([scope.signal, scope.revoked]);
    await pollUntil(isDecided, { ...scope, signal, everyMs: this.#everyMs, withinMs });
    return latest?.refusal;
  }

  #listOthersDown(scope: StepScope) {
    return Promise.all(
      this.#takenDownRow.roles.map((role) => listOthersDown(scope, { name: this.#name, role })),
    );
  }

  /** A role that cannot be prepared keeps no other from it. */
  async #prepareWithoutAsking(): Promise<string | undefined> {
    const options = { effect: 'idempotent', label: `Record that ${this.#name} goes down` } as const;
    await this.#ctx.step(`begin the downtime of ${this.#name}`, options, async ({ table }) =>
      table(HOSTS_TAKEN_DOWN).set(this.#name, this.#takenDownRow),
    );
    let failure: string | undefined;
    for (const role of this.#takenDownRow.roles) {
      const prepared = await tryStep(() => this.#prepareEach([role]));
      if (!prepared.ok)
        failure ??= joinClauses('the host roles could not be prepared', prepared.error.message);
    }
    return failure;
  }

  async #prepareEach(roles: readonly RoleName[]): Promise<void> {
    const [ctx, name] = [this.#ctx, this.#name];
    for (const role of roles) {
      const { preparation } = ROLES[role];
      if (preparation === undefined) continue;
      const readOptions = {
        effect: 'read',
        label: `Read the state of the role ${role}`,
        details: precautionDetails('observe', 'role', role),
      } as const;
      // Another try must not take the effect of the first for the state before it.
      const state = this.#prepared.has(role)
        ? this.#prepared.get(role)!
        : await ctx.step(`look at ${role} for ${name}`, readOptions, async (scope) =>
            preparation.observe(await createRoleContext(ctx, scope, { name, role })),
          );
      this.#prepared.set(role, state);
      const label = `Prepare the role ${role} for the reboot`;
      const details = precautionDetails('take', 'role', role);
      const options = { effect: 'idempotent', disruptive: true, label, details } as const;
      await ctx.step(`prepare ${role} for ${name}`, options, (scope) => this.#apply(scope, role, state));
    }
  }

  async #apply(scope: StepScope, role: RoleName, state: Json): Promise<void> {
    const call = await createRoleContext(this.#ctx, scope, { name: this.#name, role });
    const { preparation } = ROLES[role];
    const lines = preparation?.describeUndo(call, state) ?? [];
    const recovery = undoInstructionsFor(this.#name, { kind: 'role', role, state });
    if (lines.length > 0) await this.#ctx.handback.write(roleSubject(role, this.#name), lines, recovery);
    await preparation?.apply(call, state);
  }

  #askWithRetries(scope: StepScope): Promise<RoleAnswer | undefined> {
    return this.#pollUntilClear(scope, POLLS_BEFORE_REFUSAL * this.#ctx.options.pollMs, async () => {
      let refusal: RoleAnswer | undefined;
      for (const role of this.#takenDownRow.roles)
        refusal ??= await askRole(this.#ctx, scope, { name: this.#name, role }, this.#prepared.get(role));
      return refusal;
    });
  }

  async #pollRecovery(scope: StepScope, role: RoleName): Promise<void> {
    const withinMs = this.#recoveryMs;
    const objection = await this.#pollUntilClear(scope, withinMs, () => this.#whyNotRecovered(scope, role));
    if (objection === undefined) return;
    const failure = `${ROLES[role].title} has not recovered within ${formatDuration(withinMs)} (hostRoles.recoverWithinMinutes)`;
    throw new PermanentError(joinClauses(failure, messageOf(objection)), {
      isUnanswered: isUnanswered(objection),
    });
  }

  /** Polls until there is no objection. Returns the last objection if the time runs out. */
  async #pollUntilClear<T>(
    { signal, timers }: StepScope,
    withinMs: number,
    findObjection: () => Promise<T | undefined>,
  ): Promise<T | undefined> {
    let objection: T | undefined;
    const isClear = async () => {
      objection = await findObjection();
      return objection === undefined;
    };
    await pollUntil(isClear, { signal, timers, everyMs: this.#everyMs, withinMs });
    return objection;
  }

  /** Returns the error if the role cannot be asked. */
  async #whyNotRecovered(scope: StepScope, role: RoleName): Promise<unknown> {
    try {
      const call = await createRoleContext(this.#ctx, scope, { name: this.#name, role });
      return await ROLES[role].whyNotRecovered?.(call, this.#prepared.get(role) ?? null);
    } catch (error) {
      scope.signal.throwIfAborted();
      return error;
    }
  }

  get #everyMs(): number {
    return POLLS_PER_ROLE_CHECK * this.#ctx.options.pollMs;
  }

  get #recoveryMs(): number {
    return (this.#ctx.hostRoles ?? DEFAULT_ROLE_SETTINGS).recoverWithinMinutes * MINUTE_MS;
  }
}
