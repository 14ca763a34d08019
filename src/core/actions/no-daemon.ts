/** Warnings for commands that show scheduled or waiting runs while no daemon is running to execute them. */
import type { Engine } from '../engine/engine.ts';
import { type RunFinder, runNamer } from './run-names.ts';

const HOW = 'Start the service, or run: nightshift daemon';

export const NO_DAEMON = {
  schedule: `No daemon is running, so no scheduled run will start. ${HOW}`,
  runs: `No daemon is running, so queued and waiting runs will not continue. ${HOW}`,
} as const;

/**
 * Daemons do not register in a Redis that lost data, so there is no warning until that Redis is accepted. They cannot
 * register in one that refuses writes, so the warning then is about Redis.
 */
export async function unlessDaemonLives(
  engine: Pick<Engine, 'daemonLives' | 'doubt' | 'vitals'>,
  warning: string,
): Promise<string | undefined> {
  if (engine.doubt !== undefined || (await engine.daemonLives())) return undefined;
  return (await engine.vitals.redis()).problem ?? warning;
}

/** Warns that the run which a command has started or woken will not continue by itself. */
export async function warnIfUnattended(engine: RunFinder, run: string): Promise<string | undefined> {
  if (await engine.daemonLives()) return undefined;
  const name = await runNamer(engine)(run, 'resume');
  return `No daemon is running. To continue the run in this terminal: nightshift resume ${name}`;
}
