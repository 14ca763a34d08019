/**
 * The one loop behind the daemon's watches. A watch only looks, and says what is due. The loop starts that once, however
 * many daemons are looking and however often they restart, because it remembers nothing outside Redis.
 */

import { createHash } from 'node:crypto';
import { idPrefix, timestampForId } from '../../../common/run-names.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { Json, Mail, Trigger } from '../../../core/engine/job.ts';
import { DISMISSED_FAILURES } from '../../../core/engine/open-failures.ts';
import type { PeriodicTask } from '../../../core/engine/upkeep/periodic-tasks.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { handbackDir, handbackIn } from '../../../core/installation/handback.ts';
import { CLOUD_FAULT, type CloudFault, PRESENT_FAULT } from '../tables/cloud-fault.ts';
import { writeHowToEnable } from '../tables/disable-reason.ts';
import { ERASURES } from '../tables/erasures.ts';
import { HOST_TICKETS, type HostTicket } from '../tables/host-tickets.ts';
import { REPAIR_CHECKS, type RepairCheck } from '../tables/repair-checks.ts';

export interface Watch extends Omit<PeriodicTask, 'work'> {
  /** The most urgent first. A new run deals with all that its watch has seen, so the loop then asks no further. */
  findDue(now: EpochMs): AsyncIterable<Due>;
}

export type Due =
  | DueRun
  /** A run checks where it stands, beginning with this step. It does so once for each key. */
  | {
      readonly kind: 'retry';
      readonly run: string;
      readonly step: string;
      readonly key: string;
      readonly why: string;
    }
  /** Steps with an unknown outcome look for it again. */
  | {
      readonly kind: 'verify';
      readonly run: string;
      readonly steps: readonly string[];
      readonly why: string;
    }
  /** The failure of a run needs no attention any more. */
  | { readonly kind: 'dismiss'; readonly run: string; readonly why: string }
  /** What a failed hypervisor shows now. Without `check`, its failure is over. */
  | { readonly kind: 'repair-check'; readonly hypervisor: string; readonly check?: RepairCheck }
  /** The record of an erasure no longer protects anything. */
  | { readonly kind: 'forget-erasure'; readonly hypervisor: string }
  /** Webhooks and chats hear that a host has failed, or that it is back. */
  | {
      readonly kind: 'open-ticket' | 'close-ticket';
      readonly host: string;
      readonly ticket: HostTicket;
      readonly mail: (Mail & { readonly id: string }) | undefined;
    }
  /** Nova or its message bus has failed. Without `fault`, that is over. */
  | {
      readonly kind: 'cloud-fault';
      readonly fault?: CloudFault;
      readonly mail?: (Mail & { readonly id: string }) | undefined;
    }
  /** Hand-back files belong to a machine, so each daemon corrects its own. */
  | {
      readonly kind: 'write-file';
      readonly run: string;
      readonly hypervisor: string;
      readonly reason: string;
    }
  | { readonly kind: 'delete-file'; readonly run: string; readonly subject: string };

export interface DueRun {
  readonly kind: 'new-run';
  readonly job: string;
  /** Says what the run is for. Without `repeatAfterMs` it is the end of the run's id, and starts only one run ever. */
  readonly key: string;
  /** If the same key is still due after this time, its run has not helped, and another one starts. */
  readonly repeatAfterMs?: number;
  /** The run deals with only a part of what its watch has seen, so the loop asks on. */
  readonly isOneOfMany?: true;
  readonly options: Json;
  readonly trigger: Trigger;
}

/** Daemons that look within the same period of this length derive the same id. */
const PERIOD_MS = 5 * MINUTE_MS;
const BY = 'nightshift';

/** Each watch has a task of its own, so that one whose service hangs delays no other. */
export function keepWatch(
  installation: BackgroundContext,
  createWatch: (installation: BackgroundContext) => Watch,
): PeriodicTask {
  const watch = createWatch(installation);

  async function work(): Promise<void> {
    const engine = installation.engine();
    // Redis has lost data, so the stored work is unknown until an operator accepts that.
    if (engine.doubt !== undefined) return;
    const now = engine.clock.now().getTime();
    for await (const due of watch.findDue(now)) {
      if (due.kind !== 'new-run') await followUp(installation, due);
      else if ((await startOnce(engine, due, now)) && !due.isOneOfMany) return;
    }
  }

  return { what: watch.what, everyMs: watch.everyMs, work };
}

/** Returns false if the key already has its run. The engine creates only one run for an id. */
export async function startOnce(engine: Engine, due: DueRun, now: EpochMs): Promise<boolean> {
  const ids = listRunIds(due, now);
  if ((await engine.runs.briefs(ids)).length > 0) return false;
  const { job, options, trigger } = due;
  await engine.create({ id: ids[0]!, job, options, trigger, acting: true });
  return true;
}

/** The id that the run gets now, followed by those under which it would have been started too recently. */
function listRunIds({ job, key, repeatAfterMs }: DueRun, now: EpochMs): string[] {
  if (repeatAfterMs === undefined) return [idPrefix(job) + key];
  const digest = createHash('sha256').update(key).digest('hex').slice(0, 6);
  const latest = now - (now % PERIOD_MS);
  return Array.from(
    { length: Math.ceil(repeatAfterMs / PERIOD_MS) },
    (_, periodsAgo) =>
      `${idPrefix(job)}${timestampForId(new Date(latest - periodsAgo * PERIOD_MS))}-${digest}`,
  );
}

/** Doing any of this twice is harmless. The engine changes a journal only if nobody else has since it was read. */
async function followUp({ config, engine }: BackgroundContext, due: Exclude<Due, DueRun>): Promise<void> {
  const { control } = engine();
  if (due.kind === 'repair-check')
    return control.setRow(
      { table: REPAIR_CHECKS, key: due.hypervisor, value: due.check },
      { by: '', why: '' },
    );
  if (due.kind === 'forget-erasure')
    return control.setRow({ table: ERASURES, key: due.hypervisor }, { by: '', why: '' });
  if (due.kind === 'cloud-fault') {
    if (due.mail !== undefined) await engine().vitals.post(due.mail);
    return control.setRow({ table: CLOUD_FAULT, key: PRESENT_FAULT, value: due.fault }, { by: '', why: '' });
  }
  if ('ticket' in due) return changeTicket(engine(), due);
  const { run } = due;
  if (due.kind === 'write-file' || due.kind === 'delete-file') {
    const files = handbackIn(handbackDir(config.stateDir), run);
    return due.kind === 'write-file'
      ? writeHowToEnable(files, due.hypervisor, due.reason)
      : files.clear(due.subject);
  }
  const actor = { by: BY, why: due.why };
  if (due.kind === 'dismiss')
    await control.addRow({ table: DISMISSED_FAILURES, key: run, value: run }, actor);
  else if (config.dryRun) return;
  else if (due.kind === 'retry') await control.retry(run, due, actor);
  else await control.verifyAgain(run, due.steps, actor);
}

/** The outbox takes each id once, so a crash before the row is deleted does not repeat the recovery. */
async function changeTicket(
  { control, vitals }: Engine,
  { kind, host, ticket, mail }: Extract<Due, { ticket: HostTicket }>,
): Promise<void> {
  const [row, actor] = [
    { table: HOST_TICKETS, key: host },
    { by: '', why: '' },
  ];
  if (kind === 'open-ticket') {
    await control.addRow({ ...row, value: ticket }, actor, mail);
    return;
  }
  if (mail !== undefined) await vitals.post(mail);
  await control.setRow(row, actor);
}
