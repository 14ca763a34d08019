/**
 * The command line that sshd passes to the login shell, which may be a POSIX shell, fish or tcsh. In single quotes, these
 * shells disagree about backslashes, exclamation marks and line breaks. The command is therefore encoded, so that only
 * `sh` ever reads its text.
 *
 * It is not sent on standard input, because ssh2 cannot send signals once it has closed that.
 */
import { memoize } from '../../../common/memoize.ts';
import { shellQuote } from '../../../common/text/shell-quote.ts';

/** Includes the private and unassigned characters, which fish uses internally. */
const TO_ENCODE = /['%\\!\p{Cc}\p{Co}\p{Cn}]/gu;

/** What decides whether a login succeeds, and which groups, limits and variables it gets. `/etc` changes with most packages. */
const LOGIN_FILES = [
  '/etc /etc/passwd /etc/group /etc/shadow /etc/environment /etc/default/locale',
  '/etc/pam.d/* /etc/security/* /etc/security/limits.d/*',
  '/etc/ssh/* /etc/ssh/sshd_config.d/* ~/.ssh/* /run/sshd.pid /run/nologin',
].join(' ');

/** Sets `$3` to a checksum of the user's groups, which may come from a directory, and of the dates of those files. */
const READ_CHECKSUM = `set -- "$1" "$2" "$({ id -G "$LOGNAME"; stat -Lc "%i %z" ${LOGIN_FILES}; } | cksum)"`;

/**
 * For a login that may serve several commands. The host reports a checksum of what a new login depends on. If it differs
 * from `expected`, which is that of the login's first command, the host runs nothing, and its exit code reads `outdated`.
 */
export interface LoginCheck {
  readonly expected: string | undefined;
}

/**
 * Runs the command between the markers that `MarkedOutput` looks for, and reports the exit code in them. Its own exit
 * code is 0. The command and the `LoginCheck` arrive in the environment, because a check such as `pgrep -f` would find
 * them in the arguments.
 */
const WRAPPER = [
  'set -- "$1" "$NIGHTSHIFT_COMMAND" "$NIGHTSHIFT_CHECK"',
  'unset NIGHTSHIFT_COMMAND NIGHTSHIFT_CHECK',
  // Under sshd, a `bash -c` that takes itself for the first shell would read .bashrc, and print its text again.
  'export SHLVL=2',
  // The shell stays until the command has ended, and keeps remarks such as "Killed" to itself.
  'trap : TERM',
  'exec 3>&2 2>/dev/null',
  'eval "$3"',
  'printf "<%s stderr>" "$1" >&3',
  'printf "<%s stdout>" "$1"',
  '(exec 2>&3 3>&-; eval "$(printf "$2")")',
  'printf "</%s %s><%s>" "$1" "$?" "$3"',
  'printf "</%s >" "$1" >&3',
  'exit 0',
].join('; ');

/** `mark` is a random word, which no output contains by chance. */
export function loginCommand(
  argv: readonly string[],
  hasInput: boolean,
  mark: string,
  check?: LoginCheck,
): string {
  const command = `exec ${argv.map(shellQuote).join(' ')}${hasInput ? '' : ' </dev/null'}`;
  const encoded = command.replaceAll(TO_ENCODE, toOctal);
  const variables = `NIGHTSHIFT_COMMAND='${encoded}' NIGHTSHIFT_CHECK='${check ? formatCheck(check) : ''}'`;
  return `exec /usr/bin/env ${variables} /bin/sh -c '${WRAPPER}' sh ${mark}`;
}

function formatCheck({ expected }: LoginCheck): string {
  if (expected === undefined) return READ_CHECKSUM;
  return `${READ_CHECKSUM}; [ "$3" = "${expected}" ] || { printf "<%s stdout></%s outdated>" "$1" "$1"; exit 0; }`;
}

/** What `sh` runs when a login shell is given this line. The upgrade tests also send the form without a mark. */
export function decodeLoginCommand(line: string): { readonly command: string; readonly mark?: string } {
  const [, encoded, mark] =
    /^exec \S+ NIGHTSHIFT_COMMAND='([^']*)' .* (\w+)$/.exec(line) ??
    /^exec \/bin\/sh -c '[^']*' sh '([^']*)'$/.exec(line) ??
    [];
  return { command: encoded?.replaceAll(/(?:\\\d{3})+/g, fromOctal) ?? line, mark };
}

/** Encodes every byte as an octal escape, which printf decodes. A probe has the same few characters thousands of times. */
const toOctal = memoize((character: string): string =>
  [...Buffer.from(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join(''),
);

function fromOctal(codes: string): string {
  const bytes = codes.slice(1).split('\\');
  return Buffer.from(bytes.map((code) => Number.parseInt(code, 8))).toString();
}
