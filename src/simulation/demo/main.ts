/**
 * The demo: two days of the four jobs on a simulated cloud, or the visitor's own file, executed by the real daemon.
 *
 * Exit codes: 0 the days are over, or were stopped at a terminal · 1 something failed · 2 invalid input · 3 a run
 * needs a decision · 78 Redis is missing, or the edited configuration is invalid · 128 + n stopped by a signal.
 */

import { CommanderError } from 'commander';
import { PermanentError } from '../../common/errors.ts';
import { formatList } from '../../common/format.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { EXIT } from '../../core/cli/exit-codes.ts';
import { programAsTyped } from '../../core/cli/invocation.ts';
import { codeOfError } from '../../core/cli/report-failure.ts';
import { leavePrivateRedis } from '../../core/engine/redis/private-redis.ts';
import { version } from '../../core/engine/version.ts';
import { wrap } from '../../core/reports/text-width.ts';
import { Missing, provideRedisWithoutRoot } from '../../setup/install-prerequisites.js';
import { type DemoOptions, parseDemoOptions } from '../commands/demo-command.ts';
import type { Demo } from './environment.ts';
import { copyExamples, readSiteJobs, type SiteJobs } from './extra-jobs.ts';
import { seedFleet, withHosts } from './fleet.ts';
import {
  beginNight,
  type DemoSettings,
  deleteResults,
  endNight,
  type Folder,
  findInterruptedNight,
  folderOf,
  lock,
  MAIL_FOLDER,
  stateDir,
} from './folder.ts';
import { findReplyPath } from './mails.ts';
import { openNarrator } from './narrator.ts';
import { cloudForJobs, type OwnCloud, readOwnCloud } from './own-input.ts';
import { playPast } from './past.ts';
import { holdPort, usualPort } from './ports.ts';
import { followVisitor, openPresent, type Present, readDemoOutcome } from './present.ts';
import { remindOwners } from './remind-owners.ts';
import { demoTimes } from './scenario.ts';
import { openScreen } from './screen.ts';
import { handleSignals } from './signals.ts';
import { tellStory } from './story.ts';
import { type DemoOutcome, formatIntroduction, formatOutcome, unexpectedErrors } from './summary.ts';
import { prepareRelease } from './vendor.ts';
import { CONFIG_FILE } from './visitor-config.ts';

const MAX_DEMOS = 20;

const screen = openScreen(process.stdout);
const otherRedis = process.env['REDIS_URL'] !== undefined;
const byNpm = process.env['NIGHTSHIFT_DEMO_BY_NPM'] !== undefined;
const program = byNpm ? 'npx nightshift' : programAsTyped(process.env);
const demoCommand = byNpm ? 'npm run demo' : `${program} demo`;

async function main(): Promise<number> {
  const { jobs, ...options } = parseDemoOptions(process.argv.slice(3));
  const at = Date.now();
  // A bad file must not cost the results of the previous demo.
  const ownJobs = jobs === undefined ? undefined : await readSiteJobs(jobs);
  const { seed, hypervisors, servers } = options;
  const own =
    (await readOwnCloud(options, at)) ??
    (ownJobs && cloudForJobs(ownJobs, { seed, hypervisors, servers, at }));
  provideRedisWithoutRoot();
  const signals = handleSignals();
  // The demo never uses the Redis that this machine is configured for.
  delete process.env['REDIS_URL'];
  const { folder, interrupted } = await chooseFolder(options.fresh || own !== undefined);
  const siteJobs = ownJobs ?? (await readSiteJobs(copyExamples(folder)));
  // The mails of the past link to the console, which opens only afterwards.
  const apiPort = await holdPort(interrupted?.apiPort ?? usualPort('api', folder));
  const night =
    interrupted ?? (await prepareNight(folder, { ...options, at, apiPort: apiPort.port }, own, siteJobs));
  const demo = { folder, night, siteJobs, program };
  const startOver = interrupted && `${demoCommand}${byNpm ? ' --' : ''} --new`;
  printLines(
    own?.introduction ??
      formatIntroduction({ version: version(), hypervisors: night.fleet.hypervisors, startOver }),
  );
  const narrator = openNarrator(screen, demoTimes(night.fleet.at).zone);
  const hasPatchList = own?.input.kind === 'feed';
  try {
    if (own === undefined || own.input.kind === 'fleet') await playPast(demo, narrator, signals.stop);
  } finally {
    screen.show([]);
    // A daemon that was killed has left its Redis running.
    await leavePrivateRedis({ stateDir: stateDir(folder) });
  }
  const reportStop = (): number => {
    printLines([`The demo has stopped.${own ? '' : ` To continue this night, run: ${demoCommand}`}`]);
    return screen.interactive ? 0 : signals.exitCode();
  };
  if (signals.stop.aborted) return reportStop();

  await using present = await openPresent(demo, apiPort);
  if (hasPatchList) screen.print(await remindOwners(present.daemon.installation, signals.stop));
  else narrator.tell(tellStory(present.facts));
  if (signals.stop.aborted) return reportStop();
  const outcome = await readDemoOutcome(present);
  const needsDecision = outcome.runs.some(({ state }) => state === 'needs-decision');
  if (!needsDecision) endNight(folder);
  await handOver(demo, present, outcome, ownJobs?.names);
  if (screen.interactive) {
    await followVisitor(present, narrator, signals);
    screen.print(['']);
    return 0;
  }
  if (needsDecision) return 3;
  return unexpectedErrors(outcome) > 0 ? 1 : 0;
}

