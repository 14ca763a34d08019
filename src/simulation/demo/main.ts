/**
 * The demo: two days of the four jobs on a simulated cloud, executed by the real daemon.
 *
 * Exit codes: 0 the days are over, or were stopped at a terminal · 1 something failed · 2 invalid options · 3 a run
 * needs a decision · 128 + n stopped by a signal.
 */

import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { CommanderError } from 'commander';
import { PermanentError } from '../../common/errors.ts';
import { formatList } from '../../common/format.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { EXIT } from '../../core/cli/exit-codes.ts';
import { programAsTyped } from '../../core/cli/invocation.ts';
import { codeOfError } from '../../core/cli/report-failure.ts';
import { leavePrivateRedis } from '../../core/engine/redis/private-redis.ts';
import { version } from '../../core/installation/version.ts';
import { wrap } from '../../core/reports/text-width.ts';
import { type DemoOptions, parseDemoOptions } from '../commands/demo-command.ts';
import type { Demo } from './environment.ts';
import { readSiteJobs } from './extra-jobs.ts';
import { seedFleet } from './fleet.ts';
import {
  beginNight,
  type DemoSettings,
  emptyFolder,
  endNight,
  type Folder,
  findInterruptedNight,
  folderOf,
  lock,
  stateDir,
} from './folder.ts';
import { openNarrator } from './narrator.ts';
import { findReplyPath } from './owner.ts';
import { playPast } from './past.ts';
import { choosePort, usualPort } from './ports.ts';
import { followVisitor, openPresent, type Present, readDemoOutcome, showAsDaemon } from './present.ts';
import { demoTimes } from './scenario.ts';
import { openScreen } from './screen.ts';
import { MAIL_FOLDER, PRACTICE_FILE } from './site.ts';
import { tellStory } from './story.ts';
import { type DemoOutcome, formatIntroduction, formatOutcome, unexpectedErrors } from './summary.ts';
import { prepareRelease } from './vendor.ts';

const MAX_DEMOS = 20;
/** The terminal and npm may both forward the same Ctrl-C. */
const SAME_SIGNAL_MS = 500;

const screen = openScreen(process.stdout);
const otherRedis = process.env['REDIS_URL'] !== undefined;
const byNpm = process.env['NIGHTSHIFT_DEMO_BY_NPM'] !== undefined;
const program = byNpm ? 'npx nightshift' : programAsTyped(process.env);
const demoCommand = byNpm ? 'npm run demo' : `${program} demo`;

async function main(): Promise<number> {
  const { jobs, ...options } = parseDemoOptions(process.argv.slice(3));
  const stop = handleSignals();
  // The demo never uses the Redis that this machine is configured for.
  delete process.env['REDIS_URL'];
  const { folder, interrupted } = await chooseFolder(options.fresh);
  const siteJobs = await readSiteJobs(folder, jobs);
  const night = interrupted ?? (await prepareNight(folder, options));
  const demo = { folder, night, siteJobs, program };
  const startOver = interrupted && `${demoCommand}${byNpm ? ' --' : ''} --new`;
  printLines(formatIntroduction({ version: version(), hypervisors: night.fleet.hypervisors, startOver }));
  const narrator = openNarrator(screen, demoTimes(night.fleet.at).zone);
  try {
    await playPast(demo, narrator, stop.signal);
  } finally {
    screen.show([]);
    // A daemon that was killed has left its Redis running.
    await leavePrivateRedis({ stateDir: stateDir(folder) });
  }
  if (stop.signal.aborted) {
    printLines([`The demo has stopped. To continue this night, run: ${demoCommand}`]);
    return exitCodeAfter(stop);
  }

  await using present = await openPresent(demo);
  if (screen.interactive) stop.onReload = await showAsDaemon(present.installation);
  narrator.tell(tellStory(present.facts));
  const outcome = await readDemoOutcome(present);
  const needsDecision = outcome.runs.some(({ state }) => state === 'needs-decision');
  if (!needsDecision) endNight(folder);
  await handOver(demo, present, outcome);
  if (screen.interactive) {
    await followVisitor(present.installation, narrator, stop.signal);
    screen.print(['']);
    return 0;
  }
  if (needsDecision) return 3;
  return unexpectedErrors(outcome) > 0 ? 1 : 0;
}

