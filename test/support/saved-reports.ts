/** Saves both reports for auditors when their period has ended, and reads them again later. */
import { DAY_MS } from '../../src/common/time/duration.ts';
import type { RunControl } from '../../src/core/engine/runs/run-control.ts';
import type { RuleEvidence } from '../../src/modules/hypervisors/outlook/standing-rule/rule-evidence.ts';
import type { PatchReport } from '../../src/modules/patching/actions/read-patch-report.ts';
import { PATCH_CASES, PATCH_SERVERS } from '../../src/modules/patching/tables.ts';

/** Its first and its last day. */
type Period = Readonly<Record<'from' | 'to', string>>;

interface Reporter {
  readonly control: () => Pick<RunControl, 'rows'>;
  readonly readEvidence: (period: Period) => Promise<RuleEvidence>;
  readonly readPatchReport: (period: string) => Promise<PatchReport>;
}

interface Saved {
  readonly period: Period;
  readonly evidence: RuleEvidence;
  readonly patches: PatchReport;
  /** The ids of the projects whose figures a scan may still settle. */
  readonly undecided: ReadonlySet<string>;
}

interface Comparison {
  /** Such as `the patch report for 2027-01-11..2027-01-17`. */
  readonly name: string;
  readonly report: 'evidence' | 'patch report';
  readonly before: readonly string[];
  readonly after: readonly string[];
}

const WEEK_MS = 7 * DAY_MS;
const NAMES_AND_CLOSING_DATES = new Set(['closedAt', 'name', 'subject', 'approvedBy']);

const dayOf = (at: number): string => new Date(at).toISOString().slice(0, 10);
const nameOf = ({ from, to }: Period): string => `${from}..${to}`;

export class SavedReports {
  readonly #saved = new Map<string, Saved>();
  readonly #reporter: Reporter;
  readonly #firstMonday: number;

  /** The first week is the one that has `start`, in UTC. */
  constructor(start: number, reporter: Reporter) {
    this.#reporter = reporter;
    this.#firstMonday = Date.parse(dayOf(start - ((new Date(start).getUTCDay() + 6) % 7) * DAY_MS));
  }

  async saveFinishedWeeks(now: number): Promise<void> {
    for (let monday = this.#firstMonday; monday + WEEK_MS <= now; monday += WEEK_MS)
      await this.save(monday, monday + 6 * DAY_MS);
  }

  /** Only the first reading of a period is kept. */
  async save(firstDay: number, lastDay: number): Promise<void> {
    const period = { from: dayOf(firstDay), to: dayOf(lastDay) };
    if (this.#saved.has(nameOf(period))) return;
    const reports = await this.#read(period);
    const undecided = await readUndecidedProjects(reports.patches, this.#reporter.control());
    this.#saved.set(nameOf(period), { period, ...reports, undecided });
  }

  /** The rows that must not have changed, of each report that has or had any. */
  async readAgain(): Promise<Comparison[]> {
    const comparisons: Comparison[] = [];
    for (const [days, { period, undecided, ...before }] of this.#saved) {
      const after = await this.#read(period);
      const rowsOf = {
        evidence: ({ evidence }: typeof after) => listEvidence(evidence),
        'patch report': ({ patches }: typeof after) => listDecided(patches, undecided),
      };
      for (const report of ['evidence', 'patch report'] as const) {
        const name = `the ${report} for ${days}`;
        comparisons.push({ name, report, before: rowsOf[report](before), after: rowsOf[report](after) });
      }
    }
    return comparisons.filter(({ before, after }) => before.length + after.length > 0);
  }

  async #read(period: Period): Promise<Pick<Saved, 'evidence' | 'patches'>> {
    const { readEvidence, readPatchReport } = this.#reporter;
    return { evidence: await readEvidence(period), patches: await readPatchReport(nameOf(period)) };
  }
}

/** The version of an update that was held back may become known later, so it is left out. */
function listEvidence({ updates, fixes }: RuleEvidence): string[] {
  return [...updates, ...fixes].map((row) => JSON.stringify({ ...row, version: undefined })).toSorted();
}

/** A finding is undecided if its absence awaits confirmation, or if it is overdue and no scan has shown that yet. */
async function readUndecidedProjects(
  { overdue }: PatchReport,
  control: Pick<RunControl, 'rows'>,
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

function listDecided(report: PatchReport, undecided: ReadonlySet<string>): string[] {
  const { servers, total, projects, overdue, late, exemptions } = report;
  const isDecided = ({ project }: { project: { id: string } }) => !undecided.has(project.id);
  const parts = {
    total: servers === 0 ? [] : [{ servers, ...(undecided.size === 0 && total) }],
    project: projects.filter((project) => isDecided({ project })),
    overdue: overdue.filter(isDecided),
    late: late.filter(isDecided),
    exemption: exemptions,
  };
  const withoutNames = (key: string, value: unknown) =>
    NAMES_AND_CLOSING_DATES.has(key) ? undefined : value;
  return Object.entries(parts)
    .flatMap(([part, rows]) => rows.map((row) => `${part} ${JSON.stringify(row, withoutNames)}`))
    .toSorted();
}
