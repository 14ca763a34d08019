/** Data of the template that adds a greeting and the site's signature to a text written by a job. */
import { z } from 'zod';

export interface PlainMail {
  readonly subject: string;
  readonly text: string;
}

export const ServiceNoticeSchema = z.strictObject({
  subject: z.string(),
  /** Each is a list of lines. */
  paragraphs: z.array(z.array(z.string())),
});

export type ServiceNoticeData = z.output<typeof ServiceNoticeSchema>;

export function serviceNoticeOf({ subject, text }: PlainMail): ServiceNoticeData {
  return { subject, paragraphs: toParagraphs(text) };
}

export function toParagraphs(text: string): string[][] {
  const paragraphs = text.trim().split(/\n{2,}/);
  return paragraphs.filter(Boolean).map((paragraph) => paragraph.split('\n'));
}
