/** The error for a patch list that cannot be read. */
export class DropError extends Error {
  override readonly name = 'DropError';
  /** True if the file could not be fetched, false if its content is wrong. */
  readonly retryable: boolean;

  constructor(message: string, how: { retryable: boolean; cause?: unknown }) {
    super(message, { cause: how.cause });
    this.retryable = how.retryable;
  }
}

/** A layout is never guessed, because a wrong guess would call vulnerable servers compliant. */
export function unknownLayout(what: string): DropError {
  const advice = 'Describe the file with `layout` in the feed settings. See docs/guides/patch-feeds.md';
  return new DropError(`${what}. ${advice}`, { retryable: false });
}
