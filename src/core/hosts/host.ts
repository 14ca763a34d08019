/** The interface through which jobs run commands on another machine. */
import { withoutOverwritten } from '../../common/text/strip-control-chars.ts';

export interface CommandResult {
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** How to reach a host, where that differs from the site's SSH settings. */
export type HostAccess = {
  readonly address?: string;
  readonly user?: string;
  readonly port?: number;
  readonly jump?: string;
  /** A private key without a passphrase, which is offered after that of the site. */
  readonly keyFile?: string;
  /** A key that only another program has. It is named if the login fails. */
  readonly storedKey?: string;
  /** A sentence about the settings of its inventory that are not used. It is added to a failure to connect. */
  readonly caveat?: string;
  /** The only name under which its host key is looked up, like OpenSSH's HostKeyAlias. */
  readonly keyName?: string;
};

export interface CommandOptions {
  /** Its standard input; empty by default. A remote command with input keeps running if the call is aborted. */
  readonly input?: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** Called with each complete line of output as it arrives. */
  readonly onLine?: (stream: 'stdout' | 'stderr', line: string) => void;
}

/** The operating system of a machine, reached by a remote shell. */
export interface Host {
  /**
   * Runs one command; `argv` is quoted for the remote shell. Resolves with any exit code. Throws (with `retryable`) when
   * the command could not be run, or its outcome is unknown.
   */
  run(argv: readonly string[], options: CommandOptions): Promise<CommandResult>;
}

/** The last line of a command's output, or of its error output if there is no other. */
export function lastWords({ stdout, stderr }: CommandResult): string | undefined {
  return lastLineOf(stdout).trim() || lastLineOf(stderr).trim() || undefined;
}

/** The beginning of the last line that has any text. */
export function lastLineOf(output: string): string {
  const text = output.trim();
  return withoutOverwritten(text.slice(text.lastIndexOf('\n') + 1)).slice(0, 200);
}

/** Higher exit codes mean that the shell could not run the command, or that it was killed. */
export const HIGHEST_ORDINARY_EXIT = 125;
