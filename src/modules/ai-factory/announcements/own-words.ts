/** The text of an announcement as operators see it. No rule understands every wording, so they always get the original. */
import type { ReportSection } from '../../../core/reports/report.ts';
import type { ReleaseRecord } from '../releases/release-record.ts';
import { redactLink } from './links.ts';

const MOST_CHARACTERS = 8000;
const MOST_QUOTED = 3;

/** Without control characters, and without the queries of links, which may be secret. */
export function ownWords(body: string): string {
  const shown = body
    .slice(0, MOST_CHARACTERS)
    .replaceAll(/\b[a-z]{2,10}:\/\/\S+/gi, redactLink)
    .replaceAll(/[^\P{Cc}\n\t]|\p{Cf}/gu, '')
    .replaceAll(/\n{3,}/g, '\n\n');
  return body.length > MOST_CHARACTERS ? `${shown}\n[The rest of the mail is not shown.]` : shown;
}

/** The texts of the announcements of a release: withdrawals and corrections first. */
export function ownWordsSections({ announcements }: Pick<ReleaseRecord, 'announcements'>): ReportSection[] {
  const texts = new Set(announcements.flatMap(({ text }) => text ?? []));
  return [...texts]
    .slice(0, MOST_QUOTED)
    .map((quote) => ({ key: 'announcement', title: 'The announcement says', quote }));
}
