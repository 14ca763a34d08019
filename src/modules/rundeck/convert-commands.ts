/** Conversion of Rundeck's commands and scripts. Values are passed as arguments or variables, never pasted into code. */
import type { Fields } from './fields.ts';
import { type ImportNotes, NotConvertible } from './notes.ts';
import { replaceInPython } from './python-text.ts';
import { environmentName, type Quoting, replaceInShell } from './shell-text.ts';
import { splitShellWords } from './split-arguments.ts';
import { IN_COMMAND, IN_SCRIPT, type Variables } from './variables.ts';

export interface CommandConversion {
  readonly variables: Variables;
  readonly notes: ImportNotes;
  /** Whether it runs on the daemon's machine. */
  readonly isLocal: boolean;
  readonly project: string | undefined;
  /** The step, for notes. */
  readonly place: string;
}

const WINDOWS = /^\S*(powershell|\.exe)\b|^cmd \//i;
/** A command of PowerShell at the start of a line, such as `Get-Service`. */
const CMDLET = /^\(?(Get|Set|New|Remove|Start|Stop|Restart|Write|Invoke|Test)-[A-Z]\w+(?![\w./-])/m;
/** zsh is not among them, because it does not split variables into words. */
const SHELL = /\b(ba|da|k)?sh\b/;
const PYTHON = /\bpython[\d.]*\b/;
/** Stands for a literal @ while placeholders are replaced. No script contains it. */
const LITERAL_AT = '\0';
/** Syntax, assignments and built-in commands. */
const NEEDS_SHELL =
  /[^\w @%+=:,./-]|^\w+=|^(cd|exit|export|source|\.|set|ulimit|umask|type|command|exec|eval|time)(\s|$)/;
/** A value in the arguments of a program that may execute them, where YAML jobs allow no template. */
const RUNS_CODE = /(\b(ssh|watch)| -[a-z]*[ce][a-z]*) .*\$\{/;
/** What a shell expands in the arguments of a script. */
const EXPANDED = /(?<!\S)~|[$`*?]/;
const OPERATOR = /[|;&<>]/;
/** A script that runs itself again, as in `exec sudo "$0"`. */
const RESTARTS_AS_OTHER_USER = /\b(sudo|su|runuser)\b.*\$\{?(0|BASH_SOURCE)\b/;
/** Rundeck leaves code without `#!` to the login shell. */
const LOGIN_SHELL = ['bash'];

export function convertCommand(line: string, conversion: CommandConversion): object {
  const { variables, isLocal } = conversion;
  refuseWindows(line);
  const [misplaced] = line.matchAll(IN_SCRIPT);
  if (misplaced)
    throw new NotConvertible(
      `Rundeck replaces ${misplaced[0]} only in scripts, and left it unchanged in this command; rewrite the command`,
    );
  const command = line.trim();
  const names = namesIn(command, IN_COMMAND);
  const words = command.split(/ +/).map((word) => variables.fill(word));
  const secrets = noteSecrets(names, conversion);
  // A plain command becomes a list of arguments. Any other command becomes a shell script.
  const isPlain =
    !NEEDS_SHELL.test(command.replaceAll(IN_COMMAND, 'x')) &&
    secrets.length === 0 &&
    !names.some((name) => variables.mayBeEmpty(name) || name.startsWith('unquoted')) &&
    !RUNS_CODE.test(command);
  if (isPlain) return { [isLocal ? 'local' : 'ssh']: words, ...environmentOf(command, variables) };

  const text = asShellCode(command, variables);
  return {
    script: { text, interpreter: LOGIN_SHELL, ...(isLocal && { local: true }) },
    ...environmentOf(text, variables, names),
  };
}

function asShellCode(command: string, variables: Variables): string {
  return replaceInShell(command, IN_COMMAND, (name, quoting) => {
    // Rundeck quotes the values in a command, unless it is told not to.
    if (name.startsWith('unquoted')) return replacePasted(name, quoting, variables);
    if (quoting !== 'none') return expansionOf(name);
    const variable = environmentName(name);
    // An empty value must disappear instead of becoming an empty argument.
    return variables.mayBeEmpty(name) ? `\${${variable}:+"$${variable}"}` : `"${expansionOf(name)}"`;
  });
}

function namesIn(text: string, placeholder: RegExp): string[] {
  return [...text.matchAll(placeholder)].map(([, name]) => name!);
}

/** Returns those of the variables that are secrets. */
function noteSecrets(names: readonly string[], { variables, notes, place }: CommandConversion): string[] {
  const secrets = names.filter((name) => variables.isSecret(name));
  for (const name of secrets)
    notes.decisions.add(
      `${place} passes the secret ${name} on a command line, where it may be visible in the process list`,
    );
  return secrets;
}

/** An inline script, or a script file on Rundeck's server. */
export function convertScript(step: Fields, conversion: CommandConversion): object {
  const { variables, notes, isLocal, place } = conversion;
  const file = step.text('scriptfile');
  // In a script, @@ stands for @.
  const code = step
    .text('script')
    ?.trimStart()
    .replaceAll(RegExp(`@@|${IN_SCRIPT.source}`, 'g'), (found) => (found === '@@' ? LITERAL_AT : found));
  const line = step.text('args') ?? '';
  // `bash <` reads the script from its standard input, which comes to the same if there are no arguments.
  const givenInterpreter = step
    .text('scriptInterpreter')
    ?.replace(/\s*\$\{scriptfile\}\s*$/, '')
    .replace(/\s*<\s*$/, (redirection) => (line.trim() === '' ? '' : redirection));
  for (const key of ['autoSecureInput', 'passSecureInput'])
    if (step.flag(key))
      throw new NotConvertible(
        `the step uses ${key}, which has no equivalent; pass the secrets in \`env\` or \`stdin\``,
      );
  step.ignore('fileExtension', ...(file === undefined ? ['expandTokenInScriptFile'] : []));
  refuseWindows(givenInterpreter ?? '');
  const lacksShebang = code !== undefined && !code.startsWith('#!');
  if (givenInterpreter === undefined && lacksShebang) refuseWindows(code);
  if (step.flag('interpreterArgsQuoted') && givenInterpreter)
    throw new NotConvertible(
      `the interpreter "${givenInterpreter}" takes the script as a quoted command, which is not supported; use the keys \`sudo\` and \`interpreter\` instead`,
    );
  const { program, hasSudo, user } = parseInterpreter(givenInterpreter ?? '');
  const interpreter = program.length === 0 && lacksShebang ? LOGIN_SHELL : program;
  const language = interpreter.join(' ') || (code?.split('\n', 1)[0] ?? '');
  const isShell = code !== undefined && SHELL.test(language);
  const argumentPrelude = argumentsAsCode(line, { isShell, hasSudo }, conversion);
  const passesArguments = argumentPrelude === '';
  const text =
    code &&
    withVariables(code, language, variables)
      .replaceAll(LITERAL_AT, '@')
      .replace(/^(#!.*\n)?/, (first) => first + argumentPrelude);
  if (file !== undefined) {
    const tokens = step.flag('expandTokenInScriptFile')
      ? ', and replace each @option.NAME@ in it with $RD_OPTION_NAME'
      : '';
    notes.missing.add(
      `${place}: the export does not contain ${file}; copy it from the Rundeck server${tokens}`,
    );
  }
  const namesInArguments = namesIn(line, IN_COMMAND);
  if (passesArguments && namesInArguments.some((name) => variables.mayBeEmpty(name)))
    notes.decisions.add(`${place}: an option without a value is passed as an empty argument`);
  return {
    script: {
      ...(text === undefined ? { file } : { text }),
      ...(interpreter.length > 0 && { interpreter }),
      ...(isLocal && { local: true }),
    },
    ...(passesArguments &&
      line.trim() && { args: splitShellWords(line).map((word) => variables.fill(word)) }),
    ...(hasSudo && { sudo: user ?? true }),
    ...environmentOf(text ?? '', variables, [...namesIn(code ?? '', IN_SCRIPT), ...namesInArguments]),
  };
}

/**
 * Splits `sudo -u app python3` into its parts. The uploaded file is neither executable nor readable by other users, so
 * sudo has to be the step's own.
 */
function parseInterpreter(given: string) {
  const [sudoPrefix = '', user] = /^sudo(?: -u (\S+))?(?: |$)/.exec(given) ?? [];
  const program = splitShellWords(given.slice(sudoPrefix.length));
  const startsWithFlagSuOrAssignment = /^-|^su$|=/.test(program[0] ?? '');
  const hasShellSyntax = [OPERATOR, EXPANDED].some((syntax) => syntax.test(given));
  if (startsWithFlagSuOrAssignment || hasShellSyntax)
    throw new NotConvertible(
      `the interpreter "${given}" cannot be converted; rewrite it with the keys \`sudo\` and \`interpreter\``,
    );
  return { program, hasSudo: sudoPrefix !== '', user };
}

/**
 * Rundeck passed the arguments of a script through a shell. If they need one, or contain a secret, this returns a line
 * with which the script sets its own arguments. Otherwise it returns an empty text.
 */
function argumentsAsCode(
  line: string,
  { isShell, hasSudo }: { readonly isShell: boolean; readonly hasSudo: boolean },
  conversion: CommandConversion,
): string {
  // Rundeck puts single quotes around an argument that contains a space.
  const quoted = line
    .trim()
    .replaceAll(/"[^"]*"|'[^']*'/g, (text) => text.replace(/^"([^']* [^']*)"$/, "'$1'"));
  const bare = quoted.replaceAll(IN_COMMAND, '').replaceAll(/'[^']*'/g, '');
  const syntax = (OPERATOR.exec(bare) ?? EXPANDED.exec(bare))?.[0];
  if (syntax !== undefined && (!isShell || hasSudo || OPERATOR.test(syntax)))
    throw new NotConvertible(
      `the script's arguments contain the shell syntax ${syntax}, but arguments are no longer interpreted by a shell; move that part into the script`,
    );
  const hasSecret = namesIn(line, IN_COMMAND).some((name) => conversion.variables.isSecret(name));
  return isShell && (syntax !== undefined || hasSecret)
    ? `set -- ${asShellCode(quoted, conversion.variables)}\n`
    : '';
}

/** `language` is the interpreter, or the first line of the script. */
function withVariables(code: string, language: string, variables: Variables): string {
  const [placeholder] = code.matchAll(IN_SCRIPT);
  if (PYTHON.test(language)) {
    for (const name of namesIn(code, IN_SCRIPT)) variables.pasted.add(variables.optionOf(name), 'python');
    return replaceInPython(code);
  }
  if (placeholder && !SHELL.test(language))
    throw new NotConvertible(
      `${placeholder[0]} can be converted only in scripts for sh, bash, ksh and Python; change the script to read the environment variable ${environmentName(placeholder[1]!)} instead`,
    );
  if (placeholder && RESTARTS_AS_OTHER_USER.test(code))
    throw new NotConvertible(
      `the script restarts itself with sudo, which drops the environment variable that replaces ${placeholder[0]}; add \`sudo: true\` to the step instead`,
    );
  return replaceInShell(code, IN_SCRIPT, (name, quoting) => replacePasted(name, quoting, variables));
}

/** The variable for a value that Rundeck pasted into shell code as it was. */
function replacePasted(name: string, quoting: Quoting, variables: Variables): string {
  variables.assertConvertible(name);
  const option = variables.optionOf(name.replace(/^unquoted/, ''));
  const needsQuotes = quoting === 'none' && option?.wasQuoted === true;
  variables.pasted.add(option, needsQuotes ? 'double' : quoting);
  return needsQuotes ? `"${expansionOf(name)}"` : expansionOf(name);
}

/** Fails if the variable is unset, as it is after sudo. An empty path could otherwise mean a whole folder. */
function expansionOf(name: string): string {
  return `\${${environmentName(name)}?}`;
}

export function environmentOf(
  code: string,
  variables: Variables,
  placeholders?: readonly string[],
): { env?: Record<string, string> } {
  const env = variables.environmentFor(code, placeholders);
  return Object.keys(env).length === 0 ? {} : { env };
}

function refuseWindows(command: string): void {
  if (WINDOWS.test(command) || CMDLET.test(command))
    throw new NotConvertible('the step is written for Windows, but Nightshift needs a POSIX shell');
}
