/** Operator actions on the whole installation: freeze, halt and thaw. They need nothing but Redis. */
import { z } from 'zod';
import { type Mode, ModeSchema } from '../engine/runs/records.ts';
import { defineRedisAction, OptionalWhy, type RedisAction } from './action.ts';
import { formatMode } from './describe-runs.ts';
import { describeEndangered } from './endangered.ts';
import { formatReception } from './format-reception.ts';

export const FREEZE = modeAction(
  'freeze',
  'Pause all disruptive actions; cleanup continues',
  'Pauses all disruptive actions, such as migrations and reboots. Cleanup continues.',
);
export const HALT = modeAction(
  'halt',
  'Pause all disruptive actions and abort migrations in progress',
  'Pauses all disruptive actions and aborts migrations in progress. Cleanup continues.',
);
export const THAW = modeAction(
  '',
  'End a freeze or halt, so that paused runs continue',
  'Ends a freeze or halt: paused actions continue.',
);

function modeAction(
  mode: Mode['mode'],
  summary: string,
  description: string,
): RedisAction<unknown, { why: string }, typeof ModeSchema> {
  const name = mode || 'thaw';
  return defineRedisAction({
    id: name,
    redis: 'changes',
    history: 'It concerns the whole installation.',
    route: ['POST', `/${name}`, summary],
    body: z
      .strictObject({
        why:
          mode === ''
            ? OptionalWhy
            : OptionalWhy.describe('The reason for pausing work, which is shown with every paused run'),
      })
      .prefault({}),
    result: ModeSchema,
    async run({ why }, { control, by }) {
      await control.setMode(mode, { by, why });
      const { since, ...current } = await control.mode();
      return since === undefined ? current : { ...current, since };
    },
    description: `${description} Applies to all runs of this installation.`,
    print: (current, { zone }) => [formatMode(current, zone)],
    warn: async (_, context) =>
      mode === '' || context.engine.isUnmigrated
        ? undefined
        : describeEndangered({ kind: 'freeze' }, context),
    async confirm(current, { engine }) {
      const daemons = await engine.control.reception();
      return { lines: formatReception(daemons, engine), json: { ...current, daemons } };
    },
  });
}
