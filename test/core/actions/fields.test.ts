/** Flags and form fields follow from the schema of an operator action. */
import { Command } from 'commander';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { integerUpTo, OptionalWhy, QueryFlag } from '../../../src/core/actions/action.ts';
import { describeAction, flagValues } from '../../../src/core/cli/flags.ts';
import { actionFields } from '../../../src/core/console/forms/action-fields.ts';

const body = z.strictObject({
  key: z.string(),
  answer: z.enum(['yes', 'no']).describe('Your answer'),
  limit: integerUpTo(100, 50).describe('Number of rows'),
  stopServers: QueryFlag.describe('Stop them'),
  exec: z.array(z.string()).optional().describe('Commands'),
  why: OptionalWhy,
});
const action = { description: 'Tries.', body, flags: { key: false, exec: { placeholder: 'command' } } };

it('creates a command-line flag for each field of an action, unless the action excludes it', () => {
  const { options } = describeAction(new Command(), action);

  expect(options.map((one) => [one.flags, one.description, one.mandatory, one.argChoices])).toEqual([
    ['--answer <answer>', 'your answer', true, ['yes', 'no']],
    ['--limit <n>', 'number of rows', false, undefined],
    ['--stop-servers', 'stop them', false, undefined],
    ['--exec <command>', 'commands; repeatable', false, undefined],
    ['--reason <text>', 'the reason, which is recorded in the audit log', false, undefined],
  ]);
});

it('returns the values and defaults of command-line flags under the matching field names of the action', () => {
  const typed = '--answer no --stop-servers --exec a --exec b --reason late'.split(' ');
  const command = describeAction(new Command(), action).parse(typed, { from: 'user' });

  expect(flagValues(command, action)).toEqual({
    answer: 'no',
    limit: 50,
    stopServers: true,
    exec: ['a', 'b'],
    why: 'late',
  });
});

it('creates a form field for each field of an action, and applies the form’s overrides', () => {
  expect(actionFields({ body }, { key: false, exec: false, limit: { initial: '5' } })).toMatchObject([
    {
      name: 'answer',
      label: 'Answer',
      help: 'Your answer.',
      required: true,
      select: [
        ['', ''],
        ['yes', 'yes'],
        ['no', 'no'],
      ],
    },
    { name: 'limit', required: false, initial: '5' },
    { name: 'stopServers', label: 'Stop servers' },
    { name: 'why', label: 'Reason', help: 'Optional. The reason, which is recorded in the audit log.' },
  ]);
});
