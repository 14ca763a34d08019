/** Text-processing programs of the simulated hypervisors. */
import { memoize } from '../../../common/memoize.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { basic } from './patterns.ts';
import { rejectArguments, type ShellProgram, type ShellSession, writeOut } from './program.ts';

export const TEXT_PROGRAMS: Readonly<Record<string, ShellProgram>> = {
  awk,
  cat,
  echo: ({ args, streams }) =>
    writeOut(streams, args[0] === '-n' ? args.slice(1).join(' ') : `${args.join(' ')}\n`),
  grep,
  head: (session) => takeLines(session, 'head'),
  printf,
  sed,
  sort,
  tail: (session) => takeLines(session, 'tail'),
  tr,
  wc: ({ args, streams }) =>
    args.join(' ') === '-l'
      ? writeOut(streams, `${lines(streams.in).length}\n`)
      : rejectArguments(streams, 'wc', args),
};

function lines(text: string, end = '\n'): string[] {
  return text === '' ? [] : (text.endsWith(end) ? text.slice(0, -1) : text).split(end);
}

export function unlines(rows: readonly string[]): string {
  return rows.map((row) => `${row}\n`).join('');
}

/** Reads standard input, with `-n 3`, `-n3` or `-3`. */
function takeLines({ args, streams }: ShellSession, program: 'head' | 'tail'): number {
  const match = /^(?:-(?:n ?)?(\d+))?$/.exec(args.join(' '));
  if (match === null) return rejectArguments(streams, program, args);
  const [rows, count] = [lines(streams.in), Number(match[1] ?? 10)];
  return writeOut(streams, unlines(program === 'head' ? rows.slice(0, count) : rows.slice(-count)));
}

/** Knows only how to print a field of the last line. */
function awk({ args, streams }: ShellSession): number {
  const [, field] = /^END \{ print \$([1-9]) \}$/.exec(args.join(' ')) ?? [];
  if (field === undefined) return rejectArguments(streams, 'awk', args);
  const fields = lines(streams.in).at(-1)?.trim().split(/\s+/);
  return writeOut(streams, `${fields?.[Number(field) - 1] ?? ''}\n`);
}

function cat({ args, machine, streams }: ShellSession): number {
  if (args.length === 0) return writeOut(streams, streams.in);
  const files = machine.files();
  let status = 0;
  for (const file of args) {
    const content = files.get(file);
    if (content !== undefined) writeOut(streams, content);
    else {
      streams.lacks?.(`the file ${file}`);
      streams.err(`cat: ${file}: No such file or directory\n`);
      status = 1;
    }
  }
  return status;
}

function printf({ args: [format = '', ...values], streams }: ShellSession): number {
  const escapes: Record<string, string> = { '\\n': '\n', '\\t': '\t', '\\\\': '\\' };
  const plain = format.replaceAll(/\\[nt\\]/g, (escape) => escapes[escape] ?? escape);
  const left = [...values];
  let text = '';
  // The format is repeated until all values are used.
  do text += plain.replaceAll(/%[sd%]/g, (spec) => (spec === '%%' ? '%' : (left.shift() ?? '')));
  while (left.length > 0 && /%[sd]/.test(plain));
  return writeOut(streams, text);
}

/** `grep -sH PATTERN FILE…`, with `-z` and `-m1`. It ignores missing files, and prefixes each line with its file. */
function grepFiles(
  { machine, streams }: ShellSession,
  { flags, pattern, paths }: { flags: string; pattern: string; paths: readonly string[] },
): number {
  const files = machine.files();
  const end = flags.includes('z') ? '\0' : '\n';
  const regExp = new RegExp(basic(pattern));
  const found = paths.flatMap((path) =>
    lines(files.get(path) ?? '', end)
      .filter((line) => regExp.test(line))
      .slice(0, flags.includes('m1') ? 1 : undefined)
      .map((line) => `${path}:${line}${end}`),
  );
  writeOut(streams, found.join(''));
  return Number(found.length === 0);
}

/** `grep -r -e TEXT… /var/log/libvirt/qemu`. */
export function grepQemuLogs({ args, machine, user, streams }: ShellSession): number {
  if (args.at(-1) !== '/var/log/libvirt/qemu' || user.id !== 0) return rejectArguments(streams, 'grep', args);
  const texts = args.filter((_, index) => args[index - 1] === '-e');
  const found = Object.entries(machine.qemuLogs()).flatMap(([path, log]) =>
    log.filter((line) => texts.some((text) => line.includes(text))).map((line) => `${path}:${line}`),
  );
  writeOut(streams, unlines(found));
  return Number(found.length === 0);
}

