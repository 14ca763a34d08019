/** The command line: lists all commands, and loads and runs the one that was given. Usable several times in a process. */
import { Command, CommanderError, Help } from 'commander';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { actionLists } from '../actions/all-actions.ts';
import { type ActionEntry, type CatalogueEntry, NOUNS, type Noun } from '../actions/catalogue.ts';
import { explainMissingConfig, findConfigFile, missingConfig } from '../config/config-file.ts';
import { readEnvironmentFile } from '../config/environment-file.ts';
import { version } from '../engine/version.ts';
import { contributions } from '../module-api/contributions.ts';
import { type GlobalOptions, terminalFor } from './command-context.ts';
import type { DefineCommand } from './command-list.ts';
import coreCommands from './commands/index.ts';
import { EXIT } from './exit-codes.ts';
import { restoreSignals } from './exit-handling.ts';
import { formatOverview } from './help.ts';

type CommandEntry = CatalogueEntry<DefineCommand>;
type GroupedEntry = CommandEntry & { readonly group: Noun | 'top' };

/** The exit codes that a missing configuration can explain. */
const FAILURES = new Set<unknown>([EXIT.failed, EXIT.badInput, EXIT.away, EXIT.configuration]);

/** With `words`, only the commands among them get their flags and handlers; the others are only listed. */
export async function commandLine(words?: readonly string[]): Promise<Command> {
  const program = new Command('nightshift')
    .description('Runs maintenance jobs on OpenStack clouds, such as rebooting hypervisors.')
    .version(version())
    .option('-c, --config <file>', 'configuration file')
    .option('--json', 'print JSON for scripts')
    .configureHelp({
      showGlobalOptions: true,
      formatHelp: (command, help) =>
        command.parent ? Help.prototype.formatHelp.call(help, command, help) : formatOverview(command),
    })
    .showHelpAfterError('(for usage, add --help)')
    .hook('preAction', (self) => loadEnvironment(self.opts()))
    .exitOverride();
  const entries = await listEntries();
  for (const entry of entries)
    for (const command of register(program, entry))
      if (words === undefined || isNamedBy(words, command)) (await entry.load())(command);
  program.command('__complete [words...]', { hidden: true }).action(async (typed: string[]) => {
    const { complete } = await import('./completion/complete.ts');
    for (const line of await complete(program, typed)) process.stdout.write(`${line}\n`);
  });
  program.on('command:*', ([word = '']: string[]) => refuseUnknown(program, word, entries));
  return program.helpCommand('help [command]');
}

async function listEntries(): Promise<GroupedEntry[]> {
  const commandLists = [coreCommands, ...(await contributions('commands'))];
  const actions = await actionLists();
  return (['top', ...Object.keys(NOUNS)] as GroupedEntry['group'][]).flatMap((group) => {
    const commands = commandLists.flatMap((list) => list[group] ?? []);
    const generated = actions
      .flatMap((list) => list[group] ?? [])
      .filter(({ usage, parent }) => !commands.some((one) => one.usage === usage && one.parent === parent))
      .map(commandOfAction);
    return [...commands, ...generated]
      .map((entry) => ({ ...entry, group }))
      .toSorted((a, b) => Number(b.afterNoun === 'list') - Number(a.afterNoun === 'list'));
  });
}

/** Adds the command below its noun, and at the top level. */
function register(program: Command, entry: GroupedEntry): Command[] {
  const { group, usage, summary, afterNoun, aliases = [], parent } = entry;
  const add = (place: Command, name: string): Command =>
    (parent ? parentCommand(place, parent) : place).command(name).summary(summary).aliases(aliases);
  if (group === 'top') return [add(program, usage)];
  const noun = parentCommand(program, {
    name: group,
    summary: NOUNS[group],
    description: `Commands that ${NOUNS[group]}.`,
  });
  if (parent?.name === group) return [add(program, usage)];
  return [add(noun, afterNoun ? usage.replace(/^\S+/, afterNoun) : usage), add(program, usage)];
}

function isNamedBy(words: readonly string[], command: Command): boolean {
  if (command.parent === null) return true;
  const names = [command.name(), ...command.aliases()];
  return names.some((name) => words.includes(name)) && isNamedBy(words, command.parent);
}

/** Stricter than commander, which would suggest `person` for `cordon`. */
function refuseUnknown(program: Command, word: string, entries: readonly CommandEntry[]): never {
  const names = program.commands.flatMap((command) => [command.name(), ...command.aliases()]);
  const meant =
    entries.find(({ suggestFor }) => suggestFor?.includes(word))?.usage.split(' ', 1)[0] ??
    didYouMean(word, names);
  const suggestion = meant === undefined ? '' : `\n(Did you mean ${meant}?)`;
  return program.error(`error: unknown command '${word}'${suggestion}`, { code: 'commander.unknownCommand' });
}

function commandOfAction(entry: ActionEntry): CommandEntry {
  return {
    ...entry,
    async load() {
      const [{ defineActionCommand }, action] = await Promise.all([
        import('./action-commands.ts'),
        entry.load(),
      ]);
      return (command) => defineActionCommand(command, action);
    },
  };
}

/** Created on first use. */
function parentCommand(
  place: Command,
  { name, summary, description, hint }: NonNullable<CommandEntry['parent']>,
): Command {
  const known = place.commands.find((one) => one.name() === name);
  if (known !== undefined) return known;
  const command = place.command(name).summary(summary).description(description);
  return hint === undefined ? command : command.showHelpAfterError(hint);
}

/** Adds the variables of the service that this shell lacks. */
function loadEnvironment({ config }: GlobalOptions): void {
  const file = findConfigFile(config, { env: process.env, cwd: process.cwd() });
  if (file === undefined) return;
  for (const [name, value] of Object.entries(readEnvironmentFile(file))) process.env[name] ??= value;
}

/** Runs the command that the arguments name. Resolves once `process.exitCode` is set; never rejects. */
export async function runCommandLine(args: readonly string[]): Promise<void> {
  let program: Command | undefined;
  let lacksConfig = false;
  const noteMissingConfig = (): void => {
    lacksConfig = true;
  };
  missingConfig.subscribe(noteMissingConfig);
  try {
    program = await commandLine(args);
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    // commander also throws after it has printed the help or the version.
    if (error instanceof CommanderError && error.exitCode === 0) process.exitCode = EXIT.done;
    else {
      const { isFaultOfDataFile, reportFailure } = await import('./report-failure.ts');
      if (isFaultOfDataFile(error)) lacksConfig = false;
      process.exitCode = reportFailure(error, {
        ...program?.opts<GlobalOptions>(),
        ...(args.includes('--json') && { json: true }),
      });
    }
  } finally {
    missingConfig.unsubscribe(noteMissingConfig);
    restoreSignals();
  }
  if (lacksConfig && FAILURES.has(process.exitCode))
    terminalFor({}).warn(...explainMissingConfig({ env: process.env, cwd: process.cwd() }));
}
