/** Reports which daemons have received a request, such as a cancellation. */
import { formatList } from '../../common/format.ts';
import type { Engine } from '../engine/engine.ts';
import { UNMIGRATED } from '../engine/redis/data-format.ts';
import type { Reception } from '../engine/runs/reception.ts';
import { isOver } from '../engine/runs/runs.ts';
import { runNamer } from './run-names.ts';

/** Waits for the daemons to receive a request about a run. There are none if it has ended or does not exist yet. */
export async function awaitReception(
  engine: Engine,
  id: string,
): Promise<{ lines: string[]; daemons?: Reception }> {
  const state = await engine.runs.state(id);
  if (state === undefined || isOver(state)) return { lines: [] };
  const daemons = await engine.control.reception(id);
  const name = await runNamer(engine)(id, 'resume');
  return { lines: formatReception(daemons, engine, { name, state }), daemons };
}

/** `run`: the run that the request concerned; without a daemon, the text says how to resume it. */
export function formatReception(
  { received, silent }: Reception,
  { redisName, doubt }: Pick<Engine, 'redisName' | 'doubt'>,
  run?: { readonly name: string; readonly state: string },
): string[] {
  if (received.length + silent.length === 0) {
    if (doubt === UNMIGRATED) return ['No work begins until a daemon has migrated the data.'];
    if (doubt !== undefined) return ['Daemons do no work while the data in Redis cannot be used.'];
    const next = run?.state === 'queued' ? `; to continue it: nightshift resume ${run.name}` : '.';
    return [`No daemon is connected to this Redis (${redisName})${next}`];
  }
  return [
    ...(received.length === 0 ? [] : [`${daemons(received)} received the request: ${formatList(received)}.`]),
    ...(silent.length === 0
      ? []
      : [`${daemons(silent)} did not respond and may have stopped: ${formatList(silent)}.`]),
  ];
}

function daemons({ length }: readonly string[]): string {
  return length === 1 ? '1 daemon' : `${length} daemons`;
}
