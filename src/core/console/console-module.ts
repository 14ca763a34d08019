/** What a module contributes to the web console: its own pages, and its parts of the pages of the core. */

import type { Config } from '../config/read-config.ts';
import type { JournalEntry } from '../engine/job.ts';
import type { RunBrief, RunDetails } from '../engine/runs/runs.ts';
import type { ConsoleAct } from './acts.ts';
import type { ModuleOverview, Overview } from './overview.ts';
import type { BadgeCount, ListItem } from './parts/blocks.ts';
import type { Html, HtmlContent } from './parts/html.ts';
import type { IconName } from './parts/icons.ts';
import type { PageHandler, Visit } from './visit.ts';

export interface ConsoleModule {
  /** By path, as in `/hypervisors/:name`. */
  readonly pages?: Readonly<Record<string, PageHandler>>;
  /** Its entries in the navigation, in the group "Cloud". */
  readonly sections?: readonly Section[];
  /** By the last part of the path of their forms. */
  readonly acts?: Readonly<Record<string, ConsoleAct>>;
  /** Shown below the product's name. */
  subtitle?(config: Config): string | undefined;
  /** Sentences that say what is being worked on, for the forms that stop work. With `run`, only by that run and its children. */
  describeWork?(this: void, overview: ModuleOverview, run?: string): string[];
  /** The values that options of this job have because of other settings, for its form. */
  derivedOptions?(this: void, visit: Visit, job: string): Readonly<Record<string, unknown>>;
  /** Cards across the whole width of the start page. */
  startCard?(visit: Visit): Promise<HtmlContent>;
  /** Cards of half that width. */
  startPage?(visit: Visit): Promise<HtmlContent>;
  /** How the runs of a job are shown, by the name of the job. */
  readonly runViews?: Readonly<Record<string, RunView>>;
  /** How the subjects of notes are shown, by their first word, as in `owner ann@example.org`. */
  readonly subjects?: Readonly<Record<string, SubjectView>>;
  search?(visit: Visit, text: string, limit: number): Promise<SearchResults[]>;
}

export interface Section {
  readonly path: string;
  readonly title: string;
  readonly icon: IconName;
  /** The key that follows `g`. */
  readonly shortcut?: string;
  /** On a phone it has a tab of its own, instead of being behind "More". */
  readonly hasPhoneTab?: boolean;
  /** Its pages by their paths, if it has several. */
  readonly pages?: Readonly<Record<string, string>>;
}

export interface RunView {
  /** What the page of a run shows in addition to the parts that all runs have. */
  sections?(visit: Visit, run: RunDetails, journal: readonly JournalEntry[]): Promise<RunSections>;
  /** The parts of the progress bar of a run that makes changes. */
  progress?(run: RunBrief, overview: Overview): BadgeCount[];
  /** Says who has asked the open run to stop early, if anybody has. */
  stopRequest?(visit: Visit, run: RunBrief): Promise<string | undefined>;
}

export interface RunSections {
  /** A link that follows "Runs" above the title. */
  readonly trail?: HtmlContent;
  /** Shown first, across the whole width. */
  readonly wide?: HtmlContent;
  /** Shown at the top of the main column. */
  readonly main?: HtmlContent;
  /** Shown at the top of the side column. */
  readonly side?: HtmlContent;
}

interface SubjectView {
  /** The path of the subject's own page, if it has one. */
  pageOf?(visit: Visit, name: string): string | undefined;
  /** The link back to the list of such subjects. */
  readonly trail?: Html;
  buttons?(visit: Visit, name: string): HtmlContent | Promise<HtmlContent>;
  /** The answer costs too much to repeat with every change. */
  readonly isStatic?: true;
  /** Shown below the latest note. */
  details?(name: string): HtmlContent;
}

export interface SearchResults {
  readonly title: string;
  readonly items: readonly ListItem[];
  /** The number of matches, if `items` has only the first ones. */
  readonly total?: number;
}

export function runViewOf(modules: readonly ConsoleModule[], job: string): RunView {
  return modules.map(({ runViews }) => runViews?.[job]).find(Boolean) ?? {};
}

export function describeWork({ modules, overview }: Visit, run?: string): string[] {
  return modules.flatMap((module) => module.describeWork?.(overview, run) ?? []);
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** A module's pages in the web console, and what it adds to the pages of the core. */
    readonly pages: ConsoleModule;
  }
}

declare module './visit.ts' {
  interface ConsoleContext {
    readonly modules: readonly ConsoleModule[];
  }
}
