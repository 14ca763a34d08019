/**
 * The command line that sshd passes to the login shell, which may be a POSIX shell, fish or tcsh. In single quotes, these
 * shells disagree about backslashes, exclamation marks and line breaks. The command is therefore encoded, so that only
 * `sh` ever reads its text.
 *
 * It is not sent on standard input, because ssh2 cannot send signals once it has closed that.
 */
import { shellQuote } from '../../../common/text/shell-quote.ts';

/** Includes the private and unassigned characters, which fish uses internally. */
const TO_ENCODE = /['%\\!\p{Cc}\p{Co}\p{Cn}]/gu;

/**
 * Runs the command between the markers that `MarkedOutput` looks for, and reports the exit code in them. Its own exit
 * code is 0. The command arrives in the environment, because a check such as `pgrep -f` would find it in the arguments.
 */
const WRAPPER = [
  'set -- "$1" "$NIGHTSHIFT_COMMAND"',
  'unset NIGHTSHIFT_COMMAND',
  // Under sshd, a `bash -c` that takes itself for the first shell would read .bashrc, and print its text again.
  'export SHLVL=2',
  // The shell stays until the command has ended, and keeps remarks such as "Killed" to itself.
  'trap : TERM',
  'exec 3>&2 2>/dev/null',
  'printf "<%s stderr>" "$1" >&3',
  'printf "<%s stdout>" "$1"',
  '(exec 2>&3 3>&-; eval "$(printf "$2")")',
  'printf "</%s %s>" "$1" "$?"',
  'printf "</%s >" "$1" >&3',
  'exit 0',
].join('; ');

/** `mark` is a random word, which no output contains by chance. */
export function loginCommand(argv: readonly string[], hasInput: boolean, mark: string): string {
  const command = `exec ${argv.map(shellQuote).join(' ')}${hasInput ? '' : ' </dev/null'}`;
  const encoded = command.replaceAll(TO_ENCODE, toOctal);
  return `exec /usr/bin/env NIGHTSHIFT_COMMAND='${encoded}' /bin/sh -c '${WRAPPER}' sh ${mark}`;
}

/** What `sh` runs when a login shell is given this line. The upgrade tests also send the form without a mark. */
export function decodeLoginCommand(line: string): { readonly command: string; readonly mark?: string } {
  const [, encoded, mark] =
    /^exec \S+ NIGHTSHIFT_COMMAND='([^']*)' .* (\w+)$/.exec(line) ??
    /^exec \/bin\/sh -c '[^']*' sh '([^']*)'$/.exec(line) ??
    [];
  return { command: encoded?.replaceAll(/(?:\\\d{3})+/g, fromOctal) ?? line, mark };
}

/** Encodes every byte as an octal escape, which printf decodes. */
function toOctal(text: string): string {
  return [...Buffer.from(text)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}

function fromOctal(codes: string): string {
  const bytes = codes.slice(1).split('\\');
  return Buffer.from(bytes.map((code) => Number.parseInt(code, 8))).toString();
}
