/** Finds the commands that have failed in a run and in its failed child runs, with their last output. */
import type { Redis } from 'ioredis';
import type { FailedCommand } from '../../reports/output-sections.ts';
import { entriesOf, parseJournal } from '../execution/journal.ts';

/** The latest step comes first, because a run may have tolerated earlier failures. */
export async function readFailedCommands(
  redis: Redis,
  prefix: string,
  run: string,
): Promise<FailedCommand[]> {
  const key = `${prefix}:run:${run}`;
  const journal = parseJournal(Object.entries(await redis.hgetall(`${key}:journal`)).flat());
  const commands: FailedCommand[] = entriesOf(journal)
    .toReversed()
    .flatMap(({ key: step, name, label, target, output }) =>
      output === undefined ? [] : [{ step: name ?? label ?? step, host: target, output }],
    );
  for (const child of await redis.lrange(`${key}:children`, 0, -1))
    if ((await redis.hget(`${prefix}:run:${child}`, 'state')) === 'failed')
      commands.push(...(await readFailedCommands(redis, prefix, child)));
  return commands;
}
