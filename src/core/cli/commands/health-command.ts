/** The command `health`, for health checks of containers and for monitoring. */

import type { Command } from 'commander';
import { asSentence, joinClauses } from '../../../common/text/sentence.ts';
import { type GlobalOptions, terminalFor } from '../command-context.ts';
import { EXIT } from '../exit-codes.ts';

export function defineHealth(command: Command): void {
  command
    .description(
      'Asks the daemon at the address in `http.listen` whether it can do its work, which includes sending mail. Exits with 0 if it can, and with 1 ' +
        'if it cannot or does not answer.',
    )
    .action(async (_: unknown, self: Command) => {
      const common = self.optsWithGlobals<GlobalOptions>();
      const { daemonHealth } = await import('../../installation/daemon-health.ts');
      const health = await daemonHealth(common.config);
      const terminal = terminalFor(common);
      terminal.print(
        asSentence(
          joinClauses(`The daemon at ${health.url} is ${health.ready ? 'ready' : 'not ready'}`, health.why),
        ),
      );
      terminal.json(health);
      process.exitCode = health.ready ? EXIT.done : EXIT.failed;
    });
}
