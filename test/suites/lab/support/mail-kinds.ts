/** Tells mails apart without reading their words: a Message-ID contains the key under which its job has posted the mail. */

const KINDS = [
  'report',
  'decide',
  'end-of-the-wait',
  'crash',
  'loss',
  'silence',
  'all-clear',
  'suspicion',
  'end-of-suspicion',
  /** A run keeps failing, or migrations to a host do. */
  'failing',
  /** A run has outlasted the next start of its schedule. */
  'skipped',
  /** An owner is asked or notified. */
  'notice',
] as const;

export type MailKind = (typeof KINDS)[number];

interface Identified {
  readonly messageId?: string | undefined;
}

/** For a mail of any other kind, it returns the whole id, which a failed comparison then shows. */
export function kindOf({ messageId = '' }: Identified): string {
  return KINDS.find((kind) => new RegExp(`[<.]${kind}[-.@]`).test(messageId)) ?? messageId;
}

export function ofKind<Mail extends Identified>(kind: MailKind, mails: readonly Mail[]): Mail[] {
  return mails.filter((mail) => kindOf(mail) === kind);
}
