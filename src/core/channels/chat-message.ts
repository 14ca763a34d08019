export interface ChatMessage {
  readonly subject: string;
  readonly text: string;
  /** The page of the run. */
  readonly url?: string | undefined;
}

/** Slack splits longer messages, and Teams refuses cards of more than 28 KB. */
const MAX_SUBJECT = 250;
const MAX_TEXT = 3000;
const MAX_LINES = 60;
export const LINK = 'Open in Nightshift';

export function fitChatMessage({ subject, text, url }: ChatMessage): ChatMessage {
  const whole = text.trimEnd();
  const start = whole.slice(0, MAX_TEXT).split('\n', MAX_LINES).join('\n');
  return {
    subject: subject.slice(0, MAX_SUBJECT).toWellFormed(),
    text: (start === whole ? whole : `${start}\n… (shortened)`).toWellFormed(),
    url,
  };
}
