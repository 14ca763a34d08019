/** Whether a hung hypervisor may be reset, and the records that prove it once the host can no longer be asked. */

import { whyNotArmed } from '../../../../../common/dry-run.ts';
import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import { defineTable } from '../../../../../core/engine/table-name.ts';
import {
  type Bmc,
  type BmcStatus,
  isSameMachine,
  UUID_PROBE,
  whyWrongBmc,
} from '../../../machine/bmc/bmc.ts';
import { whyNotDisabledByUs } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { reasonsByRecords } from '../../../machine/is-empty.ts';
import { whyGuardsRefuse, withoutUpdate } from '../../../obstacles/steps/ask-guards.ts';
import { isSameReason, ownReason, rebootReason } from '../../../tables/disable-reason.ts';
import { STALE_RECORDS } from '../../../tables/stale-records.ts';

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

type ResetCheck =
  /** `isIdentified` says that the BMC has reported the UUID of this host. */
  | {
      readonly kind: 'allowed';
      readonly bmc: Bmc;
      readonly power: BmcStatus['power'];
      readonly isIdentified: boolean;
    }
  | { readonly kind: 'refused'; readonly why: string };

/** `run` has disabled and rebooted the hypervisor. For use inside a step. */
export async function checkReset(
  ctx: Context<unknown>,
  name: string,
  { run, armed }: { readonly run: string } & Pick<Clients, 'armed'>,
  scope: StepScope,
): Promise<ResetCheck> {
  const bmc = ctx.bmc?.(name);
  if (bmc === undefined)
    return { kind: 'refused', why: 'no entry under `bmc` in the configuration matches this hypervisor' };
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
    if (why !== undefined) return { kind: 'refused', why };
    return { kind: 'allowed', bmc, power, isIdentified: isSameMachine(hostUuid, uuid) === true };
  } catch (error) {
    scope.signal.throwIfAborted();
    return { kind: 'refused', why: messageOf(error) };
  }
}

async function whyUnsafe(
  ctx: Context<unknown>,
  name: string,
  reason: string,
  scope: StepScope,
): Promise<string | undefined> {
  if (!isSameReason(await scope.table(EMPTY_REBOOTS).get(name), reason))
    return 'the run has no record of requesting a reboot, so the hypervisor may not have been empty; check its console';
  const refusal = await whyGuardsRefuse(ctx, scope, {
    act: 'reset',
    name,
    mandate: withoutUpdate('unattended'),
  });
  if (refusal !== undefined) return refusal;
  const { up, forcedDown } = await ctx.cloud.service(name);
  if (forcedDown) return 'somebody else has forced its compute service down';
  if (up) return 'its compute service is up, so the machine may be running; check SSH';
  const staleKeys = (await scope.table(STALE_RECORDS).get(name)) ?? [];
  const occupied = reasonsByRecords(await ctx.cloud.occupancy(name), staleKeys);
  return occupied.length > 0
    ? joinClauses(...occupied)
    : (await whyNotDisabledByUs(ctx, name, reason))?.facts.finding;
}
