/** `nightshift retry`. Unlike its route, it executes the new run itself if no daemon is running. */
import type { Command } from 'commander';
import { actionContext } from '../../actions/action.ts';
import { RETRY_RUN } from '../../actions/retry-run.ts';
import { findRun } from '../../actions/run-names.ts';
import { type CommandContext, currentUser, withInstallation } from '../command-context.ts';
import { describeAction } from '../flags.ts';
import { leaveToDaemon, runInForeground } from '../run-in-foreground.ts';

interface RetryOptions {
  readonly held?: boolean;
  readonly hosts?: string;
  readonly force?: boolean;
  readonly go?: boolean;
  readonly follow?: boolean;
  readonly reason: string;
}

export function defineRetry(command: Command): void {
  describeAction(command, RETRY_RUN)
    .option('--hosts <names>', 'run only on these of its hosts, separated by commas')
    .option('-f, --follow', 'show progress until the run ends or starts waiting')
    .action(withInstallation(retry));
}

async function retry(
  context: CommandContext,
  name: string,
  { held = false, hosts: named, force = false, go = false, follow = false, reason }: RetryOptions,
): Promise<number> {
  const { installation, engine, terminal } = context;
  const hosts = named?.split(',').map((host) => host.trim());
  const input = { id: await findRun(engine, name, 'retry'), held, hosts, force, go, why: reason };
  const operator = actionContext(installation, currentUser(), 'cli');
  const started = await RETRY_RUN.run(input, operator);
  terminal.print(...RETRY_RUN.print(started, operator, input).filter((line) => typeof line === 'string'));
  if (started.acting && !follow && (await engine.daemonLives())) return leaveToDaemon(context, started.id);
  return runInForeground(context, started.id, { follow });
}
