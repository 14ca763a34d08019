/** The reference of the command line, from the definitions that also produce `--help`. */
import type { Command } from 'commander';
import { NOUNS } from '../../../src/core/actions/catalogue.ts';
import { commandLine } from '../../../src/core/cli/command-line.ts';
import { code, inline, sentence, table } from './markdown.ts';

const visible = (parent: Command): Command[] =>
  parent
    .createHelp()
    .visibleCommands(parent)
    .filter((command) => command.name() !== 'help');

const leaves = (command: Command): Command[] =>
  visible(command).length === 0 ? [command] : visible(command).flatMap(leaves);

const fullName = (command: Command): string =>
  command.parent?.parent ? `${fullName(command.parent)} ${command.name()}` : command.name();

export async function commandsReference(): Promise<string[]> {
  const commands = visible(await commandLine());
  const nouns = Object.keys(NOUNS).flatMap((noun) => commands.filter((command) => command.name() === noun));
  // A command below a noun is also registered at the top level, where it is not listed again.
  const grouped = new Set(nouns.flatMap(leaves).map((command) => command.summary()));
  const everyday = commands.flatMap(leaves).filter((command) => !grouped.has(command.summary()));
  return [
    '## Everyday commands',
    ...everyday.flatMap(describeCommand),
    ...nouns.flatMap((noun) => [
      `## nightshift ${noun.name()}`,
      noun.description(),
      ...leaves(noun).flatMap(describeCommand),
    ]),
  ];
}

function describeCommand(command: Command): string[] {
  const help = command.createHelp();
  const usage = ['nightshift', fullName(command), command.usage().replace('[options]', '').trim()]
    .join(' ')
    .trim();
  return [
    `### ${fullName(command)}`,
    inline(sentence(command.description() || command.summary())),
    ['```', usage, ...examplesOf(command), '```'].join('\n'),
    ...table(
      ['Argument or flag', 'Description'],
      [
        ...help
          .visibleArguments(command)
          .map((one) => [code(one.name()), sentence(help.argumentDescription(one))]),
        ...command.options
          .filter(({ hidden }) => !hidden)
          .map((one) => [code(one.flags), sentence(help.optionDescription(one))]),
      ],
    ),
  ];
}

/** The lines that `--help` prints after the flags. */
function examplesOf(command: Command): string[] {
  let text = '';
  command
    .configureOutput({ writeOut: (part) => void (text += part) })
    .configureHelp({ formatHelp: () => '' });
  command.outputHelp();
  return text.trim() === '' ? [] : ['', text.trim()];
}
