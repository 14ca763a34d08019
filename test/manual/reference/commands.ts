/** The reference of the command line, from the definitions that also produce `--help`. */
import { isDeepStrictEqual } from 'node:util';
import type { Command } from 'commander';
import { DEADLINE_FORMATS } from '../../../src/common/time/parse-deadline.ts';
import { OptionalWhy } from '../../../src/core/actions/action.ts';
import { NOUNS } from '../../../src/core/actions/catalogue.ts';
import { commandLine } from '../../../src/core/cli/command-line.ts';
import { code, inline, sentence } from './markdown.ts';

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
  const describeCommand = createDescriber();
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

/** Returns a function that describes a command. Several flags that the previous command also has share one line. */
function createDescriber(): (command: Command) => string[] {
  let previous = { name: '', inputs: [] as Input[] };
  return (command) => {
    const name = fullName(command);
    const all = inputsOf(command);
    const auditReason = all.find(({ text }) => text.startsWith(OptionalWhy.description!));
    const inputs = all.filter((input) => input !== auditReason);
    const repeated = inputs.filter((input) =>
      previous.inputs.some((other) => isDeepStrictEqual(input, other)),
    );
    const shared = repeated.length > 1 ? repeated : [];
    const items = inputs
      .filter((input) => !shared.includes(input))
      .map((input) => `- ${code(input.name)}: ${linkToTimes(inline(input.text))}`);
    if (shared.length > 0)
      items.push(`- ${shared.map((input) => code(input.name)).join(', ')}: As for ${code(previous.name)}.`);
    previous = { name, inputs };

    const parameters = `${command.usage().replace('[options]', '')} ${auditReason ? `[${auditReason.name}]` : ''}`;
    const usage = parameters.trim() === '' ? [] : [`nightshift ${name} ${parameters.trim()}`];
    const synopsis = [...usage, ...examplesOf(command)].join('\n\n');
    return [
      `### ${name}`,
      inline(sentence(command.description() || command.summary())),
      synopsis && ['```', synopsis, '```'].join('\n'),
      items.join('\n'),
    ];
  };
}

/** An argument or a flag. */
interface Input {
  readonly name: string;
  readonly text: string;
}

function inputsOf(command: Command): Input[] {
  const help = command.createHelp();
  return [
    ...help
      .visibleArguments(command)
      .map((one) => ({ name: one.name(), text: sentence(help.argumentDescription(one)) })),
    ...command.options
      .filter(({ hidden }) => !hidden)
      .map((one) => ({ name: one.flags, text: sentence(help.optionDescription(one)) })),
  ];
}

const linkToTimes = (text: string): string =>
  text.replace(`: ${DEADLINE_FORMATS}; in the time zone of the configuration`, ', as a [time](#times)');

/** The lines that `--help` prints after the flags, except for exit codes, which the page lists at its top. */
function examplesOf(command: Command): string[] {
  let text = '';
  command
    .configureOutput({ writeOut: (part) => void (text += part) })
    .configureHelp({ formatHelp: () => '' });
  command.outputHelp();
  return text.trim() === '' || text.includes('Exit codes:') ? [] : [text.trim()];
}
