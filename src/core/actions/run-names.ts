/**
 * Finds the run that a person means by the name of its job, or of what it works on, such as a hypervisor. A command
 * that changes a run never guesses: if several runs fit, it lists them.
 */

import { formatList } from '../../common/format.ts';
import { isSameHost, shortName } from '../../common/names.ts';
import { once } from '../../common/once.ts';
import { childKeysOf, isValidRunId, rootJobOf, shortRunName } from '../../common/run-names.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { Engine } from '../engine/engine.ts';
import { RefusedError } from '../engine/errors.ts';
import type { RecordNotes } from '../engine/execution/execution.ts';
import type { Json, Note } from '../engine/job.ts';
import { canResume, isOver, type RunBrief, type RunRecord } from '../engine/runs/runs.ts';
import { contributions } from '../module-api/contributions.ts';
import type { ReportText } from '../reports/text.ts';
import type { RedisActionContext } from './action.ts';
import { needsAttention, questionsOf, runStateName } from './describe-runs.ts';

export type RunFinder = Pick<Engine, 'runs' | 'control' | 'describeMissingRun' | 'daemonLives'>;

/** What a command does with a run. */
export type RunUse = 'read' | 'resume' | 'cancel' | 'decide' | 'answer' | 'retry';

/** How the activity speaks of a run. */
export interface NamedWork {
  /** Such as `the drain of hv07`. */
  readonly name: string;
  /** For its start. Default: `started`. */
  readonly verb?: string;
  /** The options that hold its times, as they were typed. */
  readonly from?: string | undefined;
  readonly until?: string | undefined;
  readonly by?: string | undefined;
}

/** What a person has done with a run. `did` continues her name. */
export interface RunAction {
  readonly run: Pick<RunRecord, 'id' | 'job' | 'options'> & { readonly notes?: readonly Note[] };
  /** `start`, or the name of the command. */
  readonly kind: string;
  readonly did: ReportText;
  readonly why: string;
}

/** What a module knows about the names of its runs and of their questions. */
export interface RunNames {
  /** By job, the option that names what a run works on. A child run is also known by its key. */
  readonly subjectOptions: Readonly<Record<string, string>>;
  /** Undefined unless the module knows a better name than that of the job. */
  nameWork(job: string, options: Json): NamedWork | undefined;
  /** Adds the action to the histories of the subjects that the run works on. */
  recordAction(context: Pick<RedisActionContext, 'control' | 'by'>, action: RunAction): Promise<void>;
  /** Adds the notes of a run that may make changes to the histories of their subjects. A replay passes them again. */
  recordNotes(
    control: Engine['control'],
    run: Pick<RunRecord, 'id' | 'job'>,
    notes: readonly Note[],
  ): Promise<void>;
  /** The runs that have left a subject of this name failed. They may belong to any job. */
  failedRuns(engine: Pick<Engine, 'control'>, name: string): Promise<string[]>;
  /** The runs whose questions can still be answered, even if they have ended. */
  askingRuns(engine: Pick<Engine, 'control'>): Promise<string[]>;
  /**
   * Ends the work that goes on in the name of a run, even if the run has ended. Returns what to tell the person, or
   * undefined if there is no such work.
   */
  cancelWork(context: RedisActionContext, run: RunRecord, why: string): Promise<string | undefined>;
  /** The names of the questions of a run that nobody has answered yet. */
  openQuestions(engine: Pick<Engine, 'control'>, run: RunBrief): Promise<string[]>;
  /** The question that `typed` stands for. Undefined if the module has none for this run. Throws `RefusedError`. */
  findQuestion(
    engine: Pick<Engine, 'control'>,
    run: RunBrief,
    typed: string,
  ): Promise<{ readonly key: string; readonly question: string } | undefined>;
}

interface NamedRun {
  readonly id: string;
  readonly subject: string | undefined;
  /** Its subject is still failed, whatever other runs have done since. */
  readonly hasOpenFailure?: boolean;
}

const MAX_CANDIDATES = 5;
const NEWEST_TO_READ = 20;

