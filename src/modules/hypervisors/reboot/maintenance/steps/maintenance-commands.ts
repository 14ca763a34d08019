/** The commands of a maintenance. Each starts only while the hypervisor is empty, and is never repeated. */

import { codeOf, PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { FROZEN } from '../../../../../core/engine/errors.ts';
import { formatCommandOn } from '../../../../../core/steps/detached-command.ts';
import { isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import { askBoot, askGuests } from '../../../machine/probes/steps/ask-host.ts';
import { runLongSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import { placeholdersFor } from '../../../names/placeholders.ts';
import { whyGuardsRefuse, withoutUpdate } from '../../../obstacles/steps/ask-guards.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { fillCommand, type LongSiteCommand } from '../../../options/site-command.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import { whyNotEmpty } from '../../steps/readiness/confirm-empty.ts';
import { checkData } from './check-data.ts';
import { drainMandate } from './plan-maintenance.ts';
import { changeHost } from './stored-row.ts';

/** Why the command with this index must not start. */
type WhyNot = (scope: StepScope, index: number) => Promise<string | undefined>;

/** For a drain without a date. Stops at the first command that fails or is cancelled, and returns its error. */
export function runCommands(ctx: Ctx, name: string): Promise<Error | undefined> {
  const whyNot: WhyNot = async (scope, index) =>
    (await whyNotEmpty(ctx, name, scope))?.facts.finding ??
    (await checkData(ctx, scope, name, { isErased: index > 0 })).refusal ??
    (await whyGuardsRefuse(ctx, scope, { act: 'command', name, mandate: drainMandate(ctx) }));
  // Disarming would otherwise cancel the run, and that ends a maintenance before its time.
  const step: Ctx['step'] = (key, options, act) => ctx.step(key, { ...options, ifDisarmed: 'fail' }, act);
  return runEach({ ...ctx, step }, commandsFor(ctx.options.commands, name), { keySuffix: '', whyNot });
}

/** Runs the commands of an outage, if the host has become ready and has not had them. */
export async function runOutageCommands(
  ctx: Ctx,
  row: Maintenance,
  name: string,
  now: EpochMs,
): Promise<Maintenance> {
  const { commands, from } = row.outage!;
  const { stage, commandsAt } = row.hosts[name]!;
  if (commands.length === 0 || now < from || stage !== 'ready' || commandsAt !== undefined) return row;
  await changeHost(ctx, 'begin the commands', name, { stage: 'running-commands', commandsAt: now });
  const problem = await runOnReadyHost(ctx, name, commandsFor(commands, name));
  return changeHost(ctx, 'record the commands', name, {
    stage: problem === undefined ? 'ready' : 'not-ready',
    problem,
    commandFailure: problem,
  });
}

/** Returns what has gone wrong. Nova may be switched off by now, so only the host says whether it is empty. */
async function runOnReadyHost(
  ctx: Ctx,
  name: string,
  commands: readonly LongSiteCommand[],
): Promise<string | undefined> {
  const whyNot = async (scope: StepScope) => {
    const guests = await askGuests(ctx, name, ctx.options.listDomains, scope.signal);
    if (!guests.known) return guests.why;
    if (guests.domains.length + guests.processes > 0) return `${name} is no longer empty`;
    return whyGuardsRefuse(ctx, scope, { act: 'command', name, mandate: withoutUpdate('outage') });
  };
  const error = await runEach(ctx, commands, { keySuffix: ` for ${name}`, whyNot });
  if (error === undefined) return undefined;
  const options = { effect: 'read', label: `Check whether ${name} is off` } as const;
  const isOff = await ctx.step(
    `look whether ${name} is off`,
    options,
    async ({ signal }) => 'away' in (await askBoot(ctx, name, signal)),
  );
  return isOff ? undefined : joinClauses('a maintenance command has failed', error.message);
}

async function runEach(
  ctx: Ctx,
  commands: readonly LongSiteCommand[],
  { keySuffix, whyNot }: { keySuffix: string; whyNot: WhyNot },
): Promise<Error | undefined> {
  try {
    for (const [i, command] of commands.entries()) {
      const ran = await tryStep(() =>
        runLongSiteCommand(ctx, `command ${i + 1}${keySuffix}`, {
          ...command,
          whyNot: (scope) => whyNot(scope, i),
          orPlainly: true,
        }),
      );
      if (ran.ok) continue;
      if (codeOf(ran.error) !== FROZEN) return ran.error;
      // Whoever returns the host must know how far its commands have got.
      const what = `command ${i + 1} of ${commands.length}, ${formatCommandOn({ host: command.on, argv: command.run })},`;
      return new PermanentError(joinClauses(`${what} was not started`, ran.error.message));
    }
    return undefined;
  } catch (error) {
    if (isCancelled(error)) return error;
    throw error;
  }
}

export function commandsFor(commands: readonly LongSiteCommand[], name: string): LongSiteCommand[] {
  return commands.map((command) => fillCommand(command, placeholdersFor(name)));
}
