/** The command line: registers all commands and runs the one that was given. Usable several times in a process. */

import { Command, CommanderError } from 'commander';
import { version } from '../app/version.ts';
import { DataFileError } from '../common/data-file.ts';
import { messageOf } from '../common/errors.ts';
import { UserError } from '../common/user-error.ts';
import { findConfigFile } from '../config/config-file.ts';
import { readEnvironmentFile } from '../config/environment-file.ts';
import { ConfigError } from '../config/read-config.ts';
import { RedisDistrusted } from '../engine/errors.ts';
import { LIST_ACTIVITY } from '../operator-actions/activity.ts';
import { ADDRESS_ACTIONS } from '../operator-actions/addresses.ts';
import { APPROVE_RUN } from '../operator-actions/approve.ts';
import { BREAKER_ACTIONS } from '../operator-actions/breakers.ts';
import { CAMPAIGN_ACTIONS } from '../operator-actions/campaigns.ts';
import { CLAIM_ACTIONS } from '../operator-actions/claims.ts';
import { EXEMPTION_ACTIONS } from '../operator-actions/exemptions.ts';
import { LIST_FINDINGS } from '../operator-actions/findings.ts';
import { LIST_HYPERVISORS } from '../operator-actions/hypervisors.ts';
import { MAINTENANCE_ACTIONS } from '../operator-actions/maintenance.ts';
import { MODE_ACTIONS } from '../operator-actions/mode.ts';
import { LIST_OWNERS } from '../operator-actions/owners.ts';
import { PATCH_REPORT } from '../operator-actions/patch-report.ts';
import { PERSON_ACTIONS } from '../operator-actions/person.ts';
import { REBOOT_REQUEST_ACTIONS } from '../operator-actions/reboot-requests.ts';
import { RELEASE_ACTIONS } from '../operator-actions/releases.ts';
import { REPLY_ACTIONS } from '../operator-actions/replies.ts';
import { CANCEL_RUN, DECIDE_RUN, KILL_RUN } from '../operator-actions/run-control.ts';
import { PAUSE_SCHEDULE, UNPAUSE_SCHEDULE } from '../operator-actions/schedules.ts';
import { SESSION_ACTIONS } from '../operator-actions/sessions.ts';
import { actionCommands } from './action-commands.ts';
import { registerAnnouncementCommand } from './announcement-command.ts';
import { registerBundleCommands } from './bundle-commands.ts';
import { registerCheckConfigCommand } from './check-config-command.ts';
import { ACCEPT_HINT, type GlobalOptions, terminalFor } from './command-context.ts';
import { registerCompletionCommands } from './completion-commands.ts';
import { registerDaemonCommands } from './daemon-commands.ts';
import { registerDemoCommand } from './demo-command.ts';
import { registerDrainCommand } from './drain-command.ts';
import { codeOfError, EXIT, EXIT_CODES } from './exit-codes.ts';
import { restoreSignals } from './exit-handling.ts';
import { registerFleetCommand } from './fleet-command.ts';
import { registerHealthCommand } from './health-command.ts';
import { registerHostsCommand } from './hosts-command.ts';
import { registerImportCommand } from './import-command.ts';
import { registerInitCommand } from './init-command.ts';
import { registerJobTestCommands } from './job-test-commands.ts';
import { registerMailCommands } from './mail-commands.ts';
import { registerPlanCommands } from './plan-commands.ts';
import { registerQueryCommands } from './query-commands.ts';
import { registerRehearseCommand } from './rehearse-command.ts';
import { registerReportCommands } from './report-commands.ts';
import { registerRunCommands } from './run-commands.ts';
import { registerServiceCommands } from './service-commands.ts';
import { registerTestNotificationCommand } from './test-notification-command.ts';
import { registerTokenCommand } from './token-command.ts';

