/** Step type `copy`: copies a text file to a host, and replaces an existing file atomically. */
import { z } from 'zod';
import { Argument } from '../schemas.ts';
import { CommandStepKeys, checkCommandStep, commandAction, On } from './command-step.ts';
import { stepType } from './step-type.ts';

/** `$1` the destination, `$2` its mode or nothing, `$3` the content. An existing file keeps its owner and mode. */
const INSTALL = `
set -e
to=$(readlink -f -- "$1") || { echo "the folder of $1 does not exist" >&2; exit 1; }
[ ! -d "$to" ] || { echo "$1 is a folder; give the name of the file" >&2; exit 1; }
new=$(mktemp "\${to%/*}/.nightshift.XXXXXX")
trap 'rm -f "$new"' EXIT
mode=644
if [ -e "$to" ]; then mode=$(stat -c %a "$to"); chown "$(stat -c %u:%g "$to")" "$new"; fi
cat "$3" >"$new"
chmod "\${2:-$mode}" "$new"
mv -f "$new" "$to"`;

const Step = z
  .strictObject({
    copy: z
      .strictObject({
        /** Where `text` came from; see `inlineFiles`. */
        from: z
          .string()
          .optional()
          .describe(
            'The path of the file to copy, relative to the job file. The file is stored with the run, so it must not contain secrets',
          ),
        text: Argument.describe(
          'The text to write to the file, as an alternative to copying a file with `from`',
        ),
        to: Argument.min(1).describe('The destination path of the file on the target machine'),
        mode: z
          .string()
          .regex(/^[0-7]{3,4}$/, { error: 'must be an octal file mode, such as "0640"' })
          .optional()
          .describe(
            'The file mode, such as "0640". By default an existing file keeps its mode, and a new file gets 0644',
          ),
      })
      .describe('Copies a text file to the target machine'),
    on: On,
    ...CommandStepKeys,
    effect: CommandStepKeys.effect
      .default('idempotent')
      .describe('Whether the step is safe to repeat: read, idempotent, verify or once'),
  })
  .superRefine(checkCommandStep);

export const copy = stepType({
  schema: Step,
  read(step) {
    const { from = 'inline text', text, to, mode = '' } = step.copy;
    return commandAction(step, {
      prefix: `copy ${from} to ${to}`,
      hidesWords: true,
      words: ['copy', to, mode],
      upload: async () => ({
        files: { content: text },
        before: ['sh', '-c', INSTALL],
        after: [{ file: 'content' }],
      }),
    });
  },
});
