/**
 * What each host of a site's job has and lacks, with one row for each job, work and host. `host-rows.lua` writes the rows,
 * in the same scripts as the steps and the ends of runs. A row names runs, which have the options, and expires with them.
 */
import { isDeepStrictEqual } from 'node:util';
import type { EpochMs } from '../../../common/time/instant.ts';
import { type OwnOptions, optionText } from '../../reports/options-line.ts';
import { defineTable } from '../table-name.ts';
import type { Note } from './records.ts';
import type { OptionValues } from './run-options.ts';

export type HostSelection = { readonly noun: string; readonly names: readonly string[] };

/** The hosts that a real run has selected, by its id. The script that ends the run reports on those that it has not. */
export const SELECTED_HOSTS = defineTable<HostSelection>('selected hosts');

/** These say where and when a run works, and not what it changes. */
const OPTIONS_OF_THE_START: ReadonlySet<string> = new Set(['onlyHosts', 'outsideWindow']);

/** See `choicesOf`. Only a scheduled run has a `schedule`, which is empty if that has no name. */
export interface Work {
  readonly schedule?: string | undefined;
  readonly choices: Readonly<Record<string, string | undefined>>;
}

interface RunAt {
  readonly run: string;
  readonly at: EpochMs;
}

/** `unreached`: the run stopped before its turn. `skipped`: anything else has kept the run away, such as its window. */
type Omission = 'unreached' | 'skipped' | NonNullable<Note['heldBy']>;

export interface HostRow {
  readonly work: Work;
  /** The last run that has begun a change there. The scripts keep further fields in it. */
  readonly changed?: RunAt;
  /**
   * The last result. The outcomes are the verdicts of targets. It is `unknown` if a TypeScript job has not succeeded, or if a
   * run with other options has changed the host between two steps of this one.
   */
  readonly last?: RunAt & { readonly outcome: 'done' | 'skipped' | 'failed' | 'interrupted' | 'unknown' };
  /** The run whose change the host should have, until it has it. */
  readonly wanted?: RunAt & { readonly why: 'failed' | 'interrupted' | Omission };
  /** What needs attention, unless it was dismissed. Any success of the same work ends it. */
  readonly open?: RunAt & {
    readonly why: 'failed' | Exclude<Omission, 'skipped'>;
    /** For a failure: when the series began, how many runs have failed, and whether an alert has named the host. */
    readonly since?: EpochMs;
    readonly count?: number;
    readonly isReported?: boolean;
  };
}

export type RowOfHost = HostRow & { readonly host: string };

/** What a run was asked to do. */
export interface RunRequest {
  readonly id: string;
  readonly createdAt: EpochMs;
  readonly work: Work;
  readonly options: OptionValues;
  readonly defaults: OptionValues;
  /** What its requester has set, without the options that only say where and when. */
  readonly own: OwnOptions;
}

/** A later run that has changed hosts which an earlier one has yet to change. */
export interface Overtaking {
  readonly run: RunRequest;
  readonly options: readonly string[];
  readonly hosts: readonly string[];
}

/** The same as `repeats_work` in open-failures.lua. */
export function isSameWork(a: Work, b: Work): boolean {
  if (a.schedule !== undefined && b.schedule !== undefined) return a.schedule === b.schedule;
  return Object.entries(a.choices).every(([name, value]) => (b.choices[name] ?? value) === value);
}

export function withoutOptionsOfTheStart<Value>(
  options: Readonly<Record<string, Value>>,
): Record<string, Value> {
  return Object.fromEntries(Object.entries(options).filter(([name]) => !OPTIONS_OF_THE_START.has(name)));
}

/** A default that only one of the runs knows does not count, because the job has got that option in between. */
export function differingOptions(a: RunRequest, b: RunRequest): string[] {
  const [ofA, ofB] = [a, b].map(({ options, defaults }) => ({ ...defaults, ...options }));
  const isGiven = (name: string): boolean => name in a.options || name in b.options;
  return Object.keys(withoutOptionsOfTheStart({ ...ofA, ...ofB })).filter(
    (name) =>
      (isGiven(name) || (name in a.defaults && name in b.defaults)) &&
      !isDeepStrictEqual(ofA![name], ofB![name]),
  );
}

/** The texts of these options, as far as the run has them. Its own options have their secrets masked. */
export function showOptions({ options, defaults, own }: RunRequest, names: Iterable<string>): OwnOptions {
  const values = { ...defaults, ...options };
  const known = [...names].filter((name) => values[name] !== undefined);
  return Object.fromEntries(known.map((name) => [name, own[name] ?? optionText(values[name])]));
}

/** The later runs that have changed one of the hosts of these rows with other options than `run`. */
export function findOvertakings(
  run: RunRequest,
  rows: readonly RowOfHost[],
  requests: ReadonlyMap<string, RunRequest>,
): Overtaking[] {
  const changed = rows.filter(({ work, changed }) => changed !== undefined && isSameWork(run.work, work));
  return [...Map.groupBy(changed, ({ changed }) => requests.get(changed!.run))].flatMap(([later, its]) => {
    if (later === undefined || later.createdAt <= run.createdAt) return [];
    const options = differingOptions(run, later);
    return options.length === 0
      ? []
      : [{ run: later, options, hosts: [...new Set(its.map(({ host }) => host))] }];
  });
}

/** By host, the other run that has succeeded there with the options of `run`, since `run` was created. */
export function findRepairs(
  run: RunRequest,
  rows: readonly RowOfHost[],
  requests: ReadonlyMap<string, RunRequest>,
): Map<string, string> {
  return new Map(
    rows.flatMap(({ host, work, last }) => {
      const other = requests.get(last?.run ?? '');
      if (last === undefined || other === undefined || other.id === run.id) return [];
      const hasSucceeded = (last.outcome === 'done' || last.outcome === 'skipped') && last.at > run.createdAt;
      const isSame = isSameWork(run.work, work) && differingOptions(run, other).length === 0;
      return hasSucceeded && isSame ? [[host, other.id] as const] : [];
    }),
  );
}
