/**
 * Gives an erased hypervisor its second reboot, on a way back that does not belong to the run of a reinstallation. The
 * checks of that way then find the record of the reboot.
 */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { REINSTALL_CHECK } from '../../../machine/probes/differences.ts';
import { readAccepted } from '../../../machine/probes/steps/accepted-differences.ts';
import { askSystem } from '../../../machine/probes/steps/ask-system.ts';
import type { Who } from '../../../names/hypervisor-work.ts';
import { judgeSystem } from '../../../names/system.ts';
import { withoutUpdate } from '../../../obstacles/steps/ask-guards.ts';
import { bootTimeoutOf } from '../../../options/boot-timeout.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { ERASURES, type Erasure, isUnsettled, mayBeErased } from '../../../tables/erasures.ts';
import { readErasure } from '../../../tables/steps/read-erasure.ts';
import {
  type BootReply,
  checkBoot,
  type ExpectedHost,
  whyWontRecover,
} from '../../boot-checks/post-reboot-checks.ts';
import { verifyBoot } from '../../boot-checks/steps/verify-boot.ts';
import { askInstallation } from '../../boot-checks/steps/verify-host.ts';
import { ANY_SYSTEM, checkSystem, type ExpectedSystem } from '../../boot-checks/system-check.ts';
import { guardHypervisorReboot } from '../../steps/guard-hypervisor-reboot.ts';
import { type Machine, updateRebootAndVerify } from '../../steps/update-reboot-and-verify.ts';
import type { NewSystem } from '../reinstall-story.ts';
import { assertCommandEnded, readNewSystem } from './new-system.ts';
import { patchNewSystem } from './patch-new-system.ts';

interface WayBack {
  readonly who: Who;
  /** What the host is compared with if its record does not say. */
  readonly expected: ExpectedHost;
  /** Why the roles of the host, or other precautions, do not let it go down now. */
  readonly whyNotNow: (scope: StepScope) => Promise<string | undefined>;
}

type Unfinished = { readonly erasure: Erasure; readonly installed: NewSystem };

/** Does nothing for a host that needs no such reboot. Throws if its command may be running, or if the reboot fails. */
export async function finishErasure(ctx: Context<RebootSettings>, name: string, way: WayBack): Promise<void> {
  const options = { effect: 'read', label: `Check whether ${name} was erased` } as const;
  const unfinished = await ctx.step(`erasure of ${name}`, options, (scope) =>
    findUnfinished(ctx, scope, name),
  );
  if (unfinished === null) return;
  const { erasure } = unfinished;
  const atAnyTime = { ...ctx, options: { ...ctx.options, outsideWindow: true } };
  const host = { name, mandate: withoutUpdate(way.who), whyUnprepared: async () => undefined };
  // A provisioned node has the versions of its release.
  const { installed, update } =
    erasure.kind === 'reinstallation'
      ? await patchNewSystem(atAnyTime, host, unfinished.installed)
      : { ...unfinished, update: { next: unfinished.installed.next } };
  const expected = { ...way.expected, ...(erasure.expected as ExpectedHost | undefined) };
  const system = expected.system ?? ANY_SYSTEM;
  const machine = asMachine(ctx, name, { ...way, expected: { ...expected, system } }, { erasure, installed });
  const reboot = await updateRebootAndVerify(atAnyTime, { ...host, ...machine, update });
  if (reboot.kind === 'failed') throw reboot.error;
  if (reboot.kind === 'not-rebooted') throw reboot.error ?? new PermanentError(reboot.obstacle.facts.finding);
  const label = `Record the second reboot of ${name}`;
  await ctx.step(`second reboot of ${name}`, { effect: 'idempotent', label }, async ({ table }) => {
    const rebooted = { ...expected, system: { ...system, machineId: installed.machineId } };
    table(ERASURES).set(name, { ...erasure, expected: rebooted });
  });
}

/** A host with another system than the expected one is left to the checks, which say so. */
async function findUnfinished(
  ctx: Context<RebootSettings>,
  scope: StepScope,
  name: string,
): Promise<Unfinished | null> {
  await assertCommandEnded(ctx, scope, name);
  const erasure = await readErasure(scope, name);
  if (!isUnsettled(erasure) || !mayBeErased(erasure)) return null;
  const system: ExpectedSystem = (erasure.expected as ExpectedHost | undefined)?.system ?? ANY_SYSTEM;
  const isWaived = (await readAccepted(scope, name)).includes(`${REINSTALL_CHECK}second-boot`);
  if (isWaived) return null;
  const reported = await askSystem(ctx, name, system, scope.signal);
  if ('unknown' in reported)
    throw new PermanentError(`the system of ${name} is unknown, because ${reported.unknown}`);
  if (judgeSystem(reported, system) !== 'new') return null;
  const installed = await readNewSystem(ctx, scope, name);
  // If its last reboot has installed it again, somebody may have put that right since.
  return installed.machineId === system.machineId ? null : { erasure, installed };
}

function asMachine(
  ctx: Context<RebootSettings>,
  name: string,
  way: WayBack,
  { erasure, installed }: Unfinished,
): Omit<Machine, 'name' | 'mandate' | 'whyUnprepared'> {
  const { bootId, next } = installed;
  const expected = { ...way.expected, bootId };
  const backWithinMinutes = bootTimeoutOf(ctx.options, expected.state?.model ?? null);
  return {
    bootId,
    next,
    roles: { known: erasure.roles ?? [], whyNotNow: way.whyNotNow },
    guardReboot: () =>
      guardHypervisorReboot(ctx, {
        name,
        expected,
        backWithinMinutes,
        hasStoppedServers: false,
        whyNotNow: async () => undefined,
      }),
    awaitBoot: async () => ({ kind: 'booted', wasReset: false }),
    runChecks({ next: kernel }) {
      const boot = { bootId, next: kernel };
      const system = { ...(expected.system ?? ANY_SYSTEM), machineId: installed.machineId };
      const inspector = (scope: StepScope) => async (seen: BootReply) => {
        const checks = checkBoot(boot, seen);
        // The checks of the way back follow, unless the kernel is wrong.
        if (whyWontRecover(boot, { boot: seen }) === undefined) return { checks };
        const found = await askInstallation(ctx, name, system, scope.signal);
        return { checks: [...checks, checkSystem(system, found, [])] };
      };
      return verifyBoot(ctx, { name, expected: boot, backWithinMinutes, inspector, onPassed: () => {} });
    },
  };
}
