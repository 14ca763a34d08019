/**
 * Shell of a simulated machine: interprets scripts and affects nothing but that machine.
 *
 * The real /bin/sh with a PATH of mocks is not an option: a script that calls `/sbin/reboot` would reboot the computer
 * that runs the simulation, and results would depend on what is installed there.
 */
import { memoize } from '../../../common/memoize.ts';
import { readRequest } from '../../job-testing/read-request.ts';
import type { SimulatedDetached } from '../../job-testing/simulated-detached.ts';
import { PROGRAMS } from './host-programs.ts';
import { isKolla, libvirtPrograms } from './libvirt-programs.ts';
import { APT_PROGRAMS, DNF_PROGRAMS } from './package-programs.ts';
import { glob } from './patterns.ts';
import type { ShellProgram, ShellSession, ShellStreams } from './program.ts';
import {
  type Pipeline,
  parseScript,
  type Redirect,
  type ShellCommand,
  type ShellScript,
  SyntaxFault,
  type Word,
} from './shell-syntax.ts';
import { sudo } from './sudo.ts';

interface ShellScope extends ShellSession {
  readonly shell: {
    readonly variables: Map<string, string>;
    /** `$?` */
    status: number;
    /** `$0`, `$1` … */
    parameters: readonly string[];
    /** Off after `set -f`. */
    expandsWildcards: boolean;
    /** The script of `trap SCRIPT EXIT`. */
    atExit?: string;
  };
}

