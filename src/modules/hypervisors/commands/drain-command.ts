/** The command `drain`. Unlike its route, it follows the run until the preview is ready or the hypervisor is empty. */

import type { Command } from 'commander';
import { actionContext } from '../../../core/actions/action.ts';
import { unlessDaemonLives } from '../../../core/actions/no-daemon.ts';
import { type CommandContext, currentUser, withInstallation } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { describeAction } from '../../../core/cli/flags.ts';
import { dryRunFlag } from '../../../core/cli/option-flag.ts';
import { runInForeground } from '../../../core/cli/run-in-foreground.ts';
import {
  DRAIN_HYPERVISOR,
  type DrainRequest,
  formatStarted,
  startDrain,
} from '../actions/start-maintenance.ts';

const NO_DAEMON =
  'No daemon is running, so nothing will happen at the times that you have set. Start the service, or run: nightshift daemon';

export function defineDrain(command: Command): void {
  describeAction(command, DRAIN_HYPERVISOR).addOption(dryRunFlag()).action(withInstallation(drain));
}

async function drain(
  context: CommandContext,
  hypervisors: readonly string[],
  { dryRun: _dryRun, ...request }: DrainRequest & { dryRun?: true },
): Promise<number> {
  const { installation, engine, terminal } = context;
  const started = await startDrain(
    hypervisors.join(),
    request,
    actionContext(installation, currentUser(), 'cli'),
  );
  terminal.print(formatStarted(started));
  const exit = await runInForeground(context, started.run, { follow: false });
  const needsDaemon = exit === EXIT.done && started.acting && (request.until ?? request.by) !== undefined;
  const warning = needsDaemon ? await unlessDaemonLives(engine, NO_DAEMON) : undefined;
  if (warning !== undefined) terminal.warn(warning);
  // A script must not go on to work on a hypervisor that was only previewed.
  const wasGoRefused = request.go && !started.acting;
  return exit === EXIT.done && wasGoRefused ? EXIT.configuration : exit;
}
