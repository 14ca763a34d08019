/** The signals that stop the demo, or make its daemon reload. */
import { constants } from 'node:os';
import { isatty } from 'node:tty';

/** The terminal and npm may both forward the same Ctrl-C. */
const SAME_SIGNAL_MS = 500;

export interface Signals {
  readonly stop: AbortSignal;
  /** The exit code for the signal that has stopped the demo. */
  exitCode(): number;
  /** Whether a reload was requested since the last call. */
  takeReload(): boolean;
}

/** The first signal aborts `stop`, and the second one exits immediately. */
export function handleSignals(): Signals {
  const controller = new AbortController();
  let code = 128 + constants.signals.SIGTERM;
  let stoppedAt = 0;
  let wantsReload = false;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(signal, () => {
      // While the terminal is still open, SIGHUP comes from `nightshift reload`.
      if (signal === 'SIGHUP' && isatty(1)) {
        wantsReload = true;
        return;
      }
      code = 128 + constants.signals[signal];
      if (controller.signal.aborted && performance.now() - stoppedAt > SAME_SIGNAL_MS) process.exit(code);
      stoppedAt = performance.now();
      controller.abort();
    });
  // The output was closed.
  process.stdout.on('error', () => controller.abort());
  return {
    stop: controller.signal,
    exitCode: () => code,
    takeReload() {
      const was = wantsReload;
      wantsReload = false;
      return was;
    },
  };
}
