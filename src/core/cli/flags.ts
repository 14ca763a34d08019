/** The flags of an operator action's command, derived from the schema of its input. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { messageOf } from '../../common/errors.ts';
import { NO_REASON } from '../../common/text/no-reason.ts';
import type { FlagSettings, OperatorAction } from '../actions/action.ts';
import { type ActionField, fieldsOf } from '../actions/fields.ts';

type ActionInput = Pick<OperatorAction, 'body' | 'query' | 'flags'>;

/** The name of the value in the help, for fields that many actions have. */
const PLACEHOLDERS: Readonly<Record<string, string>> = {
  why: 'text',
  reason: 'text',
  search: 'text',
  until: 'time',
  at: 'time',
};

/** Adds the description and the flags of an action to its command. */
export function describeAction(
  command: Command,
  action: ActionInput & Pick<OperatorAction, 'description' | 'epilog'>,
): Command {
  command.description(action.description);
  for (const flag of flagsOf(action).values()) command.addOption(flag);
  return action.epilog === undefined ? command : command.addHelpText('after', `\n${action.epilog}`);
}

/** The values of the flags that were given or have a default, by field. */
export function flagValues(command: Command, action: ActionInput): object {
  const defaults = new Map(fieldsOf(action.body ?? action.query).map((one) => [one.name, one.default]));
  const values = [...flagsOf(action)].map(([field, flag]) => [
    field,
    command.getOptionValue(flag.attributeName()) ?? defaults.get(field),
  ]);
  return Object.fromEntries(values.filter(([, value]) => value !== undefined));
}

function flagsOf({ body, query, flags = {} }: ActionInput): Map<string, Option> {
  const exceptions: Readonly<Record<string, FlagSettings | false | undefined>> = flags;
  return new Map(
    fieldsOf(body ?? query).flatMap((field) => {
      const settings = exceptions[field.name] ?? {};
      return settings === false ? [] : [[field.name, flagOf(field, settings)] as const];
    }),
  );
}

function flagOf(field: ActionField, settings: FlagSettings): Option {
  const { name = field.name, placeholder, parse, isCheckedByResolve } = settings;
  const { type, description = '', choices } = field;
  const flag = `--${name === 'why' ? 'reason' : name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`;
  const help = description.replace(/^[A-Z](?![A-Z])/, (first) => first.toLowerCase());
  if (type === 'boolean') return new Option(flag, help);
  const value = placeholder ?? PLACEHOLDERS[name] ?? (type === 'integer' ? 'n' : name);
  const option = new Option(`${flag} <${value}>`, type === 'list' ? `${help}; repeatable` : help)
    .default(field.default === NO_REASON ? undefined : field.default)
    .makeOptionMandatory(field.required && !isCheckedByResolve);
  if (choices !== undefined) return withChoices(option, choices);
  if (type === 'list')
    return option.argParser<string[] | undefined>((text, earlier = []) => [...earlier, text]);
  return parse === undefined ? option : option.argParser(optionParser(parse));
}

/** Also accepts a choice as people read it: "Needs reboot" for `needs-reboot`. */
export function withChoices(option: Option, choices: readonly string[]): Option {
  return option.choices(choices).argParser((text) => {
    const choice = choices.find((one) => one === text || one === text.toLowerCase().replaceAll(' ', '-'));
    if (choice === undefined) throw new InvalidArgumentError(`Allowed choices are ${choices.join(', ')}.`);
    return choice;
  });
}

/** Lets commander report the errors of `parse` together with the flag. */
export function optionParser<T>(parse: (text: string) => T): typeof parse {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      throw new InvalidArgumentError(messageOf(error));
    }
  };
}
