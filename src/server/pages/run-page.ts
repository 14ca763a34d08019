/** Data of the page of a run: the same as in `nightshift show` and `nightshift log`. */

import { byName } from '../../common/names.ts';
import { isOver, type RunRecord } from '../../engine/runs.ts';
import {
  formatRequest,
  formatRuntime,
  inZone,
  pendingActions,
  runFacts,
} from '../../operator-actions/describe-runs.ts';
import { logRenderer } from '../../operator-actions/format-log.ts';
import type { ServerContext } from '../context.ts';

const LOG_LINES = 50;
/** How much of the end of the log is read for them. */
const LOG_BYTES = 64 * 1024;

export async function runPage(run: RunRecord, { engine, config, ask }: ServerContext, now: Date) {
  const zone = config.timezone;
  const clock = new Intl.DateTimeFormat('en-GB', { timeZone: zone, timeStyle: 'medium' });
  const { report } = run;
  return {
    run,
    isActive: !isOver(run.state),
    facts: [['asked', formatRequest(run, zone)], ...runFacts(run, { zone, now })],
    needs: pendingActions(run).map((need) => ({ ...need, run: run.id })),
    sheet: report?.sheet && inZone(report.sheet, zone),
    notes: run.notes.toSorted((a, b) => byName(a.subject, b.subject)),
    steps: run.steps.map((step) => ({
      ...step,
      began: clock.format(new Date(step.startedAt)),
      took: formatRuntime(step, now),
    })),
    log: (await ask(() => lastLines(engine, run.id))).flatMap(logRenderer(zone)),
  };
}

/** The end of the log. */
async function lastLines({ logs }: ServerContext['engine'], run: string): Promise<string[]> {
  const { size } = await logs.readMerged(run, 0, 0);
  const from = Math.max(0, size - LOG_BYTES);
  const lines = (await logs.readMerged(run, from, LOG_BYTES)).text.toString().trimEnd().split('\n');
  // The first line is incomplete unless the whole log was read.
  return lines
    .slice(from === 0 ? 0 : 1)
    .filter((line) => line !== '')
    .slice(-LOG_LINES);
}
