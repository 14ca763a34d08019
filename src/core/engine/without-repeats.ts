/** Keeps an outage from filling the log with the same error. */
import { MINUTE_MS } from '../../common/time/duration.ts';
import type { Log } from './job.ts';

/** After this long without it, an error is news again. */
const QUIET_MS = 5 * MINUTE_MS;

/** The same log, but a warning with the same message and the same `why` is written once for as long as it keeps coming. */
export function withoutRepeats(log: Log): Log {
  const lastSeen = new Map<string, number>();
  return {
    info: (message, fields) => log.info(message, fields),
    error: (message, fields) => log.error(message, fields),
    warn(message, fields) {
      const now = performance.now();
      for (const [line, at] of lastSeen) if (now - at > QUIET_MS) lastSeen.delete(line);
      const line = `${message} ${fields !== undefined && 'why' in fields ? String(fields.why) : ''}`;
      if (!lastSeen.has(line)) log.warn(message, fields);
      lastSeen.set(line, now);
    },
  };
}
