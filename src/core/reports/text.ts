/** The sentences of a report. Their times stay instants until somebody reads them, in the site's time zone. */

import { z } from 'zod';
import { formatDay, formatInstant } from '../../common/format.ts';
import { type RecordOf, Timestamp } from '../../common/record-type.ts';
import { withoutNoReason } from '../../common/text/no-reason.ts';
import { beginSentence, endSentence } from '../../common/text/sentence.ts';
import { type EpochMs, toIso } from '../../common/time/instant.ts';

const PartSchema = z.union([
  z.string(),
  z.object({ at: Timestamp }),
  z.object({ day: Timestamp.describe('A time of which only the day is shown') }),
  z.object({ label: z.string(), path: z.string().describe('The path of a page of the web console') }),
]);
type TextPart = RecordOf<typeof PartSchema>;

export const ReportTextSchema = z
  .union([z.string(), z.array(PartSchema)])
  .meta({ id: 'ReportText', description: 'Sentences, as a string or as a list of strings, times and links' });
export type ReportText = RecordOf<typeof ReportTextSchema>;

type TimePart = { readonly at: EpochMs | string } | { readonly day: EpochMs | string };

/** A template tag for sentences with times or links: reportText`It has been waiting since ${{ at: since }}.` */
export function reportText(
  literals: TemplateStringsArray,
  ...values: readonly (TextPart | ReportText | number | TimePart)[]
): ReportText {
  const parts: TextPart[] = [];
  for (const value of literals.flatMap((literal, i) => [literal, values[i] ?? ''].flat())) {
    const part = toPart(value);
    const last = parts.at(-1);
    if (typeof part === 'string' && typeof last === 'string') parts[parts.length - 1] = last + part;
    else parts.push(part);
  }
  const [first = ''] = parts;
  return parts.length === 1 && typeof first === 'string' ? first : parts;
}

function toPart(value: TextPart | number | TimePart): TextPart {
  if (typeof value !== 'object') return String(value);
  if ('at' in value) return { at: asStored(value.at) };
  return 'day' in value ? { day: asStored(value.day) } : value;
}

function asStored(time: EpochMs | string): string {
  return typeof time === 'number' ? toIso(time) : time;
}

/** Joins clauses, as reasons are worded, into one sentence each. */
export function toSentences(...clauses: readonly ReportText[]): ReportText {
  const sentences = clauses.map((clause) => {
    const [first = '', ...rest] = textParts(clause);
    const parts = [typeof first === 'string' ? beginSentence(first) : first, ...rest];
    const last = parts.at(-1);
    if (typeof last !== 'string' || last === '') return reportText`${parts}.`;
    return reportText`${[...parts.slice(0, -1), endSentence(last)]}`;
  });
  return sentences.reduce((joined, sentence) => reportText`${joined} ${sentence}`);
}

/** Empty ones are left out. */
export function joinSentences(sentences: readonly ReportText[]): ReportText {
  const [first = '', ...rest] = sentences.filter(({ length }) => length > 0);
  return rest.reduce((joined, next) => reportText`${joined} ${next}`, first);
}

/** Only a part of its own begins a new line. A line break within a sentence, such as a quoted error, is shown as a space. */
export const NEW_LINE = '\n';

/** Each text gets a line of its own. Empty ones are left out. */
export function joinLines(texts: readonly ReportText[]): ReportText {
  const lines = texts.filter(({ length }) => length > 0);
  if (lines.length <= 1) return lines[0] ?? '';
  return lines.flatMap((line) => [NEW_LINE, ...textParts(line)]).slice(1);
}

export function splitLines(text: ReportText): ReportText[] {
  const lines: TextPart[][] = [[]];
  for (const part of textParts(text))
    if (part === NEW_LINE) lines.push([]);
    else lines.at(-1)!.push(part);
  return lines;
}

export function textParts(text: ReportText): readonly TextPart[] {
  return typeof text === 'string' ? [text] : text;
}

export function formatText(text: ReportText, zone: string): string {
  return textParts(text)
    .map((part) => formatPart(part, zone))
    .join('');
}

export function formatPart(part: TextPart, zone: string): string {
  if (typeof part === 'string') return withoutNoReason(part);
  if ('at' in part) return formatInstant(new Date(part.at), zone);
  if ('day' in part) return formatDay(new Date(part.day), zone);
  return part.label;
}
