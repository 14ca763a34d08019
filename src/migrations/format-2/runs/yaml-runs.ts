/** Lets the runs of YAML jobs that releases up to 0.3.0 have begun continue with today's keys of steps. */

import { createHash } from 'node:crypto';
import { definitionsKey } from '../../../core/engine/definition.ts';
import type { StepRecord } from '../../../core/engine/execution/journal.ts';
import { rawStepsOf } from '../../../core/yaml-jobs/raw-steps.ts';
import { paceOf, type TargetSelection, type Targets } from '../../../core/yaml-jobs/targets/targets.ts';
import type { StoredData } from '../../stored-data.ts';
import {
  forEachRun,
  type Journal,
  mayContinue,
  readJournal,
  readResult,
  type StoredRun,
  withResult,
  writeSteps,
} from './stored-runs.ts';

interface StoredSource {
  readonly definition: { readonly targets?: Targets };
}

type StoredSelection = Omit<TargetSelection, 'warnings'> & Partial<TargetSelection>;

export async function convertYamlRuns(data: StoredData): Promise<void> {
  await forEachRun(data, async (run) => {
    if (!mayContinue(run)) return;
    const text = await data.redis.hget(definitionsKey(data.prefix), run.fields.definition ?? '');
    if (text === null) return;
    const [source, journal] = [JSON.parse(text) as StoredSource, await readJournal(data, run)];
    await startEachTarget(data, run, { source, journal });
    await keepOutputsWhole(data, run, { source, journal });
  });
}

interface YamlRun {
  readonly source: StoredSource;
  readonly journal: Journal;
}

/** Those releases journalled one start for each batch, under the name of its first target. */
async function startEachTarget(
  data: StoredData,
  run: StoredRun,
  { source, journal }: YamlRun,
): Promise<void> {
  const record = journal.get('targets');
  const selection =
    record && ((await readResult(data, run, ['targets', record])) as StoredSelection | undefined);
  if (record === undefined || selection === undefined || selection.warnings !== undefined) return;
  const { order, undecided = 0 } = selection;
  const { places } = paceOf(source.definition.targets, order.length + undecided);
  const steps = new Map<string, StepRecord>([
    ['targets', withResult(record, { ...selection, warnings: [] })],
  ]);
  for (const [position, { name }] of order.entries()) {
    const start = journal.get(`window from ${order[position - (position % places)]!.name}`);
    const label = `Check the maintenance window before ${name}`;
    if (start !== undefined) steps.set(`window from ${name}`, { ...start, target: name, label });
  }
  await writeSteps(data, run, steps);
}

/**
 * Those releases took the whole output of a step as the one item of `forEach`, which today has an item for each line. A
 * run that has begun such a step gets a definition of its own, in which the output is the only entry of a list.
 */
async function keepOutputsWhole({ redis, prefix }: StoredData, run: StoredRun, { source, journal }: YamlRun) {
  const keys = [...journal.keys()].map((key) => key.replace(/^(unless|start|approval) /, ''));
  let isChanged = false;
  for (const step of rawStepsOf(source.definition)) {
    const { name, forEach } = step.keys;
    if (typeof forEach !== 'string' || !/^\s*\{\{\s*steps\.[^.]+\.(?!json\b)/.test(forEach)) continue;
    // A step without a name is called by its type and its position, as in `ssh-2`.
    const isOwn = (label = '') =>
      name === undefined ? label.endsWith(`-${step.index + 1}`) : label === name;
    const own = keys.filter((key) => isOwn(key.split(' ')[0]));
    if (!own.some((key) => key.endsWith(' #1'))) continue;
    // A later release has gone by lines on other targets. The run now asks before it does anything a second time.
    if (own.some((key) => key.endsWith(' line 1'))) await redis.hset(run.key, 'jobChanged', '1');
    else {
      Object.assign(step.keys, { forEach: [forEach] });
      isChanged = true;
    }
  }
  if (!isChanged) return;
  const text = JSON.stringify(source);
  const definition = `sha256:${createHash('sha256').update(text).digest('hex')}`;
  await redis.hset(definitionsKey(prefix), definition, text);
  await redis.hset(run.key, 'definition', definition);
}
