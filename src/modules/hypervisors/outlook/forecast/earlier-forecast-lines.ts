/** The forecasts in the journals of earlier releases have only lines, and no sections. */

import type { ReportSection } from '../../../../core/reports/report.ts';

export function sectionsFromLines(lines: readonly string[]): ReportSection[] {
  return [{ key: 'details', items: lines.map((text) => ({ text })) }];
}
