/** The command `drain`. Unlike its route, it follows the run until the preview is ready or the hypervisor is empty. */

import type { Command } from 'commander';
import { actionContext } from '../../../core/actions/action.ts';
import { type CommandContext, currentUser, withInstallation } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { describeAction } from '../../../core/cli/flags.ts';
import { dryRunFlag } from '../../../core/cli/option-flag.ts';
import { runInForeground } from '../../../core/cli/run-in-foreground.ts';
import { listMaintenances } from '../actions/maintenance.ts';
import {
  DRAIN_HYPERVISOR,
  type DrainRequest,
  formatStarted,
  startDrain,
} from '../actions/start-maintenance.ts';

export function defineDrain(command: Command): void {
  describeAction(command, DRAIN_HYPERVISOR).addOption(dryRunFlag()).action(withInstallation(drain));
}

async function drain(
  context: CommandContext,
  hypervisor: string,
  { dryRun: _dryRun, ...request }: DrainRequest & { dryRun?: true },
): Promise<number> {
  const { installation, engine, terminal } = context;
  const started = await startDrain(
    hypervisor,
    request,
    actionContext(installation, currentUser(), 'cli'),
    'cli',
  );
  terminal.print(formatStarted(started));
  const isHypervisorEmpty = async (): Promise<boolean> =>
    (await listMaintenances(engine)).some(({ run, state }) => run === started.run && state === 'empty');
  const exit = await runInForeground(context, started.run, {
    follow: false,
    hasReachedGoal: isHypervisorEmpty,
  });
  // A script must not go on to work on a hypervisor that was only previewed.
  const wasGoRefused = request.go && !started.acting;
  return exit === EXIT.done && wasGoRefused ? EXIT.configuration : exit;
}
