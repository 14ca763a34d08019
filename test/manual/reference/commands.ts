/** The list of commands, from the definitions that also produce `--help` and the routes. */
import type { Command } from 'commander';
import { actionLists } from '../../../src/core/actions/all-actions.ts';
import { NOUNS } from '../../../src/core/actions/catalogue.ts';
import { commandLine } from '../../../src/core/cli/command-line.ts';
import { code, definitions } from './markdown.ts';

const visible = (parent: Command): Command[] =>
  parent
    .createHelp()
    .visibleCommands(parent)
    .filter((command) => command.name() !== 'help');

const leaves = (command: Command): Command[] =>
  visible(command).length === 0 ? [command] : visible(command).flatMap(leaves);

const fullName = (command: Command): string =>
  command.parent?.parent ? `${fullName(command.parent)} ${command.name()}` : command.name();

/** The route of each operator action as OpenAPI writes it, by the summary of its command. */
export async function routesOfCommands(): Promise<Map<string, string>> {
  const routes = new Map<string, string>();
  for (const { summary, load } of (await actionLists()).flatMap((list) => Object.values(list).flat())) {
    const [method, path] = (await load()).route;
    routes.set(summary, `${method} /api/v1${path.replaceAll(/:(\w+)/g, '{$1}')}`);
  }
  return routes;
}

export async function commandsReference(): Promise<string[]> {
  const routes = await routesOfCommands();
  const listCommands = (listed: readonly Command[]) =>
    definitions(
      listed.map((command) => [
        nameWithRoute(command, routes.get(command.summary())),
        command.summary() || command.description(),
      ]),
    );
  const commands = visible(await commandLine());
  const nouns = Object.keys(NOUNS).flatMap((noun) => commands.filter((command) => command.name() === noun));
  // A command below a noun is also registered at the top level, where it is not listed again.
  const grouped = new Set(nouns.flatMap(leaves).map((command) => command.summary()));
  const everyday = commands.flatMap(leaves).filter((command) => !grouped.has(command.summary()));
  return [
    '### Everyday commands',
    listCommands(everyday),
    ...nouns.flatMap((noun) => [`### nightshift ${noun.name()}`, listCommands(leaves(noun))]),
  ];
}

function nameWithRoute(command: Command, route: string | undefined): string {
  return route === undefined ? code(fullName(command)) : `${code(fullName(command))} (${code(route)})`;
}
