/** `nightshift resume`. Unlike its route, it executes the run itself if no daemon is running. */
import type { Command } from 'commander';
import { formatReception } from '../../actions/format-reception.ts';
import { RESUME_RUN } from '../../actions/run-control.ts';
import { findRun } from '../../actions/run-names.ts';
import { ConfigError } from '../../config/read-config.ts';
import type { Installation } from '../../installation/installation.ts';
import { redisActionContext } from '../action-commands.ts';
import {
  openInstallationForCommand,
  type RedisContext,
  warnOfFreeze,
  withRedis,
} from '../command-context.ts';
import { EXIT } from '../exit-codes.ts';
import { describeAction } from '../flags.ts';
import { leaveToDaemon, runInForeground } from '../run-in-foreground.ts';

export function defineResume(command: Command): void {
  describeAction(command, RESUME_RUN)
    .option('-f, --follow', 'show progress until the run ends or starts waiting')
    .action(withRedis('changes', resume));
}

async function resume(
  context: RedisContext,
  name: string,
  { reason, follow, force = false }: { reason: string; follow?: true; force?: boolean },
): Promise<number> {
  const { engine, terminal, common } = context;
  const given = await findRun(engine, name, 'resume');
  const state = await engine.runs.state(given);
  const daemon = await engine.daemonLives();
  // A run that lost its process needs no decision, only a process that continues it.
  const isOrphaned = !daemon && (state === 'queued' || state === 'running' || state === 'waiting');
  const { id, said } = isOrphaned
    ? { id: given, said: `${given} resumed.` }
    : await RESUME_RUN.run({ id: given, force, why: reason }, redisActionContext(context));
  terminal.print(said);
  await warnOfFreeze(engine, terminal, context.view.zone);
  if (daemon && follow === undefined) {
    const daemons = await engine.control.reception(id);
    terminal.print(...formatReception(daemons, engine));
    return leaveToDaemon(context, id, { daemons });
  }
  const { size: from } = await engine.logs.readMerged(id, 0, 0);
  let installation: Installation;
  try {
    installation = await openInstallationForCommand(common, terminal);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    if (daemon) return leaveToDaemon(context, id);
    terminal.warn(
      error.message,
      `${id} will continue when a daemon is running. To continue it here: nightshift resume ${id}`,
    );
    terminal.json(await engine.runs.get(id));
    return EXIT.configuration;
  }
  try {
    return await runInForeground({ ...context, engine: installation.engine }, id, {
      follow: follow === true,
      from,
    });
  } finally {
    await installation.close();
  }
}
