/**
 * The checks of a controller after its reboot: its routing agents and its state. One that has not passed is
 * remembered.
 */

import { messageOf, PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { beginWatch, endWatch } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import { checkState, type HostState } from '../../../machine/probes/host-state.ts';
import {
  acceptCommand,
  forgetAccepted,
  readAccepted,
} from '../../../machine/probes/steps/accepted-differences.ts';
import { askState } from '../../../machine/probes/steps/ask-state.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { UNVERIFIED_CONTROLLERS } from '../../../tables/controllers.ts';
import type { KnownNeed } from '../../../tables/reboot-need.ts';
import { checkBoot } from '../../boot-checks/post-reboot-checks.ts';
import { verifyBoot } from '../../boot-checks/steps/verify-boot.ts';
import type { RunningBoot } from '../reboot.ts';

export type ControllerBefore = Pick<KnownNeed, 'next' | 'brings' | 'roles'> & {
  readonly state: HostState;
  /** The ids of its L3 agents and OVN gateways that were working. */
  readonly agents: readonly string[];
};

/** For use inside a step. Permanent error if the state cannot be read, because the reboot could not be verified. */
export async function recordControllerState(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
  { next, brings, roles }: KnownNeed,
): Promise<ControllerBefore> {
  const state = await askState({ ...ctx, options: {} }, name, scope.signal);
  if ('unknown' in state) throw new PermanentError(joinClauses(`${name} was not rebooted`, state.unknown));
  forgetAccepted(scope, name);
  // The watch for crashes ends here, because the daemon could see the reboot before the step that requests it has ended.
  await endWatch(scope, name);
  const hasRouters = roles?.some((role) => role.name === 'routers' && !role.leftToSite);
  return { next, brings, roles, state, agents: hasRouters ? await workingAgents(ctx, name) : [] };
}

/** From now on, no later run reboots another machine until this one has passed. */
export function markUnverified(
  ctx: Context<unknown>,
  name: string,
  { state }: ControllerBefore,
): Promise<void> {
  const label = `Record the reboot of ${name}`;
  return ctx.step(`record the reboot of ${name}`, { effect: 'read', label }, async ({ table, now }) =>
    table(UNVERIFIED_CONTROLLERS).set(name, { run: ctx.runId, at: now().getTime(), state }),
  );
}

/** Throws a permanent error if the controller has not passed within `backWithinMinutes`. */
export function verifyController(
  ctx: Context<{ readonly backWithinMinutes: number; readonly pollMs: number }>,
  { name, bootId }: RunningBoot,
  { next, brings, agents, state }: ControllerBefore,
): Promise<readonly HostCheck[]> {
  const expected = { bootId, next };
  return verifyBoot(ctx, {
    name,
    expected,
    isUnrecorded: true,
    backWithinMinutes: ctx.options.backWithinMinutes,
    inspector: (scope) => async (boot) => ({
      checks: [
        ...checkBoot(expected, boot),
        ...(await checkAgents(ctx, name, agents)),
        ...('away' in boot ? [] : await compareState(ctx, scope, name, state)),
      ],
    }),
    async onPassed(scope, boot) {
      scope.table(UNVERIFIED_CONTROLLERS).delete(name);
      await beginWatch(scope, name, {
        kind: 'controller',
        kernel: next,
        brings,
        bootId: boot.bootId,
        services: [],
        run: ctx.runId,
      });
    },
  });
}

/**
 * For use inside a step. Checks those of the machines again that have not passed, since the next one could fail
 * likewise.
 */
export async function whyStillFailing(
  ctx: Context<unknown>,
  scope: StepScope,
  names: readonly string[],
): Promise<string | undefined> {
  for (const [name, { state }] of await scope.table(UNVERIFIED_CONTROLLERS).all()) {
    if (!names.includes(name)) continue;
    const failed = (await compareState(ctx, scope, name, state as HostState)).filter(({ ok }) => !ok);
    if (failed.length > 0) return describeFailure(name, failed);
    scope.table(UNVERIFIED_CONTROLLERS).delete(name);
  }
  return undefined;
}

function describeFailure(name: string, failed: readonly HostCheck[]): string {
  const ids = failed.flatMap(({ acceptable = [] }) => acceptable);
  return joinClauses(
    `${name} has failed the checks after its reboot`,
    ...failed.map(({ saw }) => saw),
    ids.length === 0 ? undefined : `If that is intended, run \`${acceptCommand(name, ids)}\``,
  );
}

async function checkAgents(
  ctx: Context<unknown>,
  name: string,
  expected: readonly string[],
): Promise<HostCheck[]> {
  if (expected.length === 0) return [];
  const fault = await workingAgents(ctx, name).then((working) => {
    const down = expected.find((id) => !working.includes(id));
    return down && `its Neutron agent ${down} is down`;
  }, messageOf);
  return [{ name: 'network agents', ok: fault === undefined, saw: fault ?? 'working' }];
}

async function workingAgents({ cloud }: Context<unknown>, name: string): Promise<string[]> {
  return (await cloud.routingAgents(name)).filter(({ isWorking }) => isWorking).map(({ id }) => id);
}

async function compareState(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
  before: HostState,
): Promise<HostCheck[]> {
  const after = await askState({ ...ctx, options: {} }, name, scope.signal);
  const accepted = [...readSiteRules(ctx).acceptDifferences, ...(await readAccepted(scope, name))];
  // The only difference that cannot be accepted is the loss of KVM, which a controller does not need.
  return checkState(before, after, accepted).filter(({ ok, acceptable }) => ok || acceptable);
}
