/** What a process that executes runs does about errors that nothing has caught. */
import { inspect } from 'node:util';
import { findCulprit, isStoppedByEngine } from '../engine/execution/stray-errors.ts';
import { within } from '../engine/within.ts';
import type { StrayError } from '../health/health-mails.ts';
import type { Daemon } from './daemon.ts';
import { EXIT } from './exit-codes.ts';

/** A Redis that is away must not keep a damaged daemon alive. */
const LAST_WORDS_MS = 5000;

/** For a command: a rejection fails its run. One that belongs to no run ends the command. */
export function failRunsOnRejection(): Disposable {
  const onRejection = (error: unknown): void => {
    const culprit = findCulprit();
    if (culprit === undefined) throw error instanceof Error ? error : new Error(inspect(error));
    if (!isStoppedByEngine(error)) void culprit.fail(error);
  };
  process.on('unhandledRejection', onRejection);
  return { [Symbol.dispose]: () => void process.off('unhandledRejection', onRejection) };
}

/**
 * A rejection fails its run, and the daemon goes on. An exception may have left anything half done, so the daemon ends.
 * If its run is known, the promise resolves, and the caller hands the other runs over. Otherwise the process exits without
 * a handover, which counts towards the quarantine of every run that it was executing.
 */
export function watchStrayErrors(daemon: Pick<Daemon, 'installation'>): Promise<void> {
  const mustEnd = Promise.withResolvers<void>();

  async function tellOperators(stray: StrayError): Promise<void> {
    const { config, engine, log } = daemon.installation;
    const { error, run, isFatal } = stray;
    log.error(isFatal ? 'the daemon must end after an error' : 'nothing has handled an error', {
      run,
      error,
    });
    const { strayErrorMail } = await import('../health/health-mails.ts');
    const mail = strayErrorMail(config, stray, Date.now());
    if (mail.to.length > 0) await engine.vitals.post(mail);
  }

  async function onRejection(error: unknown): Promise<void> {
    const culprit = findCulprit();
    if (culprit && (isStoppedByEngine(error) || (await culprit.fail(error)))) return;
    await tellOperators({ error, run: culprit?.run, isFatal: false });
  }

  async function onException(thrown: unknown): Promise<void> {
    const culprit = findCulprit();
    culprit?.abandon();
    const told = tellOperators({ error: thrown, run: culprit?.run, isFatal: true });
    const lastWords = culprit === undefined ? [told] : [told, culprit.fail(thrown)];
    await within(LAST_WORDS_MS, Promise.allSettled(lastWords)).catch(() => {});
    if (culprit === undefined) process.exit(EXIT.failed);
    mustEnd.resolve();
  }

  // The log has the error by then, and a further rejection would only come back here.
  process.on('unhandledRejection', (reason) => void onRejection(reason).catch(() => {}));
  process.on('uncaughtException', (error) => void onException(error));
  return mustEnd.promise;
}
