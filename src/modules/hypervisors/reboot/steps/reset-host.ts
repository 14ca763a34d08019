/** The reset of a hung hypervisor through its BMC: at most once per run, and only while nothing can be running on it. */

import { whyNotArmed } from '../../../../common/dry-run.ts';
import { messageOf, PermanentError } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Clients, Context, StepScope } from '../../../../core/context.ts';
import { defineTable } from '../../../../core/engine/table-name.ts';
import { pollUntil } from '../../../../core/steps/pause.ts';
import { type Bmc, type BmcStatus, isSameMachine, UUID_PROBE, whyWrongBmc } from '../../bmc/bmc.ts';
import { ownReason, rebootReason } from '../../compute-service/disable-reason.ts';
import { whyNotDisabledByUs } from '../../compute-service/steps/disable-and-enable.ts';
import { reasonsByRecords } from '../../drain/is-empty.ts';
import { askBoot } from '../../probe/steps/ask-host.ts';
import { readExclusions } from '../../state/steps/read-exclusions.ts';
import { whyClaimed } from '../../tables/claims.ts';
import { STALE_RECORDS } from '../../tables/stale-records.ts';

type Ctx = Context<{ readonly pollMs: number }>;

interface ResetRequest {
  /** The run that has disabled and rebooted the hypervisor. */
  readonly run: string;
  readonly backWithinMinutes: number;
  readonly whyNot?: (scope: StepScope) => Promise<string | undefined>;
}

/** The table of UUIDs that hosts reported before their latest reboot: hypervisor → UUID. */
const MACHINE_UUIDS = defineTable<string>('machine-uuids');
/** The table of the latest reboots of empty hosts: hypervisor → the reason under which it was disabled. */
const EMPTY_REBOOTS = defineTable<string>('empty-reboots');
const PROBE_MS = 30_000;

/** Records which machine the hypervisor is while it still answers. For use inside a step. */
export async function recordUuid(
  ctx: Context<unknown>,
  name: string,
  { signal, table }: StepScope,
): Promise<void> {
  if (ctx.bmc?.(name) === undefined) return;
  const { exit, stdout } = await ctx
    .host(name)
    .run(['sh', '-c', UUID_PROBE], { timeoutMs: PROBE_MS, signal });
  if (exit === 0) table(MACHINE_UUIDS).set(name, stdout.trim());
}

/** Records that the host was empty when it accepted its reboot. Once it hangs, it can no longer confirm that. */
export async function recordEmptyReboot(ctx: Context<unknown>, name: string): Promise<void> {
  if (ctx.bmc?.(name) === undefined) return;
  const label = `Record that ${name} was empty`;
  await ctx.step(`record that ${name} was empty`, { effect: 'read', label }, async ({ table }) => {
    table(EMPTY_REBOOTS).set(name, ownReason(ctx));
  });
}

/**
 * Returns false if the host answers after all. Throws a permanent error if a check or `whyNot` forbids the reset, or the BMC
 * refuses it. Does not wait for the host.
 */
export async function resetHost(
  ctx: Ctx,
  name: string,
  { run, backWithinMinutes, whyNot }: ResetRequest,
): Promise<boolean> {
  // Undefined when a person has confirmed that the step took effect.
  const wasReset = await ctx.step<boolean | undefined>(
    `reset ${name}`,
    {
      label: `Reset ${name} through its BMC`,
      phase: 'reboot',
      effect: 'once',
      disruptive: true,
      verifyTimeoutMs: waitTimeoutOf(backWithinMinutes),
      verify: async (scope) =>
        (await answersInTime(ctx, name, backWithinMinutes, scope))
          ? { happened: 'yes', value: true }
          : {
              happened: 'unclear',
              evidence: `${name} is still not responding; check the event log of its BMC`,
            },
    },
    async (scope) => {
      if (await isAnswering(ctx, name, scope)) {
        scope.skipped('the host is responding');
        return false;
      }
      const bmcOrRefusal =
        (await whyNot?.(scope)) ?? (await checkReset(ctx, name, { run, armed: ctx.armed }, scope));
      if (typeof bmcOrRefusal === 'string')
        throw new PermanentError(joinClauses('the host is not responding and was not reset', bmcOrRefusal));
      const { bmc, power, isIdentified } = bmcOrRefusal;
      scope.log.warn('resetting the host through its BMC', {
        power,
        uuid: isIdentified ? 'matches' : 'not compared',
      });
      await bmc.reset(power, scope.signal);
      return true;
    },
  );
  return wasReset ?? true;
}

