/**
 * The shell program that gives a command its arguments, script, environment and standard input. The program reaches the host on
 * standard input, so none of this appears in a process list or in sudo's log.
 */
import { quoteArguments, shellQuote } from '../../common/text/shell-quote.ts';
import { confidentialPartsOf } from '../config/secret-parts.ts';

/** Runs the program, which always exits by itself. If it was cut short, none of it runs. */
const LOADER = 'eval "$(cat)"; exit 125';

/** An argument: literal text, or the path of an uploaded file after an optional prefix. */
export type UploadArgument = string | { readonly file: string; readonly prefix?: string };

export interface Upload {
  /** Contents by name. They exist in the private folder `$NIGHTSHIFT_FILES` while the command runs. */
  readonly files?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  /** Arguments around those of the step. */
  readonly before?: readonly UploadArgument[];
  readonly after?: readonly UploadArgument[];
}

interface CommandInput extends Upload {
  /** The command of the step, or the arguments of its script. */
  readonly words: readonly string[];
  readonly stdin?: string | undefined;
  readonly cwd?: string | undefined;
  readonly secrets: readonly string[];
}

/** Calls `upload` in a new private folder. That is in memory if the disk is full, so that a cleanup script can still run. */
const PRIVATE_FOLDER = `
export NIGHTSHIFT_FILES=
trap 'rm -rf "$NIGHTSHIFT_FILES"' EXIT
trap 'exit 143' HUP INT TERM
for place in "\${TMPDIR:-/tmp}" /dev/shm ''; do
  [ "$place" ] || { echo "nightshift: the disk is full or read-only: \${TMPDIR:-/tmp} and /dev/shm cannot be written" >&2; exit 125; }
  { NIGHTSHIFT_FILES=$(mktemp -d "$place/tmp.XXXXXXXXXX") && upload && break; rm -rf "$NIGHTSHIFT_FILES"; } 2>/dev/null
done`;

/** An awk program that reads a secret and a line. It searches a window at a time, so that it never copies the whole rest. */
const MASK_LONG_LINE = `BEGIN {
  getline secret; getline line; size = length(secret); end = length(line); step = size + 256
  for (at = 1; at <= end; at += found ? found - 1 + size : step) {
    window = substr(line, at, step + size); found = index(window, secret)
    printf "%s", (found ? substr(window, 1, found - 1) "[secret]" : substr(window, 1, step))
  }
}`;

/**
 * Masks secrets before the output is written to the host's disk, from where a daemon that knows only their newer values
 * may read it. Only built-in commands get them as arguments, which are in no process list. A shell takes quadratic time
 * to cut a text, so awk masks the long lines; if that fails, the whole line is masked.
 */
const RUN_MASKED = `
replace() {
  while IFS= read -r line || [ -n "$line" ]; do
    for secret; do
      head=
      while :; do
        case $line in *"$secret"*) ;; *) break ;; esac
        if [ \${#line} -gt 1000 ]; then
          line=$({ printf '%s\\n' "$secret" "$line" | LC_ALL=C awk '${MASK_LONG_LINE}'; } 2>/dev/null) || line='[secret]'
          break
        fi
        head=$head\${line%%"$secret"*}'[secret]' line=\${line#*"$secret"}
      done
      line=$head$line
    done
    printf '%s\\n' "$line"
  done
}
exec 3>&1
status=$({ { { run "$@" 3>&- 4>&-; echo $? >&4; } | mask >&3; } 2>&1 | mask >&2; } 4>&1)
exit "\${status:-125}"`;

/** The command that runs the program of `inputProgram`, which ignores the arguments in `shown`. */
export function withLoader(shown: readonly string[]): string[] {
  return ['sh', '-c', LOADER, 'nightshift', ...shown];
}

/**
 * Our shells ignore SIGTERM while the command runs, so that it keeps its files and its output when it is asked to stop.
 * They keep remarks such as "Terminated" to themselves.
 */
export function inputProgram({
  words,
  files = {},
  env = {},
  before = [],
  after = [],
  stdin = '',
  cwd,
  secrets,
}: CommandInput): string {
  const writes = Object.entries(files).map(
    ([file, text]) => `printf %s ${shellQuote(text)} >${quote({ file })}`,
  );
  // Other values in a file of settings, such as an address, are masked by the daemon, after `expect` has checked them.
  const parts = secrets.flatMap(confidentialPartsOf);
  const masked = [...new Set(parts.flatMap(spellingsOf))].toSorted((a, b) => b.length - a.length);
  const command = [...before.map(quote), '"$@"', ...after.map(quote)].join(' ');
  return [
    `{ set -- ${quoteArguments(words)}`,
    ...(writes.length === 0 ? [] : [`upload() (umask 077; ${writes.join(' && ')})`, PRIVATE_FOLDER]),
    'run() (',
    ...(cwd === undefined ? [] : [`cd -- ${shellQuote(cwd || '/no folder was given')} || exit 125`]),
    ...Object.entries(env).map(([name, value]) => `export ${name}=${shellQuote(value)}`),
    'exec 5>&2 2>/dev/null',
    `printf %s ${shellQuote(stdin)} 5>&- | { trap - TERM; exec ${command} 2>&5 5>&-; }`,
    ')',
    "trap '' TERM",
    masked.length === 0
      ? 'run "$@"; exit'
      : `mask() { replace ${masked.map(shellQuote).join(' ')}; }${RUN_MASKED}`,
    '}',
  ].join('\n');
}

/** Ansible prints values as JSON, and `set -x` quotes them for a shell. */
function spellingsOf(part: string): string[] {
  return [part, JSON.stringify(part).slice(1, -1), shellQuote(part).slice(1, -1)];
}

function quote(argument: UploadArgument): string {
  if (typeof argument === 'string') return shellQuote(argument);
  return `${shellQuote(argument.prefix ?? '')}"$NIGHTSHIFT_FILES"/${shellQuote(argument.file)}`;
}
