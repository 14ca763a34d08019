/** Step types `ssh` and `local`: a command on a host, or on the daemon's machine. */
import { z } from 'zod';
import { Command } from '../schemas.ts';
import { CommandStepKeys, checkCommandStep, commandAction, On } from './command-step.ts';
import { stepType } from './step-type.ts';

export const ssh = stepType({
  schema: z
    .strictObject({
      ssh: Command.describe(
        'A command to run on the target, as a list of arguments. No shell interprets them',
      ),
      on: On,
      ...CommandStepKeys,
    })
    .superRefine(checkCommandStep),
  read: (step) => commandAction(step, { words: step.ssh }),
});

export const local = stepType({
  schema: z
    .strictObject({
      local: Command.describe(
        "A command to run on the daemon's machine, as a list of arguments. The job must be listed in localCommands.jobs",
      ),
      ...CommandStepKeys,
    })
    .superRefine(checkCommandStep),
  read: (step) => commandAction(step, { words: step.local, isLocal: true }),
});