export function commandLine(): Command {
  const program = new Command('nightshift')
    .description('Runs maintenance jobs on OpenStack clouds, such as draining and rebooting hypervisors.')
    .version(version())
    .option('-c, --config <file>', 'configuration file')
    .option('--json', 'print JSON for scripts')
    .configureHelp({ showGlobalOptions: true })
    .showHelpAfterError('(for usage, add --help)')
    .addHelpText('after', `\n${EXIT_CODES}`)
    .hook('preAction', (self) => loadEnvironment(self.opts()))
    .exitOverride();
  for (const [group, register] of [
    ['Get started:', registerDemoCommand],
    ['Get started:', registerInitCommand],
    ['Get started:', registerCheckConfigCommand],
    ['Get started:', registerCompletionCommands],
    ['Start runs:', registerRunCommands],
    ['Control runs:', actionCommands([DECIDE_RUN, APPROVE_RUN, CANCEL_RUN, KILL_RUN])],
    ['Reboot campaigns:', actionCommands(CAMPAIGN_ACTIONS)],
    ['Maintenance:', registerDrainCommand],
    ['Maintenance:', actionCommands([...MAINTENANCE_ACTIONS, ...REBOOT_REQUEST_ACTIONS])],
    ['Inspect:', registerQueryCommands],
    ['Inspect:', actionCommands([LIST_HYPERVISORS, LIST_ACTIVITY])],
    ['Inspect:', registerReportCommands],
    ['Inspect:', actionCommands([LIST_FINDINGS, LIST_OWNERS, PATCH_REPORT])],
    ['Inspect:', registerMailCommands],
    ['Inspect:', registerHostsCommand],
    ['Plan and rehearse:', registerFleetCommand],
    ['Plan and rehearse:', registerPlanCommands],
    ['Plan and rehearse:', registerRehearseCommand],
    ['Write jobs:', registerJobTestCommands],
    ['Write jobs:', registerImportCommand],
    ['Releases:', registerAnnouncementCommand],
    ['Releases:', actionCommands(RELEASE_ACTIONS)],
    ['Releases:', registerBundleCommands],
    ['Holds and exceptions:', actionCommands(CLAIM_ACTIONS)],
    ['Holds and exceptions:', actionCommands([PAUSE_SCHEDULE, UNPAUSE_SCHEDULE])],
    ['Holds and exceptions:', actionCommands(BREAKER_ACTIONS)],
    ['Holds and exceptions:', actionCommands(ADDRESS_ACTIONS)],
    ['Holds and exceptions:', actionCommands(EXEMPTION_ACTIONS)],
    ['Holds and exceptions:', actionCommands(REPLY_ACTIONS)],
    ['Installation:', registerDaemonCommands],
    ['Installation:', actionCommands(MODE_ACTIONS)],
    ['Installation:', registerServiceCommands],
    ['Installation:', registerTokenCommand],
    ['Installation:', registerTestNotificationCommand],
    ['Installation:', registerHealthCommand],
    ['Installation:', actionCommands(SESSION_ACTIONS)],
    ['Installation:', actionCommands(PERSON_ACTIONS)],
  ] as const) {
    program.commandsGroup(group);
    register(program);
  }
  return program.helpCommand('help [command]');
}

/** Adds the variables of the service that this shell lacks. */
function loadEnvironment({ config }: GlobalOptions): void {
  const file = findConfigFile(config, { env: process.env, cwd: process.cwd() });
  if (file === undefined) return;
  for (const [name, value] of Object.entries(readEnvironmentFile(file))) process.env[name] ??= value;
}

/** Runs the command that the arguments name. Resolves once `process.exitCode` is set; never rejects. */
export async function runCommandLine(args: readonly string[]): Promise<void> {
  const program = commandLine();
  try {
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    const common: GlobalOptions = {
      ...program.opts<GlobalOptions>(),
      ...(args.includes('--json') && { json: true }),
    };
    if (error instanceof CommanderError) {
      process.exitCode = error.exitCode === 0 ? EXIT.done : EXIT.badInput;
      // commander has already printed the message for people.
      const why = error.code === 'commander.help' ? 'no command given' : error.message;
      if (error.exitCode !== 0) terminalFor(common).json({ error: why.replace(/^error: /, '') });
    } else {
      process.exitCode = codeOfError(error);
      const hint = error instanceof RedisDistrusted && !error.newerFormat ? [ACCEPT_HINT] : [];
      terminalFor(common).warn(messageOf(error), ...hint);
      terminalFor(common).json({ error: messageOf(error), ...faultsOf(error) });
    }
  } finally {
    restoreSignals();
  }
}

function faultsOf(error: unknown): object {
  const isKnown =
    error instanceof ConfigError || error instanceof UserError || error instanceof DataFileError;
  return isKnown ? { faults: error.faults } : {};
}
