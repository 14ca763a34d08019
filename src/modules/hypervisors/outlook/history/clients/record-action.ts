/** Adds what a person has done to the histories of the hypervisors that it concerns at that moment. */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { shortName } from '../../../../../common/names.ts';
import { childKeysOf, isInTree } from '../../../../../common/run-names.ts';
import type { RunAction } from '../../../../../core/actions/run-names.ts';
import type { RunControl } from '../../../../../core/engine/runs/run-control.ts';
import { CAMPAIGN_JOB, DRAIN_JOB } from '../../../names/jobs.ts';
import { listWords } from '../../../names/maintenance-name.ts';
import { parseReason } from '../../../tables/disable-reason.ts';
import type { HostEvent, HostEventCode } from '../../../tables/host-events.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { addHostEvent } from '../../../tables/steps/record-events.ts';
import { recordNotes } from './record-notes.ts';

type Deed = { [Code in HostEventCode]: Omit<HostEvent<Code>, 'at' | 'by'> }[HostEventCode];

/** `hosts` are full or short names. Without a `key`, each call is an event of its own. */
export async function recordDeed(
  { control, by }: { readonly control: RunControl; readonly by: string },
  hosts: readonly string[],
  deed: Deed,
  key?: string,
): Promise<void> {
  const known = [...(await control.rows(LAST_SEEN)).keys()];
  const byShortName = Map.groupBy(known, shortName);
  await control.observe(async (scope) => {
    const at = scope.now().getTime();
    for (const name of new Set(hosts.flatMap((typed) => byShortName.get(typed) ?? typed)))
      await addHostEvent(scope, name, key ?? randomUUID(), { ...deed, at, by });
  });
}

const HostOptions = z.object({ hypervisor: z.string(), hosts: z.array(z.string()) }).partial();

/** An action on a run concerns the hypervisors that the run names, and those that it keeps disabled. */
export async function recordDeedOnRun(
  context: Parameters<typeof recordDeed>[0],
  { run, kind, did, why }: RunAction,
): Promise<void> {
  // A maintenance has events of its own for these.
  if (run.job === DRAIN_JOB && (kind === 'start' || kind === 'cancel')) return;
  // A killed run cannot report on the hosts that it has left unfinished, so the engine has noted that for it.
  const interrupted = (run.notes ?? []).filter(({ code }) => code === 'target-interrupted');
  if (kind === 'kill') await recordNotes(context.control, run, interrupted);
  const { hypervisor = '', hosts = [] } = HostOptions.safeParse(run.options).data ?? {};
  const named = new Set([
    ...listWords(hypervisor),
    ...(run.job === CAMPAIGN_JOB ? hosts : []),
    ...childKeysOf(run.id),
  ]);
  const concerned = [...(await context.control.rows(LAST_SEEN))].flatMap(([name, { disabled }]) => {
    const holder = parseReason(disabled)?.run;
    return named.has(name) || named.has(shortName(name)) || (holder && isInTree(holder, run.id)) ? name : [];
  });
  const deed = { run: run.id, code: 'action', facts: { what: did, reason: why } } as const;
  await recordDeed(context, concerned, deed, kind === 'start' ? `start ${run.id}` : undefined);
}
