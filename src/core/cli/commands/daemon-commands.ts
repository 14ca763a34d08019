/** `nightshift daemon` with its signals, and `nightshift reload`. */
import { on, once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { UserError } from '../../../common/user-error.ts';
import { readControlSettings } from '../../config/control-settings.ts';
import { localDaemons } from '../../installation/daemon-status.ts';
import {
  actAsService,
  closeQuietly,
  type GlobalOptions,
  logOn,
  terminalFor,
  warnOfDoubt,
} from '../command-context.ts';
import type { Daemon } from '../daemon.ts';
import { EXIT } from '../exit-codes.ts';
import { interruptSignal, runWithCleanup, treatOutputAsLog } from '../exit-handling.ts';
import { programForOthers } from '../invocation.ts';
import { watchStrayErrors } from '../stray-errors.ts';

const RELOAD_WITHIN_S = 60;
const POLL_MS = 100;

export function defineDaemon(command: Command): void {
  command
    .description(
      'Starts scheduled runs, executes runs, and serves the web console and the HTTP API. After an upgrade, it first migrates the stored data. On SIGTERM or Ctrl-C, it hands its runs over to other daemons and exits. SIGHUP reloads the configuration. The log goes to standard error, as plain text on a terminal and otherwise as JSON.',
    )
    .action(async () => {
      process.exitCode = await runDaemon(command.optsWithGlobals());
    });
}

export function defineReload(command: Command): void {
  command
    .description(
      'Makes the daemons on this machine reload the configuration, jobs, mail templates and secrets, and waits for the result. If any of these has an error, no change is applied. Runs in progress continue.',
    )
    .action(async () => {
      process.exitCode = await reloadAll(command.optsWithGlobals());
    });
}

async function runDaemon(common: GlobalOptions): Promise<number> {
  const terminal = terminalFor(common);
  treatOutputAsLog();
  // Queues the signals that arrive during the start or during a reload.
  const hangups = on(process, 'SIGHUP');
  const terminals = [1, 2].filter(isatty);

  /** Resolves when a SIGHUP means that the terminal was closed: a daemon that writes to one ends with it. */
  async function reloadOnHangups(daemon: Daemon): Promise<void> {
    while (!(await hangups.next()).done && terminals.every(isatty)) await daemon.reload();
  }

  return runWithCleanup({
    open: async () =>
      (await import('../daemon.ts')).Daemon.open({
        path: common.config,
        program: programForOthers(common.config),
        ...(process.stderr.isTTY && { logTo: logOn(terminal) }),
      }),
    async act(daemon) {
      const shutdown = once(interruptSignal(), 'abort');
      const fault = watchStrayErrors(daemon).then(() => EXIT.failed);
      warnOfDoubt(daemon.installation.engine, terminal);
      const started = daemon.start();
      // Only a migration can keep the start waiting for long.
      if (!daemon.installation.engine.isUnmigrated) await started;
      const asked = Promise.race([shutdown, started.then(() => reloadOnHangups(daemon))]);
      const exitCode = await Promise.race([fault, asked.then(() => EXIT.done)]);
      daemon.installation.log.info('shutting down and handing runs over to other daemons');
      terminal.json({ handedOver: true });
      return exitCode;
    },
    close: (daemon) => closeQuietly(daemon, terminal),
    readOnly: false,
  }).finally(() => void hangups.return?.());
}

interface Reloaded {
  readonly pid: number;
  readonly result: 'applied' | 'refused' | 'unknown';
  readonly why?: string;
  readonly warning?: string | undefined;
}

async function reloadAll(common: GlobalOptions): Promise<number> {
  const terminal = terminalFor(common);
  const { stateDir } = await readControlSettings({
    path: common.config,
    env: process.env,
    cwd: process.cwd(),
  });
  // The service writes the process ids, so they get no signal that the service could not send itself.
  await actAsService(common);
  const daemons = await Promise.all(localDaemons(stateDir).map(({ pid }) => reloadOne(stateDir, pid)));
  if (daemons.length === 0)
    throw new UserError(
      `No daemon was found on this machine for the state directory ${stateDir}. If you changed stateDir, or if the daemon is an older version, restart it instead.`,
    );
  for (const { pid, result, why = '' } of daemons) {
    if (result === 'applied') terminal.print(`The daemon (pid ${pid}) is running with the new settings.`);
    else if (result === 'refused')
      terminal.warn(why, `The daemon (pid ${pid}) keeps running with its old settings.`);
    else terminal.warn(`The daemon (pid ${pid}) ${why}; see its log.`);
  }
  for (const warning of new Set(daemons.flatMap((daemon) => daemon.warning ?? []))) terminal.warn(warning);
  terminal.json({ daemons });
  if (daemons.some(({ result }) => result === 'refused')) return EXIT.configuration;
  return daemons.every(({ result }) => result === 'applied') ? EXIT.done : EXIT.tryAgain;
}

async function reloadOne(stateDir: string, pid: number): Promise<Reloaded> {
  const askedAt = Date.now();
  process.kill(pid, 'SIGHUP');
  const timeout = AbortSignal.timeout(RELOAD_WITHIN_S * 1000);
  while (!timeout.aborted) {
    await sleep(POLL_MS);
    const status = localDaemons(stateDir).find((daemon) => daemon.pid === pid);
    if (status === undefined) return { pid, result: 'unknown', why: 'has exited' };
    const { beganAt = 0, error, warning } = status.reload ?? {};
    if (beganAt >= askedAt)
      return error === undefined
        ? { pid, result: 'applied', warning }
        : { pid, result: 'refused', why: error };
  }
  return { pid, result: 'unknown', why: `has not answered within ${RELOAD_WITHIN_S} s` };
}
