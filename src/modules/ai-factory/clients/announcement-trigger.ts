/** Starts a run that reads announcements as soon as new mail arrives in a watched mailbox. */
import { messageOf } from '../../../common/errors.ts';
import type { Log } from '../../../core/engine/job.ts';
import type { PeriodicTask } from '../../../core/engine/upkeep/periodic-tasks.ts';
import type { AnnouncementSource, SourceCursor } from '../announcements/announcement-source.ts';

/** Dependencies on the installation. */
export interface AnnouncementTriggerOptions {
  readonly sources: readonly AnnouncementSource[];
  /** How far the source was read. */
  readonly cursorOf: (source: string) => Promise<SourceCursor | undefined>;
  /** The latest runs of the job that reads announcements, newest first. */
  readonly newestRuns: () => Promise<readonly { readonly id: string; readonly isOver: boolean }[]>;
  /** Starts a run of that job. Idempotent per `after`, the id of the latest run: several daemons together start one. */
  readonly start: (why: { readonly source: string; readonly after: string }) => Promise<void>;
  readonly log: Log;
  readonly pace?: TriggerTimings;
}

interface TriggerTimings {
  /** How long to wait for more mails before starting a run. */
  readonly gatherMs: number;
  /** How often to check whether an open run has ended. */
  readonly lookMs: number;
  /** Delay after an error. */
  readonly pauseMs: number;
}

const PACE: TriggerTimings = { gatherMs: 300, lookMs: 2000, pauseMs: 30_000 };

export interface AnnouncementTrigger {
  /** For the engine; the first execution starts watching. */
  readonly periodicTasks: readonly PeriodicTask[];
  /** Stops watching; resolves when every connection is closed. */
  end(): Promise<void>;
}

/**
 * A notification is kept until a run was started for it or the mailbox has nothing unread. No run is started while
 * another one is open, even if that waits for a person. Several daemons may get the same notification, and start one
 * run. An error is logged once, and so is the recovery. A notification lost with the process does no harm: a daemon
 * checks for unread mail when it starts watching, and so does the schedule.
 */
export function startOnNewMail(options: AnnouncementTriggerOptions): AnnouncementTrigger {
  const { log, pace = PACE } = options;
  const sources = options.sources.filter((source) => source.watch !== undefined);
  const stop = new AbortController();
  const notified = new Map<string, AnnouncementSource>();
  const errors = new ErrorLog(log);
  let watching: Promise<unknown> | undefined;
  let current: Promise<void> | undefined;
  let notBefore = 0;
  let timer: NodeJS.Timeout | undefined;

  const startRuns = async (): Promise<void> => {
    if (notified.size === 0 || stop.signal.aborted || Date.now() < notBefore) return;
    try {
      await startRunFor(options, notified, stop.signal);
      errors.over('starting a run for new mail');
    } catch (error) {
      if (stop.signal.aborted) return;
      notBefore = Date.now() + pace.pauseMs;
      errors.report('starting a run for new mail', error);
    }
  };
  /** Runs one check at a time; notifications that arrive meanwhile are handled by the next one. */
  const check = (): Promise<void> => {
    current ??= startRuns().finally(() => (current = undefined));
    return current;
  };
  const listen = (source: AnnouncementSource): Promise<void> => {
    const what = `listening to announcements.sources.${source.name}`;
    return source.watch!({
      signal: stop.signal,
      tell() {
        errors.over(what);
        notified.set(source.name, source);
        timer ??= setTimeout(() => {
          timer = undefined;
          void check();
        }, pace.gatherMs);
      },
      troubled: (error) => errors.report(what, error),
    }).catch((error: unknown) => errors.report(what, error));
  };

  const work = async (): Promise<void> => {
    watching ??= Promise.all(sources.map((source) => listen(source)));
    await check();
  };
  return {
    periodicTasks:
      sources.length === 0 ? [] : [{ what: 'watch announcement mailboxes', everyMs: pace.lookMs, work }],
    async end() {
      stop.abort();
      clearTimeout(timer);
      await watching;
      await current;
    },
  };
}

/** Removes handled sources from `notified`. */
async function startRunFor(
  { newestRuns, cursorOf, start }: AnnouncementTriggerOptions,
  notified: Map<string, AnnouncementSource>,
  signal: AbortSignal,
): Promise<void> {
  const runs = await newestRuns();
  if (runs.some(({ isOver }) => !isOver)) return;
  for (const source of notified.values().toArray()) {
    const { name } = source;
    // Removed before reading, so that a mail that arrives during the read adds it again.
    notified.delete(name);
    try {
      const unread = await source.read(await cursorOf(name), { most: 1, maxBytes: 1, signal });
      if (unread.items.length === 0) continue;
      await start({ source: name, after: runs[0]?.id ?? 'none' });
      // The run reads all sources; the remaining ones are checked when it has ended.
      return;
    } catch (error) {
      notified.set(name, source);
      throw error;
    }
  }
}

/** Logs when an error begins and when it is over, not its repetitions. */
class ErrorLog {
  readonly #log: Log;
  readonly #reported = new Set<string>();

  constructor(log: Log) {
    this.#log = log;
  }

  report(what: string, error: unknown): void {
    if (!this.#reported.has(what)) this.#log.warn(`${what} failed`, { why: messageOf(error) });
    this.#reported.add(what);
  }

  over(what: string): void {
    if (this.#reported.delete(what)) this.#log.info(`${what} is working again`);
  }
}
