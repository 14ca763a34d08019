/**
 * Reads secrets from the environment, files or commands, and wraps them so that they never appear in logs or
 * output.
 */
import { execFile } from 'node:child_process';
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { inspect, promisify } from 'node:util';
import { readingFault } from '../../common/errors.ts';
import { decodeText } from '../../common/text/decode-text.ts';

const MASK = '[secret]';

/** How many replaced values are still removed from logs. Limited, because some tokens change every hour. */
const KEPT_VALUES = 3;

/** A value that is revealed only by an explicit call. */
export class Secret {
  #value: string;
  #previous: readonly string[] = [];
  #revision = 0;
  readonly #reread: (() => Promise<string | undefined>) | undefined;

  /** `reread` returns the current value, or undefined to keep the last one. */
  constructor(value: string, reread?: () => Promise<string | undefined>) {
    this.#value = value;
    this.#reread = reread;
  }

  reveal(): string {
    return this.#value;
  }

  /** Reads the secret again if it can change, and reveals it. */
  async refresh(): Promise<string> {
    const value = await this.#reread?.();
    if (value && value !== this.#value) {
      this.#previous = this.revealRecent().slice(0, KEPT_VALUES);
      this.#value = value;
      this.#revision += 1;
    }
    return this.#value;
  }

  /** The value and those that it replaced, which may still be valid. */
  revealRecent(): readonly string[] {
    return [this.#value, ...this.#previous];
  }

  /** How often the value has changed. */
  get revision(): number {
    return this.#revision;
  }

  toString(): string {
    return MASK;
  }

  toJSON(): string {
    return MASK;
  }

  [inspect.custom](): string {
    return MASK;
  }
}

/** A number that grows when a secret is added to the list or changes. */
export function revisionOf(secrets: readonly Secret[]): number {
  return secrets.reduce((sum, { revision }) => sum + revision, secrets.length);
}

/** The secret cannot be read. The message contains its location, never its content. */
class SecretError extends Error {
  override readonly name = 'SecretError';
  readonly retryable = false;
}

/** The context in which references and paths are resolved. */
export interface ResolveContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Base directory of relative paths. */
  readonly cwd: string;
  /** Called with the message about each secret whose file or command has failed, and may work later. */
  readonly onUnavailable?: (message: string) => void;
}

/** Makes a path of the configuration absolute. */
export function locate(given: string, { cwd }: ResolveContext): string {
  return resolve(cwd, given);
}

export const NO_LITERAL = 'a secret must not be written here; use env:NAME, file:/path or cmd:command';

const COMMAND_TIMEOUT_MS = 10_000;

/** True for `env:NAME`, `file:/path` and `cmd:command args`. */
export function isReference(text: string): boolean {
  return /^(env|file|cmd):./.test(text);
}

/**
 * Reads the secret that `reference` points to, without final line ends. Commands run without a shell: words
 * are split at spaces, and quotes have no meaning. `isValid` checks later contents of a file. Throws SecretError.
 */
export async function readSecret(
  reference: string,
  context: ResolveContext,
  isValid: (value: string) => boolean = () => true,
): Promise<Secret> {
  if (!isReference(reference)) throw new SecretError(NO_LITERAL);
  const place = reference.slice(reference.indexOf(':') + 1).trim();
  const path = reference.startsWith('file:') ? locate(place, context) : '';
  const read = {
    env: () => fromEnv(place, context.env),
    file: () => fromFile(path),
    cmd: () => fromCommand(place, context),
  };
  const value = await read[reference.slice(0, reference.indexOf(':')) as keyof typeof read]();
  if (value === '') throw new SecretError(`${reference} is empty`);
  return new Secret(value, path === '' ? undefined : () => reread(path, isValid));
}

/** Undefined while the file is missing or invalid, as during its replacement, and for a pipe, which can be read only once. */
async function reread(path: string, isValid: (value: string) => boolean): Promise<string | undefined> {
  try {
    if (!(await stat(path)).isFile()) return undefined;
    const value = await fromFile(path);
    return isValid(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function fromEnv(name: string, env: ResolveContext['env']): string {
  const value = env[name];
  if (value === undefined) throw new SecretError(`the environment variable ${name} is not set`);
  return value;
}

async function fromFile(path: string): Promise<string> {
  try {
    return withoutNewline(decodeText(await readFile(path)));
  } catch (error) {
    throw new SecretError(`${path} ${readingFault(error)}`);
  }
}

async function fromCommand(command: string, context: ResolveContext): Promise<string> {
  const [file = '', ...args] = command.split(/\s+/);
  const options = {
    env: context.env,
    cwd: context.cwd,
    timeout: COMMAND_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  } as const;
  try {
    const { stdout } = await promisify(execFile)(file, args, options);
    return withoutNewline(stdout);
  } catch (error) {
    const { code, killed } = error as { code?: unknown; killed?: boolean };
    if (killed === true) throw new SecretError(`\`${command}\` did not finish within 10 s`);
    if (typeof code === 'number') throw new SecretError(`\`${command}\` failed with exit code ${code}`);
    throw new SecretError(`\`${command}\` cannot be run: ${file} ${readingFault(error)}`);
  }
}

/** Also drops blank lines at the end. A space on the last line may belong to a password. */
function withoutNewline(text: string): string {
  const { length } = text.trimEnd();
  const lineEnd = text.slice(length).search(/[\r\n]/);
  return lineEnd === -1 ? text : text.slice(0, length + lineEnd);
}
