/** Saves the patch report of each finished week, and checks later that it still says the same. */
import { expect } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { FindingsContext } from '../../../../src/modules/patching/actions/open-findings.ts';
import {
  type PatchReport,
  readPatchReport,
} from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { PATCH_CASES, PATCH_SERVERS } from '../../../../src/modules/patching/tables.ts';

const NAMES_AND_CLOSING_DATES = new Set(['closedAt', 'name', 'subject', 'approvedBy']);

export class WeeklyReports {
  readonly #saved = new Map<string, { report: PatchReport; undecided: Set<string> }>();

  /** Call it after every run. The first call in a week saves the week before. */
  async save(context: FindingsContext): Promise<void> {
    const { now } = context;
    const daysAgo = (days: number) => new Date(now.getTime() - days * DAY_MS).toISOString().slice(0, 10);
    const weekday = now.getUTCDay() || 7;
    const period = `${daysAgo(weekday + 6)}..${daysAgo(weekday)}`;
    if (this.#saved.has(period)) return;
    const report = await readPatchReport({ period }, context);
    this.#saved.set(period, { report, undecided: await readUndecidedProjects(report, context) });
  }

  /** Returns how many rows about late servers were compared. */
  async expectUnchanged(context: FindingsContext): Promise<number> {
    let compared = 0;
    for (const [period, { report, undecided }] of this.#saved) {
      const today = await readPatchReport({ period }, context);
      expect(decidedPartOf(today, undecided), period).toEqual(decidedPartOf(report, undecided));
      compared += report.late.filter(({ project }) => !undecided.has(project.id)).length;
    }
    return compared;
  }
}

/** A finding is undecided if its absence awaits confirmation, or if it is overdue and no scan has shown that yet. */
async function readUndecidedProjects(
  { overdue }: PatchReport,
  { control }: FindingsContext,
): Promise<Set<string>> {
  const [cases, servers] = await Promise.all([control.rows(PATCH_CASES), control.rows(PATCH_SERVERS)]);
  const isUnproven = (server: string, id: string, missedDue = '') =>
    overdue.some((row) => row.server.id === server && row.id === id && missedDue < row.due);
  const undecided = [...cases].filter(([server, history]) =>
    history.cases.some(
      ({ id, missed, missedDue }) => missed !== undefined || isUnproven(server, id, missedDue),
    ),
  );
  return new Set(undecided.map(([id]) => servers.get(id)!.projectId));
}

function decidedPartOf(report: PatchReport, undecided: ReadonlySet<string>) {
  const asLines = (rows: readonly object[]) =>
    rows
      .map((row) =>
        JSON.stringify(row, (key, value) => (NAMES_AND_CLOSING_DATES.has(key) ? undefined : value)),
      )
      .toSorted();
  const isDecided = ({ project }: { project: { id: string } }) => !undecided.has(project.id);
  return {
    servers: report.servers,
    total: undecided.size === 0 ? report.total : undefined,
    projects: asLines(report.projects.filter((project) => isDecided({ project }))),
    overdue: asLines(report.overdue.filter(isDecided)),
    late: asLines(report.late.filter(isDecided)),
    exemptions: asLines(report.exemptions),
  };
}
