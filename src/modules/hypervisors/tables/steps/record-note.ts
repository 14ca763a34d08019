/** Adds the note of a run to the history of a hypervisor, for the jobs that write no events of their own. */

import { rootJobOf } from '../../../../common/run-names.ts';
import type { StepScope } from '../../../../core/context.ts';
import type { NotedFacts } from '../../names/event.ts';
import { type HostEvent, hostEventTable, LATEST_NOTES } from '../host-events.ts';
import { setHostEvent } from './record-events.ts';

/** A run has one event for each of its verdicts, so neither its progress nor a replay adds one. */
export function noteKey(run: string, verdict: string): string {
  return `noted ${run} ${verdict}`;
}

/** What a job notes in run after run is one event, which has the times of the first run and the last. */
export async function recordNote(
  scope: Pick<StepScope, 'table' | 'now'>,
  host: string,
  run: string,
  facts: NotedFacts,
): Promise<void> {
  const [events, latestNotes] = [scope.table(hostEventTable(host)), scope.table(LATEST_NOTES)];
  const read = async (key?: string) => (key && (await events.get(key))) as HostEvent<'noted'> | undefined;
  const [key, series] = [noteKey(run, facts.verdict), `${host} ${rootJobOf(run)}`];
  const own = await read(key);
  if (own !== undefined) return events.set(key, { ...own, facts: { ...own.facts, ...facts } });

  const lastKey = await latestNotes.get(series);
  const last = await read(lastKey);
  const isRepeated = last?.facts.verdict === facts.verdict && last.facts.why === facts.why;
  // The IDs of a job's runs are in the order of their starts, and the later run stands for this one.
  if (isRepeated && last.run! > run) return;
  if (isRepeated) events.delete(lastKey!);
  const firstAt = isRepeated ? (last.facts.firstAt ?? last.at) : undefined;
  latestNotes.set(series, key);
  const at = scope.now().getTime();
  await setHostEvent(scope, host, key, { at, run, code: 'noted', facts: { ...facts, firstAt } });
}
