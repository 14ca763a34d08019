/** Commands generated from the definitions of operator actions. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../common/errors.ts';
import { toSingleLine } from '../common/strip-control-chars.ts';
import type { ActionOption, CommandHelp, OperatorAction } from '../operator-actions/action.ts';
import { inZone } from '../operator-actions/describe-runs.ts';
import { currentUser, withInstallation } from './command-context.ts';
import { EXIT } from './exit-codes.ts';
import { renderRows } from './table.ts';

/** Returns a function that registers a command for each action. */
export function actionCommands(actions: readonly OperatorAction[]): (program: Command) => void {
  return (program) => {
    for (const action of actions)
      register(action.parent ? subcommand(program, action.parent) : program, action);
  };
}

function register(parent: Command, action: OperatorAction): void {
  const command = subcommand(parent, action.command);
  const options = Object.entries<ActionOption>(action.options ?? {}).map(
    ([field, one]) => [field, optionOf(one)] as const,
  );
  for (const [, option] of options) command.addOption(option);
  if (action.epilog !== undefined) command.addHelpText('after', `\n${action.epilog}`);
  command.action(
    withInstallation(async ({ installation: { config }, engine: { control }, terminal, view }) => {
      const context = { control, config, by: currentUser(), now: view.now, zone: view.zone };
      const given = Object.fromEntries([
        ...command.registeredArguments.map((argument, i) => [argument.name(), command.args[i]]),
        ...options.map(([field, option]) => [field, command.getOptionValue(option.attributeName())]),
      ]);
      const result = await action.run(
        (await action.resolve?.(command.args, given, context)) ?? given,
        context,
      );
      for (const part of action.print(result, context)) {
        if (typeof part === 'string') terminal.print(toSingleLine(part));
        else terminal.print(...renderRows(inZone(part, view.zone), view.width));
      }
      terminal.json(result);
      const warning = await action.warn?.(result, context);
      if (warning !== undefined) terminal.warn(toSingleLine(warning));
      return EXIT.done;
    }),
  );
}

/** Created on first use. */
function subcommand(parent: Command, [usage, summary, description]: CommandHelp): Command {
  const known = parent.commands.find((one) => one.name() === usage);
  return known ?? parent.command(usage).summary(summary).description(description);
}

function optionOf({ flag, help, default: fallback, parse }: ActionOption): Option {
  return new Option(flag, help)
    .default(fallback)
    .makeOptionMandatory(fallback === undefined)
    .argParser((text) => {
      try {
        return parse?.(text) ?? text;
      } catch (error) {
        throw new InvalidArgumentError(messageOf(error));
      }
    });
}