/** The first folder that no other demo is using. Its results are deleted, unless it has a night to continue. */
async function chooseFolder(
  fresh: boolean,
): Promise<{ folder: Folder; interrupted: DemoSettings | undefined }> {
  for (let number = 1; number <= MAX_DEMOS; number += 1) {
    const folder = folderOf(number, process.env);
    if (lock(folder)) {
      const interrupted = fresh ? undefined : findInterruptedNight(folder, Date.now());
      if (interrupted !== undefined || (await deleteResults(folder))) return { folder, interrupted };
    }
    printLines([`Another demo is running in ${folder.name}; this one uses its own folder.`]);
  }
  throw new PermanentError(`${MAX_DEMOS} demos are already running; stop one of them.`);
}

async function prepareNight(
  folder: Folder,
  { pace, seed, hypervisors, servers, at, apiPort }: DemoOptions & Readonly<Record<'at' | 'apiPort', number>>,
  own: OwnCloud | undefined,
  { hosts }: SiteJobs,
): Promise<DemoSettings> {
  const fleet = { seed, hypervisors, servers, at };
  const night = { fleet, input: own?.input, timesFaster: pace, apiPort };
  const { start } = demoTimes(fleet.at);
  await prepareRelease(folder, start);
  beginNight(folder, night, withHosts(own?.state ?? seedFleet({ ...fleet, at: start }), hosts));
  return night;
}

/** Says how things stand, and where the result of each job is. On a terminal, the visitor can go on from there. */
async function handOver(
  { folder, night }: Demo,
  { consoleUrl, facts }: Present,
  outcome: DemoOutcome,
  ownJobs: readonly string[] | undefined,
): Promise<void> {
  const { interactive: staysOpen, width } = screen;
  const [question] = facts.questions;
  const path = staysOpen && question ? await findReplyPath(folder.at(MAIL_FOLDER), question) : undefined;
  const configFile = `${folder.name}/${CONFIG_FILE}`;
  const lines = formatOutcome(outcome, {
    width,
    nightshift: `${otherRedis ? 'env -u REDIS_URL ' : ''}${program} -c ${asTyped([configFile])}`,
    mailFolder: `${folder.name}/${MAIL_FOLDER}`,
    configFile,
    input: night.input?.kind,
    ownJobs,
    consoleUrl,
    staysOpen,
    reply: question && path ? { server: formatList(question.servers, 2), path } : undefined,
  });
  screen.print(lines);
}

/** Prints sentences, wrapped to the width of the terminal. */
function printLines(lines: readonly string[]): void {
  screen.print(lines.flatMap((line) => wrap(line, { width: screen.width, hang: 2 })));
}

try {
  process.exitCode = await main();
} catch (error) {
  if (error instanceof CommanderError) {
    // commander has already printed the message.
    process.exitCode = error.exitCode === 0 ? EXIT.done : EXIT.badInput;
  } else if (error instanceof Missing) {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = EXIT.configuration;
  } else if (error instanceof Error && 'retryable' in error) {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = codeOfError(error);
  } else throw error;
}
