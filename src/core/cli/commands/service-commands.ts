/** The command `accept-redis`. It has no route, because it needs a person on the machine. */
import type { Command } from 'commander';
import { formatCount } from '../../../common/format.ts';
import { describeLostChanges } from '../../actions/accept-redis.ts';
import { describeOrphans } from '../../orphans/describe-orphans.ts';
import { listOrphans } from '../../orphans/find-orphans.ts';
import { type CommandContext, currentUser, withInstallation } from '../command-context.ts';
import { EXIT } from '../exit-codes.ts';

const ALREADY_WORKING =
  'A daemon was already working with this data, so it may have repeated scheduled jobs and steps. To check, run: nightshift runs';

export function defineAcceptRedis(command: Command): void {
  command
    .description(
      'Accepts the current contents of Redis after it was flushed, restored from a backup or replaced. Unfinished runs may have done more than their journals show, so they never continue: each waits until you cancel it or start it again, and its changes are listed as orphans. Jobs stay frozen until you run `nightshift thaw`.',
    )
    .option(
      '--restored',
      'Redis is from a backup. Nightshift cannot notice that if the state directory is from the backup too',
    )
    .action(withInstallation(acceptRedis));
}

async function acceptRedis(
  { engine, terminal, installation: { config } }: CommandContext,
  { restored = false }: { readonly restored?: boolean },
): Promise<number> {
  const doubt = engine.loss ?? 'Redis was restored from a backup';
  const mayHaveWorked = engine.loss === undefined && (await engine.daemons()).length > 0;
  const control = engine.control.via('cli');
  const lostChanges = await control.lostChanges();
  const lost = await describeLostChanges(lostChanges, config.timezone);
  const parked = await control.acceptRedis({ by: currentUser() }, { isRestored: restored });
  const orphans = await listOrphans(engine, config.stateDir);
  terminal.print(
    `Nightshift now uses Redis as it is. The problem was: ${doubt}.`,
    '',
    ...(mayHaveWorked ? [ALREADY_WORKING, ''] : []),
    ...lost,
    '',
    parked === 0
      ? 'Redis contains no unfinished runs.'
      : `${formatCount(parked, 'unfinished run needs', 'unfinished runs need')} your decision. See: nightshift runs --state needs-decision`,
    ...(orphans.length === 0 ? [] : ['', ...describeOrphans(orphans)]),
    '',
    'Jobs are frozen. A running daemon keeps looking for orphans, which are changes that no run is going to undo. To list them, run: nightshift orphan list',
    'When everything is in order, run: nightshift thaw',
  );
  terminal.json({ doubt, parked, lostChanges, orphans: orphans.map(({ subject }) => subject) });
  return EXIT.done;
}