/** For each command that changes a run, whether the command can be applied to a given run. */
const FITS_USE: Readonly<Record<Exclude<RunUse, 'read'>, (run: RunBrief, hasDaemon: boolean) => boolean>> = {
  // Without a daemon, resuming executes any unfinished run in the terminal.
  resume: (run, hasDaemon) =>
    isOver(run.state) ? canResume(run) : run.state === 'needs-decision' || !hasDaemon,
  cancel: ({ state }) => !isOver(state),
  answer: ({ state }) => !isOver(state),
  decide: ({ state }) => state === 'needs-decision',
  retry: (run) =>
    run.acting && run.parent === undefined && (needsAttention(run) || run.state === 'cancelled'),
};

/** The id of the run that `typed` stands for: an id, a name, or the start of an id. Throws `RefusedError`. */
export async function findRun(
  engine: RunFinder,
  typed: string,
  use: RunUse,
  questionKey?: string,
): Promise<string> {
  if (isValidRunId(typed) && (await engine.runs.state(typed)) !== undefined) return typed;
  const allRuns = await listNamedRuns(engine);
  const choice = await chooseRun(engine, await runsCalled(engine, typed, allRuns), use, questionKey);
  if (choice?.kind === 'found') return choice.id;
  if (choice !== undefined) throw new RefusedError(describeChoice(typed, choice));

  const ids = allRuns.map(({ id }) => id);
  const prefixMatches = ids.filter((id) => id.startsWith(typed));
  if (prefixMatches.length === 1) return prefixMatches[0]!;
  // The random end of an id, such as `3f2a`, need not be unique, so only a command that reads accepts it.
  const suffixMatch = use === 'read' ? ids.find((id) => id.endsWith(`-${typed}`)) : undefined;
  if (suffixMatch !== undefined) return suffixMatch;
  if (prefixMatches.length > 1)
    throw new RefusedError(
      `several run ids start with ${typed}: ${formatList(prefixMatches, MAX_CANDIDATES)}`,
    );
  // A similar name would be that of another machine, to which the answer does not apply.
  if (use === 'answer' && !typed.includes('~'))
    throw new RefusedError(
      `Nothing was changed, because no run is waiting for an answer about ${typed}. A restart that has been announced needs no approval. To list the open questions, run: nightshift status`,
    );
  const meant = didYouMean(typed, [...new Set(allRuns.map(nameOf))]);
  const hint = meant === undefined ? 'To list all runs, run: nightshift runs' : `Did you mean ${meant}?`;
  throw new RefusedError(joinClauses(engine.describeMissingRun(typed), hint));
}

/** Returns a function that gives the name of a run if that name finds the same run now, and its id otherwise. */
export function runNamer(engine: RunFinder): (id: string, use: RunUse) => Promise<string> {
  const listRuns = once(() => listNamedRuns(engine));
  return async (id, use) => {
    const allRuns = await listRuns();
    const run = allRuns.find((candidate) => candidate.id === id);
    if (run === undefined) return id;
    const choice = await chooseRun(engine, await runsCalled(engine, nameOf(run), allRuns), use);
    return choice?.kind === 'found' && choice.id === id ? nameOf(run) : id;
  };
}

/** The names that stand for runs, each with the id of its latest run. */
export async function listRunNames(engine: Pick<Engine, 'runs'>): Promise<Map<string, string>> {
  const latest = new Map<string, string>();
  for (const run of await listNamedRuns(engine))
    if (!latest.has(nameOf(run))) latest.set(nameOf(run), run.id);
  return latest;
}

/** What `approve` accepts for each question of the run that is still open. */
export async function listOpenQuestions(engine: Pick<Engine, 'control'>, run: RunRecord): Promise<string[]> {
  const ofModules = (await contributions('runNames')).map((names) => names.openQuestions(engine, run));
  return [...questionsOf(run), ...(await Promise.all(ofModules)).flat()];
}

/** See `RunNames.cancelWork`. */
export async function cancelWork(
  context: RedisActionContext,
  run: RunRecord,
  why: string,
): Promise<string[]> {
  const said = (await contributions('runNames')).map((names) => names.cancelWork(context, run, why));
  return (await Promise.all(said)).filter((text) => text !== undefined);
}

/** See `RunNames.askingRuns`. */
export async function listAskingRuns(engine: Pick<Engine, 'control'>): Promise<string[]> {
  return (
    await Promise.all((await contributions('runNames')).map((names) => names.askingRuns(engine)))
  ).flat();
}

