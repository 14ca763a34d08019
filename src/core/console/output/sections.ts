/** Divides the output of a run into the steps that its page shows, and chooses the one that is open. */
import { compareText } from '../../../common/text/compare-text.ts';
import { NumberedOutput } from '../../actions/numbered-output.ts';
import type { OutputIndex } from '../../actions/output-index.ts';
import type { OutputSelection } from '../../actions/run-output.ts';
import type { JournalEntry } from '../../engine/job.ts';
import type { RunLogs } from '../../engine/runs/run-log.ts';
import { entryForCell, type HostRow } from '../parts/host-grid.ts';

export interface RunOutput {
  readonly index: OutputIndex;
  readonly journal: readonly JournalEntry[];
}

/** One step on one host, with all its items and attempts. */
export interface OutputSection {
  /** The value of `step` in the address of the page. */
  readonly name: string;
  readonly title: string;
  readonly selection: OutputSelection;
  /** The record that gives the section its state. A resume removes some from the journal, but not their output. */
  readonly entry: JournalEntry | undefined;
  readonly keys: readonly string[];
  readonly output: NumberedOutput;
}

/** The steps that have printed something. Of the steps with a target, a page with a `host` shows all of that host. */
export function listSections(
  logs: RunLogs,
  { index, journal }: RunOutput,
  host: HostRow | undefined,
): OutputSection[] {
  const entries = new Map(journal.map((entry) => [entry.key, entry]));
  const removed = [...index.steps]
    .filter(([key]) => key !== '' && !entries.has(key))
    .map(([key, { host: target, since }]) => {
      const name = target !== undefined && host !== undefined ? key.split(' ')[0] : undefined;
      return { key, name, target, startedAt: since };
    });
  const steps = [...journal, ...removed].filter(
    ({ target }) => host === undefined || target === undefined || target === host.name,
  );
  const byName = Map.groupBy(steps, ({ key, name, target }) =>
    name === undefined ? key : [name, host === undefined && target].filter(Boolean).join(' on '),
  );
  const sections = [...byName].flatMap(([name, members]) => {
    const { key, name: step, target, startedAt } = members[0]!;
    const keys = members.map((member) => member.key);
    const outputs = keys
      .flatMap((one) => index.steps.get(one) ?? [])
      .toSorted((a, b) => compareText(a.since, b.since));
    const cell = target === undefined ? undefined : host?.steps.get(name);
    if (outputs.length === 0 && cell === undefined) return [];
    const records = keys.flatMap((one) => entries.get(one) ?? []);
    const section = {
      name,
      title: step === undefined ? (entries.get(key)?.label ?? key) : name,
      selection: { host: target, step: step ?? key },
      entry: cell ?? (records.length > 0 ? records.reduce(entryForCell) : undefined),
      keys,
      output: new NumberedOutput(logs, index.run, outputs),
    };
    return [{ section, startedAt }];
  });
  return sections.toSorted((a, b) => compareText(a.startedAt, b.startedAt)).map(({ section }) => section);
}

/** The step that has failed the run, or the one that is running, or the first that has failed, or else the latest. */
export function sectionToOpen(
  sections: readonly OutputSection[],
  failedStep: string | undefined,
): OutputSection | undefined {
  return (
    sections.find(({ keys }) => failedStep !== undefined && keys.includes(failedStep)) ??
    sections.findLast(({ entry }) => entry?.state === 'begun') ??
    sections.find(({ entry }) => entry?.state === 'failed') ??
    sections.at(-1)
  );
}
