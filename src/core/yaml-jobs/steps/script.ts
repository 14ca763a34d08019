/** Step type `script`: uploads a script, runs it and removes it. Values reach it as arguments or variables, never as code. */
import { z } from 'zod';
import { formatCommand } from '../run-command.ts';
import { Argument, Command } from '../schemas.ts';
import { CommandStepKeys, checkCommandStep, commandAction, On } from './command-step.ts';
import { stepType } from './step-type.ts';

const Script = z.strictObject(
  {
    text: Argument.min(1)
      .refine((text) => !/\{\{\s*(options|secrets|steps|target|run)\./.test(text), {
        error: 'contains a template, but scripts are uploaded unchanged; pass the value in `args` or `env`',
      })
      .describe('The text of the script. It must not contain {{ … }} placeholders'),
    /** Where `text` came from; see `inlineFiles`. */
    file: z.string().optional().describe('The path of the script, relative to the job file'),
    interpreter: Command.optional().describe(
      "The command that runs the script. The default is the script's #! line, or else sh",
    ),
    local: z.boolean().default(false).describe("If true, the script runs on the daemon's machine"),
  },
  {
    error: ({ code }) =>
      code === 'invalid_type' ? 'must be the text of a script, or { file: PATH }' : undefined,
  },
);

const Step = z
  .strictObject({
    script: z
      .preprocess((given) => (typeof given === 'string' ? { text: given } : given), Script)
      .describe('A script to upload and run: its text, or { file: PATH }'),
    args: z.array(Argument).default([]).describe('The arguments of the script'),
    on: On,
    ...CommandStepKeys,
  })
  .superRefine((step, ctx) => {
    checkCommandStep(step, ctx);
    if (step.script.local && step.on !== undefined)
      ctx.addIssue({ code: 'custom', path: ['on'], message: 'cannot be combined with `local: true`' });
  });

export const script = stepType({
  schema: Step,
  read(step) {
    const { text, file, local, interpreter = interpreterOf(text) } = step.script;
    const name = file ?? "with the step's script";
    const action = commandAction(step, {
      prefix: `${formatCommand(interpreter)} ${name}`,
      words: step.args,
      isLocal: local,
      upload: async () => ({ files: { script: text }, before: [...interpreter, { file: 'script' }] }),
    });
    return { ...action, script: { text, file } };
  },
});

/** Reads `#!` as Linux does, because the kernel would refuse to execute the file where /tmp is mounted with noexec. */
function interpreterOf(text: string): string[] {
  const [, program = 'sh', argument = ''] = /^#![ \t]*(\S+)(.*)/.exec(text) ?? [];
  return [program, argument.trim()].filter((word) => word !== '');
}
