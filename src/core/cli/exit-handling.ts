/**
 * Early exit of a command: on a signal, a closed pipe or a closed terminal. Everything it opened is closed first; a run
 * that it executes is never dropped.
 */
import { constants } from 'node:os';

const closedOutput = new AbortController();
/** Aborts when nobody reads the output any more: `head` is done, a pager was quit, or the terminal was closed. */
export const outputClosed: AbortSignal = closedOutput.signal;

/** Number of installations open in this process. */
let open = 0;
/** Removes the signal handlers of the open installation: its command handles signals itself, or has ended. */
let yieldSignals = (): void => {};

let isOutputALog = false;

/** For the daemon, which must go on if what it or a job prints cannot be written. */
export function treatOutputAsLog(): void {
  isOutputALog = true;
}

/** Installs the handlers for closed output: a command exits at once only if it has nothing open. */
export function watchOutput(): void {
  const onClosed = (code: number): void => {
    closedOutput.abort();
    if (open === 0) process.exit(code);
  };
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE' || error.code === 'EIO') onClosed(0);
    else if (!isOutputALog) throw error;
  });
  // Without stderr, the answer may still be read.
  process.stderr.on('error', () => {});
  process.on('SIGHUP', () => onClosed(codeOf('SIGHUP')));
}

export interface CommandLifecycle<Resource> {
  readonly open: () => Promise<Resource>;
  /** Resolves with the exit code. */
  readonly act: (resource: Resource) => Promise<number>;
  readonly close: (resource: Resource) => Promise<void>;
  /** Read-only: it can stop as soon as nobody reads its output. */
  readonly readOnly: boolean;
}

/** Opens, acts and always closes. Resolves with the exit code; after a signal, with that signal's code. */
export async function runWithCleanup<Resource>({
  open: openResource,
  act,
  close,
  readOnly,
}: CommandLifecycle<Resource>): Promise<number> {
  const early = Promise.withResolvers<number>();
  const ending = { code: undefined as number | undefined };
  const end = (code: number): void => {
    ending.code = code;
    early.resolve(code);
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    yieldSignals();
    end(codeOf(signal));
  };
  const onOutputClosed = (): void => end(0);
  yieldSignals = () => {
    process.off('SIGINT', onSignal);
    process.off('SIGTERM', onSignal);
  };
  process.on('SIGINT', onSignal);
  process.on('SIGTERM', onSignal);
  if (readOnly) outputClosed.addEventListener('abort', onOutputClosed);
  open += 1;
  try {
    const resource = await openResource();
    try {
      return ending.code ?? (await Promise.race([early.promise, act(resource)]));
    } finally {
      await close(resource);
    }
  } finally {
    open -= 1;
    yieldSignals();
    outputClosed.removeEventListener('abort', onOutputClosed);
  }
}

/**
 * Aborts when the person (Ctrl-C) or the system asks the command to end. The handlers are then removed, so a second
 * signal kills the process at once.
 */
export function interruptSignal(): AbortSignal {
  yieldSignals();
  const controller = new AbortController();
  const signals = ['SIGINT', 'SIGTERM'] as const;
  const stop = (): void => {
    yieldSignals();
    controller.abort();
  };
  for (const signal of signals) process.on(signal, stop);
  yieldSignals = () => {
    for (const signal of signals) process.off(signal, stop);
  };
  return controller.signal;
}

/** Gives signals their default effect again: for the end of a command. */
export function restoreSignals(): void {
  yieldSignals();
}

/** 128 plus the signal number, as in shells. */
function codeOf(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}
