/** Classifies errors as retryable or permanent. The engine considers nothing else about an error. */
import { NOT_UTF8, NOT_UTF8_CODE } from './text/decode-text.ts';

/** Retrying cannot help: the step fails. */
export class PermanentError extends Error {
  override readonly name: string = 'PermanentError';
  readonly retryable = false;
  /** The kind of failure. The journal keeps it, so a job can decide by it and the message can be reworded. */
  declare readonly code?: string;
  /** It has given up waiting for an answer. See `isUnanswered`. */
  declare readonly isUnanswered?: true;

  constructor(message?: string, options?: PermanentFailure) {
    super(message, options);
    if (options?.code !== undefined) this.code = options.code;
    if (options?.isUnanswered) this.isUnanswered = true;
  }
}

interface PermanentFailure extends ErrorOptions {
  readonly code?: string | undefined;
  readonly isUnanswered?: boolean | undefined;
}

export interface CallFailure extends ErrorOptions {
  readonly retryable: boolean;
  readonly sent: boolean;
  readonly why?: string;
  readonly fault?: string;
  readonly code?: string | undefined;
}

/** A command on a host, or a request to a server, ended without an answer that the caller can use. */
export class CallError extends Error {
  override readonly name: string = 'CallError';
  readonly retryable: boolean;
  /** If true, the call may have had its effect completely, partly or not at all, and may still be running. */
  readonly sent: boolean;
  /** The cause without the host and the command, such as `timed out after 30 s`. Absent if only the message has it. */
  readonly why: string | undefined;
  /** The fault and its remedy without the host's name, so that hosts with the same fault can be grouped. */
  readonly fault: string | undefined;
  declare readonly code?: string;

  constructor(message: string, { retryable, sent, why, fault, code, ...options }: CallFailure) {
    super(message, options);
    this.retryable = retryable;
    this.sent = sent;
    this.why = why;
    this.fault = fault;
    if (code !== undefined) this.code = code;
  }
}

/** True only if the call certainly had no effect. */
export function wasNotSent(error: unknown): error is CallError {
  return error instanceof CallError && !error.sent;
}

/** Codes of temporary network errors. */
const TEMPORARY = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'ECONNABORTED',
  'EPIPE',
  'ETIMEDOUT',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'EAI_AGAIN',
  'UND_ERR_SOCKET',
  'UND_ERR_CONNECT_TIMEOUT',
  'UND_ERR_HEADERS_TIMEOUT',
  'UND_ERR_BODY_TIMEOUT',
]);

/** True if the error says so itself, or if it is a network error, however deeply wrapped. */
export function isRetryable(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if ('retryable' in error) return error.retryable === true;
  if ('code' in error && TEMPORARY.has(String(error.code))) return true;
  return isRetryable(error.cause);
}

/** True if the cause is a host or a service that did not answer or let us in, so that a much later try may succeed. */
export function isUnanswered(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (error instanceof PermanentError && error.isUnanswered) return true;
  const isLoginFault = error instanceof CallError && error.fault !== undefined;
  return isLoginFault || isRetryable(error) || isUnanswered(error.cause);
}

/** True if the error says that the effect did not happen and will not happen on another try. */
export function isPermanent(error: unknown): boolean {
  return error instanceof Error && 'retryable' in error && error.retryable === false;
}

/**
 * True if the machine refused something (a file, a connection, memory), however deeply wrapped. Any other
 * error while parsing input is caused by the input.
 */
export function isSystemError(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if ('syscall' in error) return true;
  if ('code' in error && error.code === 'ERR_MEMORY_ALLOCATION_FAILED') return true;
  if (error instanceof RangeError && error.message.includes('allocation failed')) return true;
  return isSystemError(error.cause);
}

/** An error as one line for people: its message, and that of its cause if it adds something. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  let message = ownMessageOf(error);
  for (let { cause } = error; cause !== undefined; cause = cause instanceof Error ? cause.cause : undefined) {
    const part = cause instanceof Error ? ownMessageOf(cause) : messageOf(cause);
    // A message that repeats its cause may have made a sentence of it.
    if (!message.toLowerCase().includes(part.toLowerCase())) message += `: ${part}`;
  }
  return message;
}

const MAX_ISSUES = 5;

/** The message of a zod error is its issues as JSON. It is recognised by its name, so that zod need not be loaded. */
function ownMessageOf(error: Error): string {
  if (!error.name.endsWith('ZodError') || !('issues' in error)) return error.message;
  const issues = error.issues as readonly { path: readonly PropertyKey[]; message: string }[];
  const shown = issues
    .slice(0, MAX_ISSUES)
    .map(({ path, message }) => (path.length === 0 ? message : `${path.map(String).join('.')}: ${message}`));
  return [...shown, ...(issues.length > MAX_ISSUES ? [`and ${issues.length - MAX_ISSUES} more`] : [])].join(
    '; ',
  );
}

/** The code of an error, such as `ENOENT`, however deeply wrapped; empty if there is none. */
export function codeOf(error: unknown): string {
  if (!(error instanceof Error)) return '';
  return 'code' in error && typeof error.code === 'string' ? error.code : codeOf(error.cause);
}

/** Why a file cannot be read or run, to be put behind its name. */
export function readingFault(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
  if (code === 'ENOENT' || code === 'ENOTDIR') return 'does not exist';
  if (code === 'EACCES' || code === 'EPERM') return 'is not readable by this user';
  if (code === 'EISDIR') return 'is a directory';
  if (code === NOT_UTF8_CODE) return NOT_UTF8;
  return `cannot be read (${code})`;
}
