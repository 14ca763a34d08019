/** Reads the steps of a wait as releases up to 0.10.0 have journalled them, and translates them into today's. */

import { definitionsKey } from '../../../core/engine/definition.ts';
import type { StepRecord } from '../../../core/engine/execution/journal.ts';
import type { Json } from '../../../core/engine/job.ts';
import { mappingOf, rawStepsOf } from '../../../core/yaml-jobs/raw-steps.ts';
import { Verdict } from '../../../modules/hypervisors/names/verdict.ts';
import type { StoredData } from '../../stored-data.ts';
import { type Journal, readResult, type StoredRun, withResult } from './stored-runs.ts';

interface JournalledWait {
  readonly journal: Journal;
  /** The name of the hypervisor. */
  readonly name: string;
}

type EndOfWait = { agreed?: { id: string; name: string; askedIn?: Json }[]; why?: string; code?: string };

/** A step without a record is deleted. */
type StepChange = readonly [key: string, record?: string];

const BEGINNING = 'begin to wait for ';
const OBSOLETE =
  /^(begin to wait for|tell the owners on|answers of the owners on|remember who refused on|end of the servers pinned to|place of|ring of|stop waiting for) /;

/** The options of the step `reboot`, if the run is that of a YAML job with such a step. */
export async function readRebootStep({ redis, prefix }: StoredData, run: StoredRun) {
  const text = await redis.hget(definitionsKey(prefix), run.fields.definition ?? '');
  const steps = text === null ? [] : rawStepsOf(mappingOf(JSON.parse(text)).definition);
  const step = steps.find(({ keys }) => 'reboot' in keys);
  return step && mappingOf(step.keys.reboot);
}

/** The hypervisors whose waits have not been translated yet. */
export function listOldWaits(journal: Journal): string[] {
  return [...journal].flatMap(([key, { optional }]) =>
    key.startsWith(BEGINNING) && !optional ? key.slice(BEGINNING.length) : [],
  );
}

export function isPastWait(journal: Journal, name: string): boolean {
  return journal.has(`uncordon ${name}`) || journal.get(`look at ${name} after the wait`)?.state === 'done';
}

/** The consents, or why the wait was given up. */
export async function readEndOfWait(
  data: StoredData,
  run: StoredRun,
  wait: JournalledWait,
): Promise<EndOfWait> {
  const last = listSteps(wait).findLast(([key]) => /^(answers of the owners|end of the servers)/.test(key));
  return mappingOf(last && (await readResult(data, run, last)));
}

/** With these changes, a replay goes on with the wait, or passes it with the outcome that it has had. */
export async function listNewSteps(
  data: StoredData,
  run: StoredRun,
  wait: JournalledWait,
): Promise<StepChange[]> {
  const { journal, name } = wait;
  const [steps, lookKey] = [listSteps(wait), `look at ${name} after the wait`];
  const retire = ([key, record]: readonly [string, StepRecord]): StepChange => {
    const state = record.effect === 'read' && record.state === 'begun' ? 'done' : record.state;
    return [key, JSON.stringify({ ...record, state, optional: true })];
  };
  const retired = steps.filter(([key]) => OBSOLETE.test(key)).map(retire);
  if (!isPastWait(journal, name)) {
    // These follow the wait, so their results may be days old by then.
    const later = ['stop waiting for', 'window for', 'baseline for', 'gate before'].map(
      (words) => `${words} ${name}`,
    );
    return [...retired, ...[...later, lookKey].map((key) => [key] as const)];
  }

  const done = (key: string, value: Json, effect: StepRecord['effect'] = 'read'): StepChange => {
    const record = { ...journal.get(BEGINNING + name)!, effect, state: 'done', optional: true } as const;
    return [key, JSON.stringify(withResult(record, value))];
  };
  const passed = [
    done(`check the wait of ${name}`, { result: null, notes: [] }, 'idempotent'),
    done(`end of the wait of ${name}`, 'over'),
    done(`window for ${name}`, true),
    done(`window after the wait of ${name}`, null),
  ];
  const record = journal.get(lookKey);
  const look = mappingOf(record && (await readResult(data, run, [lookKey, record]))) as Record<string, Json>;
  if (record !== undefined && look.go === true)
    return [
      ...retired,
      ...passed,
      [lookKey, JSON.stringify(withResult(record, { ...look, waitingRun: run.id }))],
      done(`take ${name} after its wait`, { ours: true }, 'idempotent'),
    ];

  const { why = 'its wait was given up', code } = await readEndOfWait(data, run, wait);
  const verdict = code === 'no-reboot-needed' ? Verdict.notNeeded : Verdict.notStarted;
  return [
    ...steps.map(retire),
    ...passed,
    done(lookKey, 'go' in look ? look : { go: false, verdict, why }),
    // The replay enables the hypervisor only if the run has not finished doing so.
    done(`confirm the wait of ${name}`, journal.get(`uncordon ${name}`)?.state !== 'done'),
  ];
}

/** The steps about this hypervisor since its wait began, in their order. */
function listSteps({ journal, name }: JournalledWait): [string, StepRecord][] {
  const first = journal.get(BEGINNING + name)?.n ?? Infinity;
  return [...journal]
    .filter(([key, { n }]) => n >= first && key.split(/[ ,]/).includes(name))
    .toSorted(([, a], [, b]) => a.n - b.n);
}
