/** Checks a host at the end of its maintenance, starts its servers, looks at it again, and enables it. */

import { codeOf, isUnanswered, PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import { CLOUD_UNAVAILABLE } from '../../../../openstack/fleet/no-cloud.ts';
import { LONGEST_CHECK_MS } from '../../../harm/signs/judge-signs.ts';
import { awaitSigns } from '../../../harm/signs/steps/check-signs.ts';
import { enableInNova } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { isDisabledBy } from '../../../tables/disable-reason.ts';
import { isOutagePutOff } from '../../../tables/maintenance-periods.ts';
import {
  asPutOff,
  type HostUpdate,
  listMaintainedServers,
  type MaintainedHost,
  type Maintenance,
  type ServerUpdate,
  withHostUpdates,
  withServerUpdates,
} from '../../../tables/maintenances.ts';
import { OUT_OF_SERVICE } from '../../../tables/out-of-service.ts';
import { forgetHost } from '../../../tables/steps/record-seen.ts';
import { renewPauses, resumeOtherSystems } from '../../hold-off/steps/pause-other-systems.ts';
import { finishErasure } from '../../reinstall/steps/finish-erasure.ts';
import type { FailedWork } from '../../repair/failed-work.ts';
import { judgeFailedHost } from '../../repair/steps/judge-failed-host.ts';
import { returnToService } from '../../steps/return-to-service.ts';
import { findLateTime, findReturnTime, whoReturns } from '../due.ts';
import type { HostFinding, HostVerdict } from '../judge-host.ts';
import { readWork } from './inspect-hosts.ts';
import { recallPrecautions, toPausedSystems } from './precautions.ts';
import { STARTS_AT_ONCE, startServers } from './start-servers.ts';
import { changeHost, changeRow } from './stored-row.ts';

export const GONE_AGAIN = 'it has gone down again';
/** For a server whose start says nothing any more, because its host has gone down since. */
export const START_AGAIN = { end: undefined, failedStarts: 0 };

/** A host whose return is due, and possible. */
export type Return = {
  readonly name: string;
  readonly verdict: Exclude<HostVerdict, { kind: 'update' }>;
  readonly finding: HostFinding;
};

interface Terms {
  readonly now: EpochMs;
  /** The run that is open. A test server belongs to it. */
  readonly ownRun: string;
  /** The hosts that share the starts of servers. */
  readonly openHosts: number;
}

/** `why` is set once only the enabling is left. */
interface Progress {
  readonly host: Partial<MaintainedHost>;
  readonly servers?: readonly ServerUpdate[];
  readonly why?: string;
}

export async function returnHost(
  ctx: Ctx,
  row: Maintenance,
  one: Return,
  terms: Terms,
): Promise<Maintenance> {
  const { name } = one;
  const { now } = terms;
  const { host, servers = [], why } = await checkAndStart(ctx, row, one, terms);
  const enabled =
    why === undefined ? {} : await enable({ ...ctx, runId: terms.ownRun }, row, one, { why, now });
  return changeRow(ctx, 'record the return', async (current, scope) => {
    const ended = { ...host, ...enabled };
    if (one.finding.kind === 'removed' && ended.stage === 'back')
      await forgetHost(scope, name, scope.now().getTime());
    // An operator has given it a new end meanwhile.
    const isPutOff = why === undefined && findReturnTime(current, name, scope.now().getTime()) === undefined;
    const { stage, problem, waitsForOperator } = current.hosts[name]!;
    const update =
      isPutOff && row.outage !== undefined ? { ...ended, stage, problem, waitsForOperator } : ended;
    return withServerUpdates(withHostUpdates(current, [await withHandOver(scope, [name, update])]), servers);
  });
}

/** The maintenance is over for a host that it has handed over, but the host is not back in service. */
async function withHandOver({ table }: StepScope, [name, host]: HostUpdate): Promise<HostUpdate> {
  const { handedOver } = (await table(OUT_OF_SERVICE).get(name)) ?? {};
  const isHandedOver = host.stage === 'back' && handedOver !== undefined;
  return [
    name,
    isHandedOver ? { ...host, disabledByOthers: host.disabledByOthers ?? handedOver.reason } : host,
  ];
}

async function checkAndStart(
  ctx: Ctx,
  row: Maintenance,
  { name, verdict, finding }: Return,
  { now, openHosts }: Terms,
): Promise<Progress> {
  const { askedBack, failedStartAt } = row.hosts[name]!;
  const precautions = await recallPrecautions(ctx, row, name);
  const paused = precautions && toPausedSystems(ctx, row, name, precautions);
  let why = verdict.kind === 'release' ? verdict.why : '';
  let bootId: string | undefined;
  if (verdict.kind === 'check') {
    const judged = await tryStep(async () => {
      const work = readWork(row, name) ?? (await readBareWork(ctx, name, askedBack?.acceptChanges));
      const whyNotNow = async (scope: StepScope) =>
        paused && ((await paused.roles.whyNotNow(scope)) ?? renewPauses(ctx, name, { paused, scope }));
      if (row.outage === undefined)
        await finishErasure(ctx, name, { who: whoReturns(row, name), expected: work.expected, whyNotNow });
      return judgeFailedHost(ctx, `check ${name}`, { ...work, name });
    }).catch(asFailure);
    if (!judged.ok) return { host: afterFailedChecks(row, name, judged.error, now) };
    const roleError = await paused?.roles.awaitRecovery();
    if (roleError !== undefined)
      return { host: { ...afterFailedChecks(row, name, roleError, now), checks: undefined } };
    bootId = judged.value.bootId;
    const cause = row.until === null ? 'the maintenance commands succeeded' : 'ended as planned';
    why = `${askedBack ? `ended by ${askedBack.by}` : cause}, all ${judged.value.checks.length} checks passed`;
  }

  const undoError = paused && (await resumeOtherSystems(ctx, name, paused));
  const undone = undoError === undefined ? { precautions: undefined, hasFailedUndo: undefined } : {};
  // Nova removes only a hypervisor without servers.
  if (finding.kind === 'removed' && undoError === undefined) return { host: undone, why };
  // After an outage, whoever has disabled the host has not asked for its servers to stay off.
  const starter = row.outage && finding.disabled ? { ...ctx, disableReason: finding.disabled } : ctx;
  if (openHosts > STARTS_AT_ONCE)
    await ctx.slot('start servers', STARTS_AT_ONCE, `${STARTS_AT_ONCE} servers at a time`);
  const atOnce = Math.max(1, Math.floor(STARTS_AT_ONCE / openHosts));
  const { servers, failure, whyPending } = await startServers(starter, row, name, atOnce);
  const isWatched = row.outage !== undefined && bootId !== undefined;
  if (isWatched) {
    const started = listStartedServers(
      await changeHost(ctx, 'record the starts', name, { ...undone, servers }),
      name,
    );
    if (!(await staysUp(ctx, { name, bootId: bootId! }, started)))
      return {
        servers: started.map((id) => [id, START_AGAIN]),
        host: { ...undone, ...stillReturning(row, name, GONE_AGAIN, now), failedStartAt: undefined },
      };
  }
  if (undoError !== undefined)
    return {
      servers,
      host: { ...leftToOperator(joinClauses(undoError.message, failure)), hasFailedUndo: true },
    };
  if (failure !== undefined)
    return {
      servers,
      host: { ...undone, stage: 'late', problem: failure, failedStartAt: failedStartAt ?? now },
    };
  if (whyPending !== undefined)
    return { servers, host: { ...undone, ...stillReturning(row, name, whyPending, now) } };
  const returned = isWatched ? { at: ctx.now().getTime(), bootId: bootId! } : undefined;
  return { servers, host: { ...undone, returned }, why };
}

/** Only the reboot of an erased host can be refused like that. The host then waits for a person. */
function asFailure(error: unknown): { readonly ok: false; readonly error: Error } {
  if (error instanceof PermanentError || isCancelled(error)) return { ok: false, error };
  throw error;
}

/** The ids of the servers that were off, and whose start has been tried. */
export function listStartedServers(row: Maintenance, name: string): string[] {
  return listMaintainedServers(row).flatMap(({ id, host, off, end }) =>
    host === name && off !== undefined && (end?.kind === 'running' || end?.kind === 'failed') ? id : [],
  );
}

/** The load of booting servers can trip a breaker. Returns whether the host is still in the boot that was checked. */
function staysUp(
  ctx: Ctx,
  { name, bootId }: { readonly name: string; readonly bootId: string },
  started: readonly string[],
): Promise<boolean> {
  const label = `Check that ${name} stays up while its servers boot`;
  const options = { effect: 'read', timeoutMs: LONGEST_CHECK_MS + 10 * MINUTE_MS, label } as const;
  return ctx.step(`watch ${name} after its starts`, options, async (scope) => {
    const isUp = async (): Promise<boolean> => {
      const boot = await askBoot(ctx, name, scope.signal);
      return !('away' in boot) && boot.bootId === bootId;
    };
    if (!(await isUp())) return false;
    await awaitSigns(ctx, scope, ctx.options, started).catch(() => scope.signal.throwIfAborted());
    return pollUntil(isUp, { ...scope, everyMs: 5 * ctx.options.pollMs, withinMs: MINUTE_MS });
  });
}

/** Of a host that was never prepared, only Nova's service is known. */
function readBareWork(ctx: Ctx, name: string, acceptsChanges = false): Promise<FailedWork> {
  const label = `Read the compute service of ${name}`;
  return ctx.step(`service of ${name}`, { effect: 'read', label }, async () => ({
    stage: 'drain' as const,
    expected: { serviceId: (await ctx.cloud.service(name)).id, accepted: acceptsChanges ? ['*'] : [] },
  }));
}

/** An outage keeps looking. So does any maintenance whose checks lacked only OpenStack. */
function afterFailedChecks(
  row: Maintenance,
  name: string,
  error: Error,
  now: EpochMs,
): Partial<MaintainedHost> {
  if (row.outage !== undefined || codeOf(error) === CLOUD_UNAVAILABLE)
    return stillReturning(row, name, error.message, now);
  return { ...leftToOperator(error.message), checks: isUnanswered(error) ? 'unanswered' : 'failed' };
}

function stillReturning(
  row: Maintenance,
  name: string,
  problem: string,
  now: EpochMs,
): Partial<MaintainedHost> {
  const isLate = now >= findLateTime(row.hosts[name]!, findReturnTime(row, name, now) ?? now);
  return { stage: isLate || row.hosts[name]!.stage === 'late' ? 'late' : 'returning', problem };
}

function leftToOperator(problem: string): Partial<MaintainedHost> {
  return { stage: 'late', problem, waitsForOperator: true, checks: undefined };
}

async function enable(
  ctx: Ctx,
  row: Maintenance,
  { name, verdict, finding }: Return,
  { why, now }: { readonly why: string; readonly now: EpochMs },
): Promise<Partial<MaintainedHost>> {
  const { stage, askedBack } = row.hosts[name]!;
  const disabled = finding.disabled ?? undefined;
  const isOurs = isDisabledBy(row.run, disabled);
  const who = whoReturns(row, name);
  let outcome = why;
  if (isOurs && verdict.kind === 'check') {
    // The quota of the site's test server may allow only one at a time.
    if (row.outage !== undefined && ctx.options.canary)
      await ctx.lease(`test server of ${row.run}`, 'it starts a test server');
    // A host of an outage has been observed while its servers booted.
    const options = { ...ctx.options, ...(row.outage && { soakMinutes: 0 }) };
    const result = await returnToService({ ...ctx, options }, name, { why, moved: [], who });
    if (result.verdict === Verdict.failed) return leftToOperator(result.why);
    outcome = result.why;
  } else if (isOurs || stage !== 'planned') {
    // There is no test server, whose failure would disable again what somebody else has enabled.
    const terms = { moved: [], reason: ctx.disableReason, pollMs: ctx.options.pollMs, who } as const;
    const enabled = await tryStep(() =>
      enableInNova(ctx, name, { ...terms, isBootKnown: verdict.kind === 'check' }),
    );
    if (!enabled.ok) return stillReturning(row, name, enabled.error.message, now);
    if ('isHandedOver' in enabled.value) outcome = joinClauses(why, `it stays ${enabled.value.why}`);
  }
  const isPlannedAgain = isOutagePutOff(row, now) && askedBack === undefined && finding.kind !== 'removed';
  return {
    stage: isPlannedAgain ? 'planned' : 'back',
    endedAt: isPlannedAgain ? undefined : ctx.now().getTime(),
    outcome,
    wasChecked: verdict.kind === 'check' || undefined,
    disabledByOthers: isOurs ? undefined : disabled,
    problem: undefined,
    refusal: undefined,
    needsLook: undefined,
    // A host that goes down again is checked against it once more.
    ...(isPlannedAgain && { expected: undefined }),
    ...(isPlannedAgain && stage !== 'planned' && asPutOff(row.hosts[name]!, ctx.now().getTime())),
    bootWarning: undefined,
    commandsAt: undefined,
    commandFailure: undefined,
    failedStartAt: undefined,
    claimedUntil: undefined,
    claimEndedAt: undefined,
    update: undefined,
    wasOff: undefined,
    graceUntil: undefined,
  };
}
