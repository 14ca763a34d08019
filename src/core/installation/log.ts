/** The daemon's log: one JSON object per line, as in the logs of runs, with secrets removed. */
import {
  type DestinationStream,
  type Level,
  type Logger,
  destination as openDestination,
  pino,
  stdSerializers,
  stdTimeFunctions,
} from 'pino';
import type { Secret } from '../config/secret.ts';
import type { Log } from '../engine/job.ts';
import { redactor } from './redact.ts';

/** A log whose lines can be given common fields. */
export interface DaemonLog extends Log {
  debug(message: string, fields?: object): void;
  /** The same log with `fields` added to each line. */
  with(fields: object): DaemonLog;
}

export interface LogOptions {
  /** Minimum level. Default: `info`. */
  readonly level?: Level;
  /** Default: standard error, written synchronously so that a crash loses nothing. */
  readonly destination?: DestinationStream;
  /** Masked in every line. */
  readonly secrets?: readonly Secret[];
}

export function createLog({ level = 'info', destination, secrets = [] }: LogOptions): DaemonLog {
  const redact = redactor(secrets);
  const options = {
    level,
    base: {},
    messageKey: 'message',
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
    serializers: { error: stdSerializers.err },
    hooks: { streamWrite: (line: string) => `${redact(line)}\n` },
  };
  return wrap(pino(options, destination ?? standardError()));
}

/** Drops the lines that cannot be written, for example to a full disk, and tries again with the next one. */
function standardError(): DestinationStream {
  let stream: DestinationStream | undefined;
  return {
    write(line) {
      try {
        (stream ??= openDestination({ dest: 2, sync: true })).write(line);
      } catch {
        // The stream would keep every line in memory.
        stream = undefined;
      }
    },
  };
}

/** Adapts pino, which takes the fields before the message. */
function wrap(logger: Logger): DaemonLog {
  return {
    debug: (message, fields) => logger.debug(fields, message),
    info: (message, fields) => logger.info(fields, message),
    warn: (message, fields) => logger.warn(fields, message),
    error: (message, fields) => logger.error(fields, message),
    with: (fields) => wrap(logger.child(fields)),
  };
}
