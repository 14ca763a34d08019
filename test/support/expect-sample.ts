/** Compares the output that the manual shows with what the product prints. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { renderReport } from '../../src/core/reports/render-text.ts';
import type { Report } from '../../src/core/reports/report.ts';
import { withShortTimes } from '../../src/core/reports/short-times.ts';
import { summarized } from '../../src/core/reports/summarize.ts';

/** The first block of output below a heading of the manual must be a part of what the product prints, however it is wrapped. */
export function expectSample(page: string, heading: string, printed: string): void {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  const [, sample = 'no sample'] = /```text\n(.+?)\n```/s.exec(text.split(heading)[1] ?? '') ?? [];
  expect.soft(printed.replaceAll(/\s+/g, ' '), `docs/${page}`).toContain(sample.replaceAll(/\s+/g, ' '));
}

/** A report as the command line prints it at that time. */
export function printReport(report: Report, now: number): string {
  const view = { zone: 'UTC', width: 100, now: new Date(now) };
  return renderReport(withShortTimes(summarized(report), view), view).join('\n');
}
