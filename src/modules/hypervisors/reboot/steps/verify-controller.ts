/** Compares a controller with its state before the reboot, as a hypervisor is compared, and remembers one that has not passed. */

import { messageOf, PermanentError } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { pollUntil } from '../../../../core/steps/pause.ts';
import { beginWatch, endWatch } from '../../drain/harm/steps/watch-machine.ts';
import { readSiteRules } from '../../options/site-rules.ts';
import type { HostBoot } from '../../probe/host-boot.ts';
import { checkState, type HostState } from '../../probe/host-state.ts';
import { acceptCommand, forgetAccepted, readAccepted } from '../../probe/steps/accepted-differences.ts';
import { askBoot } from '../../probe/steps/ask-host.ts';
import { askState } from '../../probe/steps/ask-state.ts';
import { UNVERIFIED } from '../../tables/controllers.ts';
import type { KnownNeed } from '../../tables/reboot-need.ts';

export type ControllerBefore = Pick<KnownNeed, 'next' | 'roles'> & {
  readonly state: HostState;
  /** The ids of its L3 agents and OVN gateways that were working. */
  readonly agents: readonly string[];
};

/** For use inside a step. Permanent error if the state cannot be read, because the reboot could not be verified. */
export async function recordControllerState(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
  { next, roles }: KnownNeed,
): Promise<ControllerBefore> {
  const state = await askState({ ...ctx, options: {} }, name, scope.signal);
  if ('unknown' in state) throw new PermanentError(joinClauses(`${name} was not rebooted`, state.unknown));
  forgetAccepted(scope, name);
  // It ends here, because the daemon could see the reboot before the step that requests it has ended.
  await endWatch(scope, name);
  const hasRouters = roles?.some((role) => role.name === 'routers' && !role.leftToSite);
  return { next, roles, state, agents: hasRouters ? await workingAgents(ctx, name) : [] };
}

/** From now on, no later run reboots another machine until this one has passed. */
export function markUnverified(
  ctx: Context<unknown>,
  name: string,
  { state }: ControllerBefore,
): Promise<void> {
  const label = `Record the reboot of ${name}`;
  return ctx.step(`record the reboot of ${name}`, { effect: 'read', label }, async ({ table, now }) =>
    table(UNVERIFIED).set(name, { run: ctx.runId, at: now().toISOString(), state }),
  );
}

/** Throws a permanent error if the controller has not passed within `backWithinMinutes`. */
export function verifyController(
  ctx: Context<{ readonly backWithinMinutes: number; readonly pollMs: number }>,
  name: string,
  before: ControllerBefore,
): Promise<void> {
  const withinMs = ctx.options.backWithinMinutes * MINUTE_MS;
  const label = `Wait for ${name} and run its checks`;
  const options = { effect: 'read', timeoutMs: withinMs + 5 * MINUTE_MS, label, phase: 'checks' } as const;
  return ctx.step(`prove ${name}`, options, async (scope) => {
    let fault: string | undefined;
    let bootId: string | undefined;
    const hasPassed = async () => {
      const boot = await askBoot(ctx, name, scope.signal);
      bootId = 'away' in boot ? undefined : boot.bootId;
      fault =
        whyOtherKernel(boot, before.next) ??
        (await whyAgentIsDown(ctx, name, before.agents).catch(messageOf)) ??
        (await whyWorse(ctx, scope, name, before.state));
      return fault === undefined;
    };
    await pollUntil(hasPassed, { ...scope, everyMs: ctx.options.pollMs, withinMs });
    if (fault !== undefined) throw new PermanentError(describeFailure(name, fault));
    scope.table(UNVERIFIED).delete(name);
    beginWatch(scope, name, {
      kind: 'controller',
      kernel: before.next,
      bootId,
      services: [],
      run: ctx.runId,
    });
  });
}

/** For use inside a step. Checks those of the machines again that have not passed, since the next one could fail likewise. */
export async function whyStillFailing(
  ctx: Context<unknown>,
  scope: StepScope,
  names: readonly string[],
): Promise<string | undefined> {
  for (const [name, { state }] of await scope.table(UNVERIFIED).all()) {
    if (!names.includes(name)) continue;
    const fault = await whyWorse(ctx, scope, name, state as HostState);
    if (fault !== undefined) return describeFailure(name, fault);
    scope.table(UNVERIFIED).delete(name);
  }
  return undefined;
}

function describeFailure(name: string, fault: string): string {
  return joinClauses(`${name} has failed the checks after its reboot`, fault);
}

function whyOtherKernel(boot: HostBoot | { readonly away: string }, next: string): string | undefined {
  if ('away' in boot) return `it is not responding: ${boot.away}`;
  return boot.running === next ? undefined : `it is running kernel ${boot.running} instead of ${next}`;
}

async function whyAgentIsDown(
  ctx: Context<unknown>,
  name: string,
  expected: readonly string[],
): Promise<string | undefined> {
  if (expected.length === 0) return undefined;
  const working = await workingAgents(ctx, name);
  const down = expected.find((id) => !working.includes(id));
  return down && `its Neutron agent ${down} is down`;
}

async function workingAgents({ cloud }: Context<unknown>, name: string): Promise<string[]> {
  return (await cloud.routingAgents(name)).filter(({ isWorking }) => isWorking).map(({ id }) => id);
}

async function whyWorse(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
  before: HostState,
): Promise<string | undefined> {
  const after = await askState({ ...ctx, options: {} }, name, scope.signal);
  const accepted = [...readSiteRules(ctx).acceptDifferences, ...(await readAccepted(scope, name))];
  // The only difference that cannot be accepted is the loss of KVM, which a controller does not need.
  const failed = checkState(before, after, accepted).filter(({ ok, acceptable }) => !ok && acceptable);
  if (failed.length === 0) return undefined;
  const ids = failed.flatMap(({ acceptable = [] }) => acceptable);
  return joinClauses(
    ...failed.map(({ saw }) => saw),
    `If that is intended, run \`${acceptCommand(name, ids)}\``,
  );
}
