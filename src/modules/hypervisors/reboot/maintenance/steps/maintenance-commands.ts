/** The commands of a maintenance. Each starts only while the hypervisor is empty, and is never repeated. */

import type { StepScope } from '../../../../../core/context.ts';
import { isCancelled, tryStep } from '../../../../../core/steps/try-step.ts';
import { runLongSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import { placeholdersFor } from '../../../names/placeholders.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { fillCommand } from '../../../options/site-command.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import { whyNotEmpty } from '../../steps/readiness/confirm-empty.ts';
import { publishMaintenanceStatus } from './maintenance-status.ts';

/** Stops at the first command that fails or is cancelled, and returns its error. */
export async function runCommands(ctx: Ctx, maintenance: Maintenance): Promise<Error | undefined> {
  const { hypervisor: name } = maintenance;
  if (ctx.options.commands.length === 0) return undefined;
  await ctx.step('begin the commands', { effect: 'idempotent' }, async (scope) =>
    publishMaintenanceStatus(ctx, { ...maintenance, state: 'running commands' }, scope),
  );
  const whyNot = async (scope: StepScope) => (await whyNotEmpty(ctx, name, scope))?.facts.finding;
  try {
    for (const [i, command] of commandsFor(ctx, name).entries()) {
      const ran = await tryStep(() =>
        runLongSiteCommand(ctx, `command ${i + 1}`, { ...command, whyNot, orPlainly: true }),
      );
      if (!ran.ok) return ran.error;
    }
    return undefined;
  } catch (error) {
    if (isCancelled(error)) return error;
    throw error;
  }
}

export function commandsFor({ options }: Ctx, name: string) {
  return options.commands.map((command) => fillCommand(command, placeholdersFor(name)));
}
