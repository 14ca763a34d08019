/** The state of the installation that every page needs. Pages that are requested together share one reading. */

import type { ActionContext } from '../actions/action.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import type { Mode } from '../engine/runs/run-control.ts';
import type { RunBrief } from '../engine/runs/runs.ts';
import { type InstallationHealth, readInstallationHealth } from '../health/daemon-reports.ts';
import { findUnusedJobs } from '../installation/unused-jobs.ts';
import type { ReportSection } from '../reports/report.ts';
import { type JobSummary, readJobSummaries } from './job-summaries.ts';
import { type OperatorNeed, readNeeds } from './needs.ts';

/** Claims expire without a write, so even an unchanged revision is read again after this time. */
const SHARED_MS = 1000;

/** What the modules add to the overview. A module extends this interface next to its pages. */
export interface ModuleOverview {}

export interface Overview extends ModuleOverview {
  readonly mode: Mode;
  readonly health: InstallationHealth;
  /** Runs that have not ended, by id. */
  readonly open: ReadonlyMap<string, RunBrief>;
  readonly needs: readonly OperatorNeed[];
  readonly summaries: readonly JobSummary[];
  /** Unless this is empty, the site sees nothing of the modules. */
  readonly unusedJobs: ReadonlySet<string>;
}

/** What a module contributes to the overview. It is apart from its pages, which `status` does not load. */
export interface OverviewSource {
  /** State that many pages need. It is read once for all requests that arrive together. */
  overview?(engine: Engine, config: Config): Promise<Partial<ModuleOverview>>;
  /** What is waiting for a person. */
  needs?(engine: Engine, overview: ModuleOverview, config: Config): Promise<OperatorNeed[]>;
  /** Its sections in `nightshift status`. The items of a section with the key `OVERVIEW` join the overview. */
  status?(context: ActionContext, overview: ModuleOverview): Promise<ReportSection[]>;
  /** Whether somebody other than an operator has to act. `status` then does not say that nothing needs attention. */
  isWaitingForPeople?(overview: ModuleOverview): boolean;
  /** The labels of its lines that a long `status` leaves out, the least important first. */
  readonly backgroundLines?: readonly string[];
}

export function overviewReader(
  engine: Engine,
  config: Config,
  modules: readonly OverviewSource[],
): () => Promise<Overview> {
  let cached: { revision: string; at: number; overview: Promise<Overview> } | undefined;
  return async () => {
    const revision = await engine.revision();
    if (cached?.revision !== revision || performance.now() - cached.at > SHARED_MS)
      cached = { revision, at: performance.now(), overview: readOverview(engine, config, modules) };
    return cached.overview;
  };
}

async function readOverview(
  engine: Engine,
  config: Config,
  modules: readonly OverviewSource[],
): Promise<Overview> {
  const [mode, health, open, unusedJobs, parts] = await Promise.all([
    engine.control.mode(),
    readInstallationHealth({ engine, config }),
    engine.runs.open(),
    findUnusedJobs({ engine, config }),
    Promise.all(modules.map(async (module) => module.overview?.(engine, config))),
  ]);
  const moduleOverview: ModuleOverview = Object.assign({}, ...parts);
  const moduleNeeds = await Promise.all(
    modules.map(async (module) => (await module.needs?.(engine, moduleOverview, config)) ?? []),
  );
  const source = { config, now: engine.clock.now().getTime(), overview: moduleOverview };
  const summaries =
    modules.length === 0 || unusedJobs.size > 0
      ? []
      : await readJobSummaries({ ...source, rows: (table) => engine.control.rows(table) });
  const needsOfJobs = summaries.flatMap((summary) => summary.needs ?? []);
  const needs = await readNeeds({ engine, config }, health, open, [...moduleNeeds.flat(), ...needsOfJobs]);
  return {
    ...moduleOverview,
    mode,
    health,
    open: new Map(open.map((run) => [run.id, run])),
    needs,
    summaries,
    unusedJobs,
  };
}

declare module './job-summaries.ts' {
  interface SummarySource {
    /** Absent in the morning mail, whose own report covers what the overview knows. */
    readonly overview?: ModuleOverview;
  }
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    readonly overview: OverviewSource;
  }
}