/** The first folder that no other demo is using. It is emptied, unless it has a night to continue. */
async function chooseFolder(
  fresh: boolean,
): Promise<{ folder: Folder; interrupted: DemoSettings | undefined }> {
  for (let number = 1; number <= MAX_DEMOS; number += 1) {
    const folder = folderOf(number, process.env);
    if (lock(folder)) {
      const interrupted = fresh ? undefined : findInterruptedNight(folder, Date.now());
      if (interrupted !== undefined || (await emptyFolder(folder))) return { folder, interrupted };
    }
    printLines([`Another demo is running in ${folder.name}; this one uses its own folder.`]);
  }
  throw new PermanentError(`${MAX_DEMOS} demos are already running; stop one of them.`);
}

async function prepareNight(
  folder: Folder,
  { pace, seed, hypervisors, servers }: Omit<DemoOptions, 'jobs'>,
): Promise<DemoSettings> {
  const fleet = { seed, hypervisors, servers, at: Date.now() };
  const night = { fleet, timesFaster: pace, apiPort: await choosePort(usualPort('api', folder)) };
  const { start } = demoTimes(fleet.at);
  await prepareRelease(folder, start);
  beginNight(folder, night, seedFleet({ ...fleet, at: start }));
  return night;
}

/** Says how things stand, and where the result of each job is. On a terminal, the visitor can go on from there. */
async function handOver(
  { folder }: Demo,
  { consoleUrl, facts }: Present,
  outcome: DemoOutcome,
): Promise<void> {
  const { interactive: staysOpen, width } = screen;
  const [question] = facts.questions;
  const path = staysOpen && question ? await findReplyPath(folder.at(MAIL_FOLDER), question) : undefined;
  const lines = formatOutcome(outcome, {
    width,
    nightshift: `${otherRedis ? 'env -u REDIS_URL ' : ''}${program} -c ${asTyped([`${folder.name}/nightshift.yaml`])}`,
    mailFolder: `${folder.name}/${MAIL_FOLDER}`,
    practiceFile: `${folder.name}/${PRACTICE_FILE}`,
    consoleUrl,
    staysOpen,
    reply: question && path ? { server: formatList(question.servers, 2), path } : undefined,
  });
  screen.print(lines);
}

function exitCodeAfter(stop: StopSignal): number {
  return screen.interactive ? 0 : 128 + constants.signals[stop.by];
}

/** Prints sentences, wrapped to the width of the terminal. */
function printLines(lines: readonly string[]): void {
  screen.print(lines.flatMap((line) => wrap(line, { width: screen.width, hang: 2 })));
}

interface StopSignal {
  readonly signal: AbortSignal;
  by: NodeJS.Signals;
  /** Answers `nightshift reload`, which sends SIGHUP while the terminal is still open. */
  onReload?: () => void;
}

/** Aborts on the first signal; the second one exits immediately. */
function handleSignals(): StopSignal {
  const controller = new AbortController();
  const stop: StopSignal = { signal: controller.signal, by: 'SIGTERM' };
  let at = 0;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => {
      if (signal === 'SIGHUP' && stop.onReload && isatty(1)) return stop.onReload();
      const again = controller.signal.aborted && performance.now() - at > SAME_SIGNAL_MS;
      if (again) process.exit(128 + constants.signals[signal]);
      at = performance.now();
      stop.by = signal;
      controller.abort();
    });
  // The output was closed.
  process.stdout.on('error', () => controller.abort());
  return stop;
}

try {
  process.exitCode = await main();
} catch (error) {
  if (error instanceof CommanderError) {
    // commander has already printed the message.
    process.exitCode = error.exitCode === 0 ? EXIT.done : EXIT.badInput;
  } else if (error instanceof Error && 'retryable' in error) {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = codeOfError(error);
  } else throw error;
}