/** The run that has an open question of this name. Undefined if there is none, or if `typed` names a run. */
export async function findAskingRun(engine: RunFinder, typed: string): Promise<string | undefined> {
  const allRuns = await listNamedRuns(engine);
  if (allRuns.some(({ id }) => id.startsWith(typed)) || (await runsCalled(engine, typed, allRuns)).length > 0)
    return undefined;
  const asking: RunBrief[] = [];
  const waiting = await engine.runs.list({ state: 'waiting', limit: allRuns.length });
  for (const id of new Set([...waiting.map((run) => run.id), ...(await listAskingRuns(engine))])) {
    const run = await engine.runs.get(id);
    if (run !== undefined && (await listOpenQuestions(engine, run)).includes(typed)) asking.push(run);
  }
  if (asking.length <= 1) return asking[0]?.id;
  throw new RefusedError(
    [
      `Nothing was changed, because ${asking.length} runs are asking about ${typed}. Put one of these IDs before it:`,
      ...asking.map(({ id }) => `  ${id}`),
    ].join('\n'),
  );
}

/** See `RunNames.recordNotes`. */
export async function loadNoteRecorder(engine: () => Pick<Engine, 'control'>): Promise<RecordNotes> {
  const modules = await contributions('runNames');
  return async (run, notes) => {
    for (const names of modules) await names.recordNotes(engine().control, run, notes);
  };
}

/** See `RunNames.subjectOptions`. */
export async function listSubjectOptions(): Promise<Map<string, string>> {
  return new Map(
    (await contributions('runNames')).flatMap(({ subjectOptions }) => Object.entries(subjectOptions)),
  );
}

/** Newest first. */
async function listNamedRuns({ runs }: Pick<Engine, 'runs'>): Promise<NamedRun[]> {
  const subjectOptionByJob = await listSubjectOptions();
  const allRuns = (await runs.ids()).map((id) => {
    const job = rootJobOf(id);
    const keys = childKeysOf(id);
    return { id, job, subject: keys.at(-1) };
  });
  const withOption = allRuns.filter(
    ({ job, subject }) => subject === undefined && subjectOptionByJob.has(job),
  );
  const options = await runs.optionsOf(withOption.map(({ id }) => id));
  for (const [i, run] of withOption.entries()) {
    const value = options[i]?.[subjectOptionByJob.get(run.job)!];
    if (typeof value === 'string' && isValidRunId(value)) run.subject = value;
  }
  return allRuns;
}

function nameOf({ id, subject }: NamedRun): string {
  return subject ?? shortRunName(id);
}

async function runsCalled(
  engine: RunFinder,
  name: string,
  allRuns: readonly NamedRun[],
): Promise<NamedRun[]> {
  const ofJob = new Set(isValidRunId(name) ? await engine.runs.ids(name) : []);
  const ofModules = (await contributions('runNames')).map((names) => names.failedRuns(engine, name));
  const failed = new Set((await Promise.all(ofModules)).flat());
  const laterTries = await readLaterTries(engine, name, allRuns);
  return allRuns.flatMap(({ id, subject: key }) => {
    const subject = laterTries.get(id) ?? key;
    const isCalled = ofJob.has(id) || failed.has(id) || (subject !== undefined && isSameHost(subject, name));
    return isCalled ? [{ id, subject, hasOpenFailure: failed.has(id) }] : [];
  });
}

/**
 * The subjects of the runs for `name` whose keys say more than that, by id. Only its options tell a second try such as
 * `hv07-again` from the run for another host such as `hv07-b`. They are large, so few are read.
 */
async function readLaterTries(
  { runs }: RunFinder,
  name: string,
  allRuns: readonly NamedRun[],
): Promise<Map<string, string>> {
  const start = shortName(name).toLowerCase();
  const similar = allRuns.filter(({ subject = '' }) =>
    ['-', '.'].some((separator) => subject.toLowerCase().startsWith(start + separator)),
  );
  const briefs = await runs.briefs(similar.map(({ id }) => id));
  const options = await runs.optionsOf(briefs.map(({ id }) => id));
  const subjectOptionByJob = await listSubjectOptions();
  return new Map(
    briefs.flatMap(({ id, job }, i) => {
      const subject = options[i]?.[subjectOptionByJob.get(job) ?? ''];
      return typeof subject === 'string' && isSameHost(subject, name) ? [[id, subject] as const] : [];
    }),
  );
}

/**
 * Apart from `found`, these are the reasons to refuse a name:
 * - `ambiguous`: Several runs fit.
 * - `superseded`: The runs that fit have ended, and a later run has done their work.
 * - `planned`: The runs that fit are waiting for their start time, and another run is probably meant.
 */
