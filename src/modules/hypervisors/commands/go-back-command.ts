/** The command `go-back`. Unlike its route, it follows the run until that ends or waits for the window. */

import type { Command } from 'commander';
import { actionContext } from '../../../core/actions/action.ts';
import { type CommandContext, currentUser, withInstallation } from '../../../core/cli/command-context.ts';
import { EXIT } from '../../../core/cli/exit-codes.ts';
import { describeAction } from '../../../core/cli/flags.ts';
import { dryRunFlag } from '../../../core/cli/option-flag.ts';
import { runInForeground } from '../../../core/cli/run-in-foreground.ts';
import { formatWayBackStart, GO_BACK_FROM_KERNEL, type GoBackRequest } from '../actions/go-back.ts';
import { WAY_BACK_STEP } from '../names/step-keys.ts';

export function defineGoBack(command: Command): void {
  describeAction(command, GO_BACK_FROM_KERNEL).addOption(dryRunFlag()).action(withInstallation(startWayBack));
}

async function startWayBack(
  context: CommandContext,
  kernel: string,
  request: GoBackRequest,
): Promise<number> {
  const { installation, terminal } = context;
  const started = await GO_BACK_FROM_KERNEL.run(
    { ...request, kernel },
    actionContext(installation, currentUser(), 'cli'),
  );
  terminal.print(formatWayBackStart(started));
  const hasPinned = async () =>
    (await context.engine.runs.journal(started.run)).some(
      ({ key, state }) => key === WAY_BACK_STEP && state === 'done',
    );
  const exit = await runInForeground(context, started.run, {
    follow: started.acting,
    hasReachedGoal: hasPinned,
  });
  // A script must not take a preview for the real thing.
  return exit === EXIT.done && request.go && !started.acting ? EXIT.configuration : exit;
}
