/** A report that is worth reading before its run has ended, because only a slow addition is missing. */
import { isDeepStrictEqual } from 'node:util';
import type { Report, ReportSection } from './report.ts';

const KEY = 'more-to-come';

/** The last section of such a report. The run must replace the report before it ends. */
export function moreToCome(text: string): ReportSection {
  return { key: KEY, text };
}

export function hasMoreToCome(report: Report | undefined): report is Report {
  return report?.sections?.at(-1)?.key === KEY;
}

/** The parts of the `final` report that are new to somebody who has read the `early` one. */
export function whatIsNew(early: Report, final: Report): Report {
  const isNew = (section: ReportSection): boolean =>
    !early.sections?.some((shown) => isDeepStrictEqual(shown, section));
  return {
    ...final,
    headline: final.headline === early.headline ? '' : final.headline,
    sheet: isDeepStrictEqual(final.sheet, early.sheet) ? undefined : final.sheet,
    sections: final.sections?.filter(isNew),
  };
}
