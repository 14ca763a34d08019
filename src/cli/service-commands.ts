/** Commands for the whole installation: `freeze`, `halt`, `thaw` and `accept-redis`. */
import type { Command } from 'commander';
import { formatCount } from '../common/format.ts';
import { formatMode } from '../operator-actions/describe-runs.ts';
import { type CommandContext, currentUser, withInstallation, withRedis } from './command-context.ts';
import { EXIT } from './exit-codes.ts';
import { formatReception } from './format-reception.ts';

export function registerServiceCommands(program: Command): void {
  for (const [mode, summary, description] of [
    [
      'freeze',
      'pause all disruptive actions; cleanup continues',
      'Pauses all disruptive actions, such as migrations and reboots. Cleanup continues.',
    ],
    [
      'halt',
      'like freeze, and abort migrations in progress',
      'Pauses all disruptive actions and aborts migrations in progress. Cleanup continues.',
    ],
    ['thaw', 'end a freeze or halt', 'Ends a freeze or halt: paused actions continue.'],
  ] as const) {
    program
      .command(mode)
      .summary(summary)
      .description(`${description} Applies to all runs of this installation.`)
      .option('--reason <text>', 'shown with every paused run', 'no reason given')
      .action(
        withRedis('changes', async ({ engine, terminal, view }, { reason }: { reason: string }) => {
          await engine.control.setMode(mode === 'thaw' ? '' : mode, { by: currentUser(), why: reason });
          const now = await engine.control.mode();
          terminal.print(formatMode(now, view.zone));
          const daemons = await engine.control.reception();
          terminal.print(...formatReception(daemons, engine));
          terminal.json({ ...now, daemons });
          return EXIT.done;
        }),
      );
  }
  program
    .command('accept-redis')
    .summary('accept a Redis that was flushed, restored or replaced')
    .description(
      'Continues with Redis as it is, after it was flushed, restored from an older copy or replaced. Unfinished runs wait ' +
        'for a decision, because they may have done more than their journals show.',
    )
    .action(withInstallation(acceptRedis));
}

async function acceptRedis({ engine, terminal }: CommandContext): Promise<number> {
  const { doubt } = engine;
  const parked = await engine.control.acceptRedis({ by: currentUser() });
  terminal.print(
    `Accepted: ${doubt}.`,
    parked === 0
      ? 'Redis contains no unfinished runs. Runs that it lost may have left changes behind: see handback in the state directory.'
      : `${formatCount(parked, 'unfinished run')} ${parked === 1 ? 'needs' : 'need'} your decision. See: nightshift runs --state needs-decision`,
  );
  terminal.json({ doubt, parked });
  return EXIT.done;
}
