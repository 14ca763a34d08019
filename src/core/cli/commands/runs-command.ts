/** `nightshift runs`: lists runs. It has a file of its own, so that it loads no more than it needs. */

import { type Command, Option } from 'commander';
import { parseDuration } from '../../../common/time/duration.ts';
import { type LocalNow, parseFixedDeadline } from '../../../common/time/parse-deadline.ts';
import { withIsoDate } from '../../../common/time/spellings.ts';
import { findJob } from '../../actions/find-job.ts';
import { NO_DAEMON, unlessDaemonLives } from '../../actions/no-daemon.ts';
import { parseCount } from '../../actions/parse-value.ts';
import { isSearch, type RunSearch } from '../../engine/runs/run-search.ts';
import { RUN_STATE_FILTERS, type RunFilter } from '../../engine/runs/runs.ts';
import { loadJobsOf, type RedisContext, withRedis } from '../command-context.ts';
import { EXIT } from '../exit-codes.ts';
import { optionParser, withChoices } from '../flags.ts';
import { foldIdleRuns, withChildren } from '../output/fold-runs.ts';
import { renderRuns } from '../output/render-runs.ts';

/** Enough for five days of two jobs that run every 15 minutes. */
const MAX_FOLDED_RUNS = 1000;

export function defineRuns(command: Command): void {
  command
    .description(
      'Lists runs, newest first. Child runs are listed only if they failed or need attention. The scheduled runs of a job that found nothing new share one row. Output to a file or a pipe has one line for each run, with its ID.',
    )
    .option('--job <job>', 'list only runs of this job')
    .addOption(withChoices(new Option('--state <state>', 'list only runs in this state'), RUN_STATE_FILTERS))
    .option('--host <host>', 'list only runs that have this host among their targets')
    .option('--by <name>', 'list only runs that this person or token has started')
    .option('--option <name=value>', 'list only runs with this option')
    .option(
      '--since <time>',
      'list only runs created since this time, such as 12h, 3d, 2026-11-24 or 2026-11-24T22:00',
      optionParser(checkSince),
    )
    .option('--limit <n>', 'maximum number of runs to list', optionParser(parseCount), 50)
    .option('--children', 'also list child runs')
    .option('-v, --verbose', 'list the ID of each run, who started it and how long it took')
    .action(
      withRedis('reads', runs, (terminal, where) => {
        terminal.print(`There are no runs, because no state was found in ${where}`);
        terminal.json([]);
        return EXIT.done;
      }),
    );
}

async function runs(
  { engine, settings, terminal, view, common }: RedisContext,
  {
    children,
    verbose,
    since,
    ...filter
  }: Pick<RunFilter, 'job' | 'state' | 'limit'> &
    RunSearch & { since?: string; children?: true; verbose?: true },
): Promise<number> {
  const folds = !children && !common.json && (filter.job ?? filter.state) === undefined && !isSearch(filter);
  const start = since === undefined ? '' : parseSince(since, view).toISOString();
  const read = async (limit = filter.limit) => {
    const newest = await engine.runs.list({ ...filter, limit, topLevel: folds });
    return newest.filter(({ createdAt }) => createdAt >= start);
  };
  const found = await read();
  // A removed job may still have runs; an unknown name without runs is a typo.
  if (found.length === 0 && filter.job !== undefined)
    findJob(new Map(Object.entries(await loadJobsOf(settings))), filter.job);
  let rows = folds && !verbose && Number.isFinite(view.width) ? foldIdleRuns(found) : found;
  // Older runs take the rows that folding has freed.
  if (rows.length < found.length && found.length === filter.limit)
    rows = foldIdleRuns(await read(Math.max(found.length, MAX_FOLDED_RUNS))).slice(0, found.length);
  const listed = folds ? await withChildren(engine.runs, rows) : rows;
  terminal.print(...renderRuns(listed, view, verbose ?? filter.job !== undefined));
  terminal.json(found);
  const needsDaemon = found.some(({ state }) => state === 'queued' || state === 'waiting');
  const warning = needsDaemon ? await unlessDaemonLives(engine, NO_DAEMON.runs) : undefined;
  if (warning !== undefined) terminal.warn(warning);
  return EXIT.done;
}

/** A duration counts backwards from now, and a day starts at midnight. */
function parseSince(text: string, { now, zone }: LocalNow): Date {
  const ms = parseDuration(text);
  if (ms !== undefined) return new Date(Math.max(0, now.getTime() - ms));
  const time = parseFixedDeadline(withIsoDate(text.includes(':') ? text : `${text} 00:00`, now), zone);
  if (time) return time;
  throw new Error('Write 12h, 3d, 2026-11-24 or 2026-11-24T22:00.');
}

/** The time zone is known only once the configuration has been read. */
function checkSince(text: string): string {
  parseSince(text, { now: new Date(), zone: 'UTC' });
  return text;
}
