/** The one step that erases a hypervisor: the site's command, and the guards that are asked before each start of it. */

import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { remoteStep, timeFor } from '../../../../../core/steps/remote-command.ts';
import { whyHarmStopsRun } from '../../../harm/steps/find-harm.ts';
import { publishErasure, recordCommandEnd } from '../../../machine/compute-service/steps/publish-erasure.ts';
import { askBoot, PROBE_MS } from '../../../machine/probes/steps/ask-host.ts';
import { askSystem } from '../../../machine/probes/steps/ask-system.ts';
import { reinstallKey } from '../../../names/step-keys.ts';
import { describeHindrance, describeSystem, judgeSystem } from '../../../names/system.ts';
import { whyGuardsRefuse } from '../../../obstacles/steps/ask-guards.ts';
import type { Reinstall } from '../../../options/reinstall-option.ts';
import { fillCommand } from '../../../options/site-command.ts';
import { renewPauses } from '../../hold-off/steps/pause-other-systems.ts';
import { type Downtime, whyTooLateToReboot } from '../../steps/downtime.ts';
import { whyNotEmpty } from '../../steps/readiness/confirm-empty.ts';
import { hasCommandStarted } from '../reinstall-story.ts';
import { findHindrances } from './find-hindrances.ts';
import { NOT_GRANTED, readGrant } from './read-grant.ts';
import { recordErasureEvent } from './record-erasure.ts';

const GUARDS_MS = 8 * PROBE_MS;

/** A command that is running is followed, whichever daemon has started it. */
export async function eraseHost(downtime: Downtime, reinstall: Reinstall): Promise<void> {
  const { ctx, name } = downtime;
  const { on: host, run: argv, withinMinutes } = fillCommand(reinstall, { machine: name });
  const { act, verify, command } = remoteStep(ctx, {
    host,
    argv,
    withinMinutes,
    pollMs: ctx.options.pollMs,
    hasPointOfNoReturn: true,
    whyNot: (scope) => whyMustNotErase(downtime, reinstall, scope),
  });
  const timeoutMs = timeFor({ withinMinutes }) + GUARDS_MS;
  await ctx.step<readonly string[] | void>(
    reinstallKey(name),
    {
      label: `Reinstall ${name}`,
      phase: 'reboot',
      effect: 'verify',
      disruptive: true,
      hasPointOfNoReturn: true,
      inputs: { host, argv },
      timeoutMs,
      verifyTimeoutMs: timeoutMs,
      retry: { tries: 1 },
      // Its host must keep the record of a failed command, which shows that it has ended.
      command: { ...command, onSettled: undefined },
      async verify(scope) {
        const verdict = await verify(scope);
        if (verdict.happened === 'yes') await recordCommandEnd(ctx, scope, name);
        if (verdict.happened === 'yes') await recordErasureEvent(ctx, scope, name);
        return verdict;
      },
    },
    async (scope) => {
      const system = await askSystem(ctx, name, reinstall, scope.signal);
      // A person may have finished the work of a command that has failed.
      const isDone = judgeSystem(system, reinstall) === 'new';
      const lines = isDone ? scope.skipped(describeSystem(system)) : await act(scope);
      if (!isDone || !hasCommandStarted(name, scope.journal())) await recordCommandEnd(ctx, scope, name);
      if (!isDone) await recordErasureEvent(ctx, scope, name);
      return lines;
    },
  );
}

/** What changes most easily is asked last. */
async function whyMustNotErase(
  downtime: Downtime,
  reinstall: Reinstall,
  scope: StepScope,
): Promise<string | undefined> {
  const { ctx, name, paused, mandate } = downtime;
  return (
    (await whyNotAsChecked(downtime, reinstall, scope)) ??
    (await paused.roles.whyNotNow(scope)) ??
    (await renewPauses(ctx, name, {
      paused,
      scope,
      forMinutes: reinstall.withinMinutes + ctx.options.backWithinMinutes,
    })) ??
    (await whyHarmStopsRun(ctx, scope, ctx.options, 'quick')) ??
    (await whyDataWouldBeLost(downtime, reinstall, scope)) ??
    (await whyNotEmpty(ctx, name, scope))?.facts.finding ??
    // A person who resumes the run decides on the time.
    (scope.resumed ? undefined : whyTooLateToReboot(downtime, scope.now())) ??
    ((await readGrant(downtime, scope)) === undefined ? NOT_GRANTED : undefined) ??
    (await publishErasure(ctx, scope, name)) ??
    whyGuardsRefuse(ctx, scope, { act: 'reboot', name, mandate })
  );
}

/** After another boot, the host may be half installed, or another machine may answer to its name. */
async function whyNotAsChecked(
  { ctx, name, before }: Downtime,
  reinstall: Reinstall,
  { signal }: StepScope,
): Promise<string | undefined> {
  const boot = await askBoot(ctx, name, signal);
  if ('away' in boot) return joinClauses(`${name} does not answer`, boot.away);
  if (boot.bootId !== before.bootId) return `${name} has booted since it was checked`;
  const system = await askSystem(ctx, name, reinstall, signal);
  return judgeSystem(system, reinstall) === 'old' ? undefined : describeSystem(system);
}

async function whyDataWouldBeLost(
  { ctx, name, before: { bootId } }: Downtime,
  reinstall: Reinstall,
  scope: StepScope,
): Promise<string | undefined> {
  const hindrances = await findHindrances(ctx, scope, { name, bootId, reinstall });
  return hindrances.length === 0 ? undefined : joinClauses(...hindrances.map(describeHindrance));
}