/** `grep -rsE --include=NAME… PATTERN FOLDER…`, in folders that only root may read. */
function grepBootFolders({ args, machine, user, streams }: ShellSession): number {
  const [pattern = '', ...folders] = args.filter((arg) => !arg.startsWith('-'));
  if (user.id !== 0) return 2;
  const found = [...machine.files()]
    .filter(([path]) => folders.some((folder) => path.startsWith(`${folder}/`)))
    .filter(([path]) => args.includes(`--include=${path.split('/').at(-1)}`))
    .flatMap(([path, text]) =>
      lines(text).flatMap((line) => (new RegExp(pattern).test(line) ? `${path}:${line}` : [])),
    );
  writeOut(streams, unlines(found));
  return Number(found.length === 0);
}

/** Filters standard input, unless `-r` or both `-s` and `-H` are given. */
function grep(session: ShellSession): number {
  const { args, streams } = session;
  if (args[0] === '-r') return grepQemuLogs(session);
  if (args[0] === '-rsE') return grepBootFolders(session);
  const isFlag = (arg: string): boolean => /^-(?:[vcEqFisHaz]+|m1)$/.test(arg);
  const flags = args.filter(isFlag).join('');
  const [pattern = '', ...paths] = args.filter((arg) => !isFlag(arg));
  if (flags.includes('s') && flags.includes('H')) return grepFiles(session, { flags, pattern, paths });
  if (paths.length > 0 || /[sHzm]/.test(flags) || pattern.startsWith('-'))
    return rejectArguments(streams, 'grep', args);
  const expression = flags.includes('E') ? pattern : basic(pattern);
  const source = flags.includes('F') ? RegExp.escape(pattern) : expression;
  const regExp = new RegExp(source, flags.includes('i') ? 'i' : '');
  const found = lines(streams.in).filter((line) => regExp.test(line) !== flags.includes('v'));
  if (flags.includes('c')) writeOut(streams, `${found.length}\n`);
  else if (!flags.includes('q')) writeOut(streams, unlines(found));
  return Number(found.length === 0);
}

/** Every host gets the same few expressions. */
const parseSubstitution = memoize((expression: string) => {
  const [, pattern, substitute, flags = ''] =
    /^s\/((?:\\.|[^/\\])*)\/((?:\\.|[^/\\])*)\/([gp]*)$/.exec(expression) ?? [];
  if (pattern === undefined || substitute === undefined) return undefined;
  const regExp = new RegExp(basic(pattern.replaceAll('\\/', '/')), flags.includes('g') ? 'g' : '');
  // Converts sed's replacement to that of JavaScript: `$` is escaped, and `\1` becomes `$1`.
  const replacement = substitute
    .replaceAll('$', '$$$$')
    .replaceAll('\\/', '/')
    .replaceAll(/\\(\d)/g, '$$$1');
  return { regExp, replacement, flags };
});

/** `sed -n 's/…/…/p'` and `sed 's/…/…/'`. */
function sed({ args, streams }: ShellSession): number {
  const quiet = args[0] === '-n';
  const substitution = parseSubstitution(args.at(-1) ?? '');
  if (substitution === undefined || args.length !== (quiet ? 2 : 1))
    return rejectArguments(streams, 'sed', args);
  const { regExp, replacement, flags } = substitution;
  for (const line of lines(streams.in)) {
    const changed = line.replace(regExp, replacement);
    if (!quiet) writeOut(streams, `${changed}\n`);
    if (flags.includes('p') && line.search(regExp) >= 0) writeOut(streams, `${changed}\n`);
  }
  return 0;
}

const NUMERIC = new Intl.Collator('en', { numeric: true });

function sort({ args, machine, streams }: ShellSession): number {
  const flags = args.filter((arg) => arg.startsWith('-')).join('');
  if (/[^-Vunr]/.test(flags)) return rejectArguments(streams, 'sort', args);
  const files = args.filter((arg) => !arg.startsWith('-'));
  const missing = files.find((file) => !machine.files().has(file));
  if (missing !== undefined) {
    streams.lacks?.(`the file ${missing}`);
    streams.err(`sort: cannot read: ${missing}: No such file or directory\n`);
    return 2;
  }
  const text = files.length === 0 ? streams.in : files.map((file) => machine.files().get(file)).join('');
  const numeric = /[Vn]/.test(flags);
  const rows = lines(text).toSorted((a, b) => (numeric ? NUMERIC.compare(a, b) : compareText(a, b)));
  const once = flags.includes('u') ? [...new Set(rows)] : rows;
  return writeOut(streams, unlines(flags.includes('r') ? once.toReversed() : once));
}

/** `tr FROM TO` and `tr -d SET`, character by character. */
function tr({ args, streams }: ShellSession): number {
  const plain = (set = '') =>
    set.replaceAll('\\n', '\n').replaceAll('\\t', '\t').replaceAll('\\0', '\0').split('');
  if (args.length !== 2) return rejectArguments(streams, 'tr', args);
  const [from, to] = args[0] === '-d' ? [plain(args[1]), []] : [plain(args[0]), plain(args[1])];
  const substitute = (letter: string) => {
    const place = from.indexOf(letter);
    return place === -1 ? letter : (to[Math.min(place, to.length - 1)] ?? '');
  };
  return writeOut(streams, streams.in.split('').map(substitute).join(''));
}