/** Returns the host's BMC with its power state, or why the host must not be reset. For use inside a step. */
export async function checkReset(
  ctx: Ctx,
  name: string,
  { run, armed }: Pick<ResetRequest, 'run'> & Pick<Clients, 'armed'>,
  scope: StepScope,
): Promise<string | { bmc: Bmc; power: BmcStatus['power']; isIdentified: boolean }> {
  const bmc = ctx.bmc?.(name);
  if (bmc === undefined) return 'no entry under `bmc` in the configuration matches this hypervisor';
  try {
    const { power, uuid } = await bmc.status(scope.signal);
    const hostUuid = await scope.table(MACHINE_UUIDS).get(name);
    const hypervisors = await ctx.cloud.hypervisors();
    const hostWithSameBmc = hypervisors.find(
      (host) =>
        host.name !== name && bmc.address !== undefined && ctx.bmc?.(host.name)?.address === bmc.address,
    );
    const { aggregates = [] } = hypervisors.find((host) => host.name === name) ?? {};
    const why =
      whyNotArmed(armed, aggregates) ??
      whyWrongBmc(name, { ofHost: hostUuid, ofBmc: uuid, sharedWith: hostWithSameBmc?.name }) ??
      (await whyUnsafe(ctx, name, rebootReason(run), scope));
    return why ?? { bmc, power, isIdentified: isSameMachine(hostUuid, uuid) === true };
  } catch (error) {
    scope.signal.throwIfAborted();
    return messageOf(error);
  }
}

async function whyUnsafe(
  ctx: Ctx,
  name: string,
  reason: string,
  scope: StepScope,
): Promise<string | undefined> {
  if ((await scope.table(EMPTY_REBOOTS).get(name)) !== reason)
    return 'the run has no record of requesting a reboot, so the hypervisor may not have been empty; check its console';
  const exclusions = await readExclusions(ctx, scope);
  const claimed = whyClaimed(exclusions.claims, name, exclusions);
  if (claimed !== undefined) return claimed;
  const { up, forcedDown } = await ctx.cloud.service(name);
  if (forcedDown) return 'somebody else has forced its compute service down';
  if (up) return 'its compute service is up, so the machine may be running; check SSH';
  const staleKeys = (await scope.table(STALE_RECORDS).get(name)) ?? [];
  const occupied = reasonsByRecords(await ctx.cloud.occupancy(name), staleKeys);
  return occupied.length > 0
    ? joinClauses(...occupied)
    : (await whyNotDisabledByUs(ctx, name, reason))?.facts.finding;
}

export async function isAnswering(ctx: Ctx, name: string, { signal }: StepScope): Promise<boolean> {
  return !('away' in (await askBoot(ctx, name, signal)));
}

/** Waits up to `backWithinMinutes`. For use inside a step with the time limit `waitTimeoutOf`. */
export async function answersInTime(
  ctx: Ctx,
  name: string,
  backWithinMinutes: number,
  scope: StepScope,
): Promise<boolean> {
  const withinMs = backWithinMinutes * 60_000;
  return pollUntil(() => isAnswering(ctx, name, scope), { ...scope, everyMs: ctx.options.pollMs, withinMs });
}

export function waitTimeoutOf(backWithinMinutes: number): number {
  return (backWithinMinutes + 5) * 60_000;
}
