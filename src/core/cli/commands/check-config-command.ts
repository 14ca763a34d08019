/** `nightshift check-config`: validates the configuration, says what it will do, and tries its connections. */

import { type Command, Option } from 'commander';
import { formatArmed } from '../../../common/dry-run.ts';
import { formatCount, formatInstant, formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { stripControlChars } from '../../../common/text/strip-control-chars.ts';
import { explainMissingConfig } from '../../config/config-file.ts';
import { listSchedules } from '../../config/job-schedules.ts';
import type { Config } from '../../config/read-config.ts';
import { configWarnings } from '../../config/warnings.ts';
import type { Connection } from '../../connections/check.ts';
import { isStateUnmigrated, UNMIGRATED } from '../../engine/redis/data-format.ts';
import { nextInstants } from '../../engine/schedule.ts';
import { checkByModules } from '../../installation/check-by-modules.ts';
import { checkConfig } from '../../installation/check-config.ts';
import { formatOutdated, localDaemons, outdatedDaemons } from '../../installation/daemon-status.ts';
import { jobWarnings } from '../../installation/job-warnings.ts';
import { describeRuntime, OWN_RUNTIME, warnOfOtherRuntimes } from '../../installation/node-runtime.ts';
import { becomeServiceUser } from '../../installation/service-user.ts';
import { stateDirectoryFault } from '../../installation/state-directory.ts';
import { type GlobalOptions, terminalFor } from '../command-context.ts';
import { EXIT } from '../exit-codes.ts';

interface CheckOptions extends GlobalOptions {
  readonly connect?: true;
  readonly hypervisor?: string;
}

export function defineCheckConfig(command: Command): void {
  command
    .description(
      'Validates the configuration, its secrets, your own jobs and the clouds in clouds.yaml, and lists every error. It changes nothing and sends no mail.',
    )
    .option(
      '--connect',
      'also connect to Redis, OpenStack, one hypervisor, the mail relay, feeds, mailboxes and monitoring',
    )
    .addOption(
      new Option(
        '--hypervisor <hypervisor>',
        'the hypervisor to test SSH with (default: the first one that is up)',
      ).implies({ connect: true }),
    )
    .action(async (_: unknown, self: Command) => {
      process.exitCode = await check(self.optsWithGlobals());
    });
}

async function check(options: CheckOptions): Promise<number> {
  const terminal = terminalFor(options);
  await becomeServiceUser(options.config);
  const config = await checkConfig(options.config);
  const warnings = [...(await checkByModules(config)), ...(await jobWarnings(config))];
  const { file = null, notes = [] } = config;
  const daemons = localDaemons(config.stateDir);
  const outdated = await outdatedDaemons(config.stateDir);
  terminal.warn(
    ...notes,
    ...configWarnings(config, new Date()),
    ...warnings,
    ...outdated.map(formatOutdated),
    ...warnOfOtherRuntimes(daemons, OWN_RUNTIME),
  );
  const isScheduled = Object.values(config.jobs).some((job) => listSchedules(job).length > 0);
  if (isScheduled && daemons.length === 0)
    terminal.warn(
      'No daemon is running on this machine. Scheduled runs start only while a daemon is running.',
    );
  if (isStateUnmigrated(config.stateDir))
    terminal.warn(`${UNMIGRATED}. The daemon migrates it when it starts, so make a backup first.`);
  // Only a warning: the file may be meant for another user or machine.
  const unwritable = stateDirectoryFault(config.stateDir);
  if (unwritable !== undefined)
    terminal.warn(`A daemon cannot start on this machine. ${asSentence(unwritable)}`);
  if (file === null)
    terminal.print(
      ...explainMissingConfig({ env: process.env, cwd: process.cwd() }),
      'The defaults allow only dry runs.',
    );
  else terminal.print(`${file} is valid.`, ...summarize(config, new Date()));
  const result = { file, faults: [], ...(outdated.length > 0 && { outdatedDaemons: outdated }) };
  if (!options.connect) {
    terminal.json(result);
    return EXIT.done;
  }

  terminal.transient('Connecting …');
  const { checkConnections } = await import('../../connections/all.ts');
  const connections = await checkConnections(config, options.hypervisor);
  const failed = connections.filter((one) => one.result === 'failed').length;
  terminal.print(
    '',
    ...renderConnections(connections),
    '',
    failed === 0 ? 'All checks passed.' : `${formatCount(failed, 'check')} failed.`,
  );
  terminal.json({ ...result, connections });
  return failed === 0 ? EXIT.done : EXIT.configuration;
}

/** What a daemon does with this configuration. */
function summarize({ dryRun, jobs, timezone: zone, mail }: Config, now: Date): string[] {
  const armed = Object.entries(jobs).flatMap(([name, { armed }]) => {
    if (armed === false) return [];
    return armed === true ? name : `${name} (${formatArmed(armed)})`;
  });
  const scheduled = Object.entries(jobs).flatMap(([name, job]) =>
    listSchedules(job).flatMap(({ cron }) =>
      nextInstants({ cron, zone: job.timezone ?? zone }, now, 1).map((at) => ({ name, at })),
    ),
  );
  const [next] = scheduled.toSorted((a, b) => a.at.getTime() - b.at.getTime());
  const changes = armed.length === 0 ? 'none, because no job is armed' : `allowed for ${formatList(armed)}`;
  const schedule =
    next &&
    `${formatCount(new Set(scheduled.map(({ name }) => name)).size, 'job')}; the next run is ${next.name} on ${formatInstant(next.at, zone)}`;
  return [
    `  changes   ${dryRun ? 'none, because dryRun is true' : changes}`,
    `  schedule  ${schedule ?? 'no jobs'}`,
    `  mail      ${describeMail(mail)}`,
    `  Node.js   ${describeRuntime(OWN_RUNTIME)}`,
  ];
}

function describeMail(mail: Config['mail']): string {
  if (mail === undefined) return 'not sent, because there is no relay; notices to owners wait for one';
  return 'smtp' in mail ? `sent through ${mail.smtp}` : `saved in ${mail.folder}, which counts as delivered`;
}

/** Lines are not wrapped, because they contain commands to copy. */
function renderConnections(connections: readonly Connection[]): string[] {
  const width = Math.max(...connections.map(({ name }) => name.length));
  return connections.flatMap(({ name, result, detail, fix }) => {
    const head = `  ${(result === 'failed' ? 'FAILED' : result).padEnd(7)}  ${name.padEnd(width)}  `;
    const lines = [...detail.split('\n'), ...(fix === undefined ? [] : [`Fix: ${fix}`])];
    return lines.map((line, i) => `${i === 0 ? head : ' '.repeat(head.length)}${stripControlChars(line)}`);
  });
}
