/** Waits for a hypervisor to come back from its reboot and verifies that it is healthy. */

import { messageOf, PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { CLOUD_UNAVAILABLE } from '../../../../openstack/fleet/no-cloud.ts';
import { handBackDisabled, ownReason } from '../../../compute-service/disable-reason.ts';
import { beginWatch, resumeWatch } from '../../../drain/harm/steps/watch-machine.ts';
import { CHECKS_FAILED } from '../../../names/reason.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import type { Check } from '../../../probe/check.ts';
import { checkLibvirt } from '../../../probe/host-capacity.ts';
import { checkState, type HostState } from '../../../probe/host-state.ts';
import { acceptCommand, readAccepted } from '../../../probe/steps/accepted-differences.ts';
import { askBoot, askGuests } from '../../../probe/steps/ask-host.ts';
import { askChecks, askState } from '../../../probe/steps/ask-state.ts';
import type { VerificationDetails } from '../../reboot-story.ts';
import {
  addAgentHeartbeats,
  addHeartbeat,
  type BootObservation,
  describeFailedChecks,
  type ExpectedAfterBoot,
  evaluateChecks,
  whyCloudCannotConfirm,
  whyWontRecover,
} from '../post-reboot-checks.ts';

export interface ExpectedHost extends ExpectedAfterBoot {
  /** The state of the host before the reboot. If absent, its state is not compared. */
  readonly state?: HostState;
  /** Patterns of the differences that a person has accepted for this verification. */
  readonly accepted?: readonly string[];
}

/** One observation, with the checks on the host itself. Those are empty until it has rebooted. */
interface HostObservation extends BootObservation {
  readonly host: readonly Check[];
}

/** Nova loads all services to show one, and by default their heartbeats come only every ten seconds. */
const ASK_NOVA_EVERY_MS = 6000;

/** While only the cloud does not answer, the time for the checks is extended by this much, up to twelve times. */
const EXTENSION_MS = 5 * 60_000;
const MOST_EXTENSIONS = 12;

/** Shown when the host still answers from its old boot long after the reboot request. */
const NEVER_WENT_DOWN =
  'the host is responding but has not rebooted; a program such as molly-guard may have blocked the request, or the host needs longer than stopWithinSeconds to shut down';

/** Returns the checks once all have passed. Throws a permanent error with the failed ones once waiting cannot help. */
export async function verifyHost(
  ctx: Context<RebootSettings>,
  name: string,
  expected: ExpectedHost,
  { key = `prove ${name}`, backWithinMinutes = ctx.options.backWithinMinutes } = {},
): Promise<readonly Check[]> {
  const withinMs = backWithinMinutes * 60_000;
  const label = `Wait for ${name} and run its checks`;
  const timeoutMs = withinMs + (MOST_EXTENSIONS + 1) * EXTENSION_MS;
  const options = { effect: 'read', timeoutMs, label, phase: 'checks' } as const;
  return ctx.step(key, options, async (scope) => {
    const { last, answeredAt, boots, hasPassed, whyHopeless } = await watchBoot(
      ctx,
      { name, expected, withinMs },
      scope,
    );
    const checks = last === undefined ? [] : allChecks(expected, last);
    // After an early end, the other checks have not failed: they had no time to pass.
    const conclusiveChecks =
      whyHopeless === undefined ? checks : checks.filter(({ ok, saw }) => ok || saw === whyHopeless);
    scope.describe({ answeredAt, checks: conclusiveChecks } satisfies VerificationDetails);
    if (hasPassed) {
      await watchFromNow(ctx, scope, { name, expected, boot: last!.boot });
      const kernel = expected.next === undefined ? '' : `Running kernel ${expected.next}. `;
      scope.log.info(`${kernel}The checks of the host passed.`);
      return checks;
    }
    const outage = last && whyCloudCannotConfirm(expected, last, last.host);
    if (outage !== undefined) {
      const unverified = `${name} is responding, but OpenStack did not answer during its checks`;
      throw new PermanentError(joinClauses(unverified, outage), { code: CLOUD_UNAVAILABLE });
    }
    const faults = new Set(checks.flatMap(({ ok, saw }) => (ok ? [] : [saw])));
    if (boots.size > 1) faults.add(`the host has booted ${boots.size} times during the checks`);
    const why = whyHopeless ?? joinClauses(...faults, howToAccept(name, expected, checks));
    throw new PermanentError(describeFailedChecks(name, expected, last, why), { code: CHECKS_FAILED });
  });
}

/** A maintenance expects no new boot, so it begins no watch. */
async function watchFromNow(
  { runId: run }: Context<unknown>,
  scope: StepScope,
  { name, expected, boot }: { name: string; expected: ExpectedHost; boot: BootObservation['boot'] },
): Promise<void> {
  if ('away' in boot) return;
  if (expected.bootId === undefined) return resumeWatch(scope, name, boot.bootId);
  const services = ['nova-compute', ...(expected.agents ?? [])];
  beginWatch(scope, name, { kind: 'hypervisor', kernel: boot.running, bootId: boot.bootId, services, run });
}

/** What has been seen of a host since the wait for it began. */
interface Watch {
  /** The host's latest answer, which may be from its old boot or say that it is away. */
  boot?: BootObservation['boot'];
  /** The latest full observation, which includes Nova and Neutron. */
  last?: HostObservation;
  /** When the host first answered from a new boot. */
  answeredAt?: string;
  /** The ids of its new boots. */
  readonly boots: Set<string | undefined>;
  hasPassed: boolean;
  /** When the cloud last kept a healthy host from passing its checks. */
  outageAt?: EpochMs;
  /** Why waiting any longer cannot help. */
  whyHopeless?: string;
}

/** Observes the host until it passes its checks, cannot pass them any more, or has used up its time. */
async function watchBoot(
  ctx: Context<RebootSettings>,
  { name, expected, withinMs }: { name: string; expected: ExpectedHost; withinMs: number },
  scope: StepScope,
): Promise<Watch> {
  const { signal, timers } = scope;
  const { stopWithinSeconds, pollMs } = ctx.options;
  // Once the host is back, each poll also asks Nova, so the polls are slowed to at most three times their interval.
  const extraPauseMs = Math.max(0, Math.min(3 * pollMs, ASK_NOVA_EVERY_MS) - pollMs);
  const shutdownTimeout = timers.after(stopWithinSeconds * 1000);
  const watch: Watch = { boots: new Set(), hasPassed: false };
  const isDecided = async () => {
    if (watch.last !== undefined) await timers.pause(extraPauseMs, signal);
    const boot = await askBoot(ctx, name, signal);
    watch.boot = boot;
    // Until the host is back, Nova has nothing useful to report.
    if (hasRebooted(expected, boot)) {
      watch.answeredAt ??= scope.now().toISOString();
      watch.last = await observe(ctx, { name, expected, before: watch.last, boot }, scope);
      watch.boots.add(readBootId(boot));
      watch.hasPassed = allChecks(expected, watch.last).every(({ ok }) => ok);
      watch.whyHopeless = whyWontRecover(expected, watch.last);
      if (whyCloudCannotConfirm(expected, watch.last, watch.last.host) !== undefined)
        watch.outageAt = scope.now().getTime();
    } else if (!('away' in boot) && shutdownTimeout.aborted) watch.whyHopeless = NEVER_WENT_DOWN;
    return watch.hasPassed || watch.whyHopeless !== undefined;
  };
  const polling = { everyMs: pollMs, signal, timers };
  if (await pollUntil(isDecided, { ...polling, withinMs })) return watch;

  // Once the cloud is back, it still takes a while to see the heartbeats.
  const extensionMs = Math.min(withinMs, EXTENSION_MS);
  const isOutageRecent = () => scope.now().getTime() - (watch.outageAt ?? 0) < extensionMs;
  for (let count = 0; count < MOST_EXTENSIONS && isOutageRecent(); count += 1)
    if (await pollUntil(isDecided, { ...polling, withinMs: extensionMs })) return watch;

  // The error about a host that has not come back also says what Nova knows.
  const { boot } = watch;
  if (boot !== undefined && !hasRebooted(expected, boot))
    watch.last = await observe(ctx, { name, expected, before: watch.last, boot }, scope);
  return watch;
}

/**
 * Adds the expected state to the hand-back file, so that `orphan return` makes the same checks if the run is lost. For use
 * inside a step, while the hypervisor is disabled under this run's reason.
 */
export function handBackExpected(
  ctx: Context<unknown> & { readonly takenOver?: string | undefined },
  name: string,
  expected: ExpectedHost,
): Promise<void> {
  return handBackDisabled(ctx.handback, name, ownReason(ctx), {
    takenOver: ctx.takenOver,
    expected: { ...expected } as Json,
  });
}

/** Says how to accept the differences that the checks have found. Returns '' unless that would make all checks pass. */
function howToAccept(name: string, { bootId }: ExpectedHost, checks: readonly Check[]): string {
  const failed = checks.filter(({ ok }) => !ok);
  const ids = failed.flatMap(({ acceptable = [] }) => acceptable);
  // A maintenance expects no new boot, and its report has its own advice.
  const isMaintenance = bootId === undefined;
  if (isMaintenance || ids.length === 0 || failed.some(({ acceptable }) => !acceptable)) return '';
  return `If that is intended, run \`${acceptCommand(name, ids)}\` and resume the run`;
}

function allChecks(expected: ExpectedHost, seen: HostObservation): readonly Check[] {
  return [...evaluateChecks(expected, seen), ...seen.host];
}

function hasRebooted({ bootId }: ExpectedHost, boot: BootObservation['boot']): boolean {
  return !('away' in boot) && boot.bootId !== bootId;
}

function readBootId(boot: BootObservation['boot']): string | undefined {
  return 'away' in boot ? undefined : boot.bootId;
}

/** Reads what Nova, Neutron and the host report, given its current boot. */
async function observe(
  ctx: Context<RebootSettings>,
  {
    name,
    expected,
    before,
    boot,
  }: {
    name: string;
    expected: ExpectedHost;
    before: BootObservation | undefined;
    boot: BootObservation['boot'];
  },
  scope: Pick<StepScope, 'signal' | 'table'>,
): Promise<HostObservation> {
  const service = await ctx.cloud.service(name).catch((error: unknown) => ({ away: messageOf(error) }));
  const isNewBoot = hasRebooted(expected, boot);
  const agents = await readAgents(ctx, name, expected);
  // Heartbeats from an earlier boot do not count.
  const isSameBoot = before !== undefined && readBootId(before.boot) === readBootId(boot);
  const { heard = [], agentsHeard = {} } = isSameBoot ? before : {};
  return {
    boot,
    service,
    heard: isNewBoot && 'heardAt' in service ? addHeartbeat(heard, service.heardAt) : heard,
    agents,
    agentsHeard: isNewBoot && !('away' in agents) ? addAgentHeartbeats(agentsHeard, agents) : agentsHeard,
    host: isNewBoot ? await checkHost(ctx, { name, expected }, scope) : [],
  };
}

async function readAgents(
  { cloud }: Context<unknown>,
  name: string,
  { agents = [] }: ExpectedHost,
): Promise<BootObservation['agents']> {
  if (agents.length === 0) return [];
  return cloud.agents(name).catch((error: unknown) => ({ away: messageOf(error) }));
}

async function checkHost(
  ctx: Context<RebootSettings>,
  { name, expected: { state, accepted = [] } }: { name: string; expected: ExpectedHost },
  scope: Pick<StepScope, 'signal' | 'table'>,
): Promise<readonly Check[]> {
  const { signal } = scope;
  const after = state && (await askState(ctx, name, signal));
  const patterns = [...ctx.options.acceptDifferences, ...accepted, ...(await readAccepted(scope, name))];
  const capacity = after && 'capacity' in after ? after.capacity : undefined;
  return [
    ...checkLibvirt(await askGuests(ctx, name, ctx.options.listDomains, signal), state?.capacity, capacity),
    ...(state && after ? checkState(state, after, patterns) : []),
    ...(await askChecks(ctx, name, signal)),
  ];
}