type Choice =
  | { readonly kind: 'found'; readonly id: string }
  | { readonly kind: 'ambiguous' | 'superseded' | 'planned'; readonly runs: readonly RunBrief[] };

/** Returns undefined if `named` is empty. If no run fits, it returns the latest, so that the action says why it refuses. */
async function chooseRun(
  engine: RunFinder,
  named: readonly NamedRun[],
  use: RunUse,
  questionKey?: string,
): Promise<Choice | undefined> {
  if (named[0] === undefined) return undefined;
  const latest: Choice = { kind: 'found', id: named[0].id };
  if (use === 'read') {
    const newest = await engine.runs.briefs(named.slice(0, NEWEST_TO_READ).map(({ id }) => id));
    const meant = newest.find((run) => !isPlannedBehindOtherRun(run, newest));
    return meant === undefined ? latest : { kind: 'found', id: meant.id };
  }

  const runs = await engine.runs.briefs(named.map(({ id }) => id));
  const hasDaemon = use !== 'resume' || (await engine.daemonLives());
  const stillAsking = use === 'answer' ? await listAskingRuns(engine) : [];
  const fitting = runs.filter((run) => FITS_USE[use](run, hasDaemon) || stillAsking.includes(run.id));
  if (fitting.length === 0) return latest;

  const failures = fitting.filter(({ id }) => named.some((run) => run.id === id && run.hasOpenFailure));
  if (use === 'resume' && failures.length === 1 && fitting.every(({ state }) => isOver(state)))
    return { kind: 'found', id: failures[0]!.id };

  const superseded = findSuperseded(runs, new Map(named.map(({ id, subject }) => [id, subject])));
  const current = fitting.filter(({ id }) => !superseded.has(id) || stillAsking.includes(id));
  if (current.length === 0) return { kind: 'superseded', runs: fitting };
  const started = current.filter((run) => !isPlannedBehindOtherRun(run, runs));
  if (started.length === 0) return { kind: 'planned', runs: current };
  const asking = started.filter(({ questions }) => questions?.some(({ key }) => key === questionKey));
  const candidates = asking.length > 0 ? asking : started;
  return candidates.length === 1
    ? { kind: 'found', id: candidates[0]!.id }
    : { kind: 'ambiguous', runs: candidates };
}

/** Whether a run is planned for later, and another one has been at work since. People then mean that other run. */
function isPlannedBehindOtherRun(run: RunBrief, runs: readonly RunBrief[]): boolean {
  const isPlanned = ({ waiting }: RunBrief) => waiting?.code === 'start-time';
  const hasWorkedSince = ({ endedAt }: RunBrief) => endedAt === undefined || endedAt >= run.createdAt;
  return isPlanned(run) && runs.some((other) => !isPlanned(other) && hasWorkedSince(other));
}

/** The runs that have ended, and whose job has since succeeded for the same subject. `runs` are newest first. */
function findSuperseded(
  runs: readonly RunBrief[],
  subjects: ReadonlyMap<string, string | undefined>,
): Set<string> {
  const [succeeded, superseded] = [new Set<string>(), new Set<string>()];
  for (const { id, job, state, acting } of runs) {
    const work = `${job} ${subjects.get(id) ?? ''}`;
    if (isOver(state) && succeeded.has(work)) superseded.add(id);
    if (acting && state === 'succeeded') succeeded.add(work);
  }
  return superseded;
}

function describeChoice(name: string, { kind, runs }: Exclude<Choice, { kind: 'found' }>): string {
  const hidden = runs.length - MAX_CANDIDATES;
  const refusals = {
    ambiguous: `Nothing was changed, because ${name} could mean ${runs.length} runs. Repeat the command with one of these IDs (newest first):`,
    superseded: `Nothing was changed, because a later run of ${name} has succeeded. If you mean an earlier run, repeat the command with its ID:`,
    planned: `Nothing was changed, because ${name} is not running now. If you mean a run that is planned for later, repeat the command with its ID:`,
  };
  return [
    refusals[kind],
    ...runs.slice(0, MAX_CANDIDATES).map((run) => `  ${run.id}  ${runStateName(run)}`),
    ...(hidden > 0 ? [`  and ${hidden} more`] : []),
  ].join('\n');
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** The names by which people refer to its runs and their questions. */
    readonly runNames: RunNames;
  }
}