const WILDCARD = /[*?[]/;

/** Thrown by `exit` to leave the script. */
class Exit extends Error {
  readonly status: number;
  constructor(status: number) {
    super(`exit ${status}`);
    this.status = status;
  }
}

/** Returns the script's exit status; 2 for a syntax error or unsupported syntax. */
export async function runShell(session: ShellSession, text: string): Promise<number> {
  try {
    const script = parseCached(text);
    const shell = { variables: new Map(), status: 0, parameters: session.args, expandsWildcards: true };
    return await runSubshell({ ...session, shell }, script);
  } catch (error) {
    if (!(error instanceof SyntaxFault)) throw error;
    session.streams.lacks?.(`this shell syntax (${error.message})`);
    session.streams.err(`sh: syntax error: ${error.message}\n`);
    return 2;
  }
}

/** Every host gets the same few scripts. */
const parsed = new Map<string, ShellScript>();
const MAX_PARSED = 500;

function parseCached(text: string): ShellScript {
  const known = parsed.get(text);
  if (known !== undefined) return known;
  const script = parseScript(text);
  if (parsed.size >= MAX_PARSED) parsed.clear();
  parsed.set(text, script);
  return script;
}

/** Runs the script in a subshell, with its own variables and `exit`. */
async function runSubshell(scope: ShellScope, script: ShellScript): Promise<number> {
  const within = { ...scope, shell: copyOf(scope.shell) };
  const status = await runScript(within, script).catch(statusOfExit);
  const { atExit } = within.shell;
  if (atExit === undefined) return status;
  return runScript(within, parseCached(atExit)).then(() => status, statusOfExit);
}

function statusOfExit(error: unknown): number {
  if (error instanceof Exit) return error.status;
  throw error;
}

/** A subshell inherits no trap. */
function copyOf({
  variables,
  status,
  parameters,
  expandsWildcards,
}: ShellScope['shell']): ShellScope['shell'] {
  return { variables: new Map(variables), status, parameters, expandsWildcards };
}

async function runScript(scope: ShellScope, script: ShellScript): Promise<number> {
  const { shell, signal } = scope;
  for (const pipeline of script) {
    signal.throwIfAborted();
    if (pipeline.after === '&&' && shell.status !== 0) continue;
    if (pipeline.after === '||' && shell.status === 0) continue;
    shell.status = await runPipeline(scope, pipeline);
  }
  return shell.status;
}

async function runPipeline(scope: ShellScope, { commands, negated }: Pipeline): Promise<number> {
  const isSingleCommand = commands.length === 1;
  let input = scope.streams.in;
  let status = 0;
  for (const [index, command] of commands.entries()) {
    if (isSingleCommand) {
      status = await runCommand(scope, command);
      break;
    }
    // Each command of a longer pipeline runs in a subshell, and reads the whole output of the one before it.
    let output = '';
    const isLast = index === commands.length - 1;
    const out = isLast ? scope.streams.out : (text: string) => void (output += text);
    const subshell = { ...scope, shell: copyOf(scope.shell), streams: { ...scope.streams, in: input, out } };
    status = await runCommand(subshell, command).catch(statusOfExit);
    input = output;
  }
  return negated ? Number(status === 0) : status;
}

async function runCommand(scope: ShellScope, command: ShellCommand): Promise<number> {
  if (command.kind === 'for') {
    for (const value of await expandAll(scope, command.words)) {
      scope.shell.variables.set(command.name, value);
      scope.shell.status = await runScript(scope, command.body);
    }
    return scope.shell.status;
  }
  if (command.kind === 'simple' && command.redirects.length === 0) return runSimple(scope, command);
  const streams = await redirected(scope, command.redirects);
  if (streams === undefined) return 2;
  const within = { ...scope, streams };
  switch (command.kind) {
    case 'simple':
      return runSimple(within, command);
    case 'group':
      return runScript(within, command.script);
    case 'apart':
      return runSubshell(within, command.script);
    case 'if':
      for (const { when, run } of command.branches) {
        if ((await runScript(within, when)) === 0) return run.length === 0 ? 0 : runScript(within, run);
      }
      scope.shell.status = 0;
      return runScript(within, command.otherwise);
  }
}

async function runSimple(
  scope: ShellScope,
  { words, assigns }: Extract<ShellCommand, { kind: 'simple' }>,
): Promise<number> {
  const previousStatus = scope.shell.status;
  const [name, ...args] = await expandAll(scope, words);
  for (const { name: variable, value } of assigns) {
    scope.shell.variables.set(variable, (await expand(scope, value, { split: false })).join(''));
  }
  // The status of an assignment is that of the last command substitution in it.
  if (name === undefined)
    return assigns.some(({ value }) => value.some((part) => 'script' in part)) ? scope.shell.status : 0;
  if (name === 'exit') throw new Exit(Number(args[0] ?? previousStatus) & 255);
  if (name === 'exec') {
    if (args.length === 0) return 0;
    throw new Exit(await runProgram(scope, args));
  }
  return changeShell(scope.shell, name, args) ? 0 : runProgram(scope, [name, ...args]);
}

/** Returns false unless this is one of the known uses of `set`, `shift` and `trap`. */
function changeShell(shell: ShellScope['shell'], name: string, args: readonly string[]): boolean {
  const [[first = '', ...rest], [script = '', ...parameters]] = [args, shell.parameters];
  if (name === 'set' && first === '--') shell.parameters = [script, ...rest];
  else if (name === 'set' && /^[-+]f$/.test(args.join(' '))) shell.expandsWildcards = first === '+f';
  else if (name === 'shift' && args.length === 0 && parameters.length > 0)
    shell.parameters = [script, ...parameters.slice(1)];
  else if (name === 'trap' && rest.join(' ') === 'EXIT') shell.atExit = first;
  else return false;
  return true;
}

/** Includes `sudo`, `sh` and `command`, which run other programs. */
export async function runProgram(session: ShellSession, argv: readonly string[]): Promise<number> {
  const [name = '', ...args] = argv;
  const { streams } = session;
  const program = findProgram(session, name);
  switch (name) {
    case 'sh':
    case '/bin/sh': {
      const [flag, script, ...rest] = args;
      const request = readRequest(argv, streams.in);
      if (request !== undefined && session.detached !== undefined)
        return runDetached(session, session.detached, request.words);
      if (flag === '-c' && script !== undefined) return runShell({ ...session, args: rest }, script);
      streams.lacks?.('that way to call sh');
      streams.err('sh: only `sh -c SCRIPT` is supported\n');
      return 2;
    }
    case 'sudo':
      return sudo({ ...session, args }, runProgram);
    case 'command':
      return args[0] === '-v' ? whichProgram(session, args.slice(1)) : runProgram(session, args);
  }
  if (program === undefined) {
    streams.lacks?.(name.startsWith('-') ? `the option ${name}` : `the program ${name}`);
    streams.err(`sh: ${name}: not found\n`);
    return 127;
  }
  return program({ ...session, args });
}

/** The script that detaches a command needs a writable disk and processes, so its answers are simulated instead. */
async function runDetached(
  session: ShellSession,
  detached: SimulatedDetached,
  args: readonly string[],
): Promise<number> {
  const { result } = await detached.call(session.machine.name, args, async (argv, stopped) => {
    let [stdout, stderr] = ['', ''];
    const streams = {
      in: '',
      out: (text: string) => void (stdout += text),
      err: (text: string) => void (stderr += text),
    };
    // It outlasts its connection, and ends early only if it is stopped or its machine goes down.
    const signal = AbortSignal.any([stopped, session.machine.untilDown?.(session.signal) ?? session.signal]);
    const exit = await runProgram({ ...session, streams, signal }, argv);
    return { result: { exit, stdout, stderr }, endsAt: 0 };
  });
  session.streams.out(result.stdout);
  session.streams.err(result.stderr);
  return result.exit;
}

function findProgram({ machine }: ShellSession, path: string): ShellProgram | undefined {
  const name = path.replace(/^(?:\/usr)?\/s?bin\//, '');
  if (name === 'ceph') return machine.ceph;
  if (name === 'ovs-vsctl') return isKolla(machine.setup) ? undefined : machine.ovsVsctl;
  const packagePrograms = machine.packages.usesRpm ? DNF_PROGRAMS : APT_PROGRAMS;
  return (
    PROGRAMS[name] ??
    packagePrograms[name] ??
    libvirtPrograms(machine.setup)[name] ??
    machine.bootPrograms?.[name]
  );
}

function whichProgram(session: ShellSession, names: readonly string[]): number {
  const found = names.filter(
    (name) =>
      findProgram(session, name) !== undefined || ['sh', 'sudo', 'exit', 'exec', 'command'].includes(name),
  );
  for (const name of found) session.streams.out(`${name.startsWith('/') ? '' : '/usr/bin/'}${name}\n`);
  return found.length > 0 ? 0 : 127;
}

async function redirected(
  scope: ShellScope,
  redirects: readonly Redirect[],
): Promise<ShellStreams | undefined> {
  const streams: { -readonly [Key in keyof ShellStreams]: ShellStreams[Key] } = { ...scope.streams };
  for (const { fd, to } of redirects) {
    if ('fd' in to) {
      if (fd === 1) streams.out = to.fd === 1 ? streams.out : streams.err;
      else streams.err = to.fd === 1 ? streams.out : streams.err;
      continue;
    }
    const file = plainText(to.file) ?? (await expand(scope, to.file, { split: false })).join('');
    if (fd === 0) {
      const content = file === '/dev/null' ? '' : scope.machine.files().get(file);
      if (content === undefined) {
        streams.lacks?.(`the file ${file}`);
        scope.streams.err(`sh: cannot open ${file}: No such file\n`);
        return undefined;
      }
      streams.in = content;
    } else if (file === '/dev/null') {
      streams[fd === 1 ? 'out' : 'err'] = () => undefined;
    } else {
      streams.lacks?.('a writable disk');
      scope.streams.err(`sh: cannot create ${file}: Read-only file system\n`);
      return undefined;
    }
  }
  return streams;
}

async function expandAll(scope: ShellScope, words: readonly Word[]): Promise<string[]> {
  const fields: string[] = [];
  for (const word of words) {
    const text = plainText(word);
    if (text === undefined) fields.push(...(await expand(scope, word, { split: true })));
    else fields.push(text);
  }
  return fields;
}

/** The text of a word that needs no expansion, as most do not. */
function plainText(word: Word): string | undefined {
  const part = word[0];
  if (part === undefined || word.length > 1 || !('text' in part)) return undefined;
  return part.quoted || !WILDCARD.test(part.text) ? part.text : undefined;
}

/** A field under construction: its text, and the pieces of the file name pattern that it may be. */
interface ExpandedWord {
  text: string;
  readonly pieces: { readonly text: string; readonly quoted: boolean }[];
  isPattern: boolean;
}

/** Expands a word to fields: unquoted parts are split at blanks and subject to globbing. */
async function expand(scope: ShellScope, word: Word, { split }: { split: boolean }): Promise<string[]> {
  const fields: ExpandedWord[] = [];
  /** Whether the next text continues the last field instead of starting a new one. */
  let isInField = false;
  const add = (text: string, { quoted }: { quoted: boolean }) => {
    if (!isInField) fields.push({ text: '', pieces: [], isPattern: false });
    isInField = true;
    const field = fields.at(-1) as ExpandedWord;
    field.text += text;
    field.pieces.push({ text, quoted });
    field.isPattern ||= !quoted && WILDCARD.test(text);
  };
  for (const part of word) {
    if ('text' in part) {
      add(part.text, part);
      continue;
    }
    if ('variable' in part && part.variable === '@') {
      for (const [place, arg] of scope.shell.parameters.slice(1).entries()) {
        if (place > 0) isInField = false;
        add(arg, { quoted: true });
      }
      continue;
    }
    const value = 'variable' in part ? valueOf(scope, part.variable) : await outputOf(scope, part.script);
    if (part.quoted || !split) add(value, { quoted: true });
    else {
      const [first = '', ...others] = value.split(/\s+/);
      if (first !== '') add(first, { quoted: false });
      for (const other of others) {
        isInField = false;
        if (other !== '') add(other, { quoted: false });
      }
    }
  }
  const matches = split && scope.shell.expandsWildcards;
  return fields.flatMap((field) => (matches && field.isPattern ? matchFiles(scope, field) : [field.text]));
}

/** The scripts contain few patterns. */
const globOf = memoize(glob);
const regExpOf = memoize((source: string) => new RegExp(source));

function matchFiles({ machine }: ShellScope, { text, pieces }: ExpandedWord): string[] {
  const pattern = pieces
    .map((piece) => (piece.quoted ? RegExp.escape(piece.text) : globOf(piece.text)))
    .join('');
  const fits = regExpOf(`^${pattern}$`);
  const found = [...machine.files().keys()]
    .filter((file) => fits.test(file) && !file.endsWith('/'))
    .toSorted();
  return found.length === 0 ? [text] : found;
}

function valueOf({ shell }: ShellScope, name: string): string {
  const { parameters: args } = shell;
  if (name === '?') return String(shell.status);
  if (name === '#') return String(Math.max(0, args.length - 1));
  if (/^\d$/.test(name)) return args[Number(name)] ?? '';
  return shell.variables.get(name) ?? '';
}

async function outputOf(scope: ShellScope, script: ShellScript): Promise<string> {
  let output = '';
  const streams = { ...scope.streams, out: (text: string) => void (output += text) };
  scope.shell.status = await runSubshell({ ...scope, streams }, script);
  return output.replace(/\n+$/, '');
}
