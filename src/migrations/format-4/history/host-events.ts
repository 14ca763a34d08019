/** Copies once what release 0.12.0 showed in the history of each hypervisor. The keys are fixed, and the old rows stay. */

import { shortName } from '../../../common/names.ts';
import { rootJobOf } from '../../../common/run-names.ts';
import { type Activity, describeEntries } from '../../../core/actions/activity.ts';
import { type AuditEntry, AuditTrail } from '../../../core/engine/audit-trail.ts';
import type { Json } from '../../../core/engine/job.ts';
import { textParts } from '../../../core/reports/text.ts';
import { DRAIN_JOB } from '../../../modules/hypervisors/names/jobs.ts';
import { findInstalledSystem } from '../../../modules/hypervisors/names/reason.ts';
import { findNewSystem } from '../../../modules/hypervisors/names/update.ts';
import { Verdict } from '../../../modules/hypervisors/names/verdict.ts';
import type { HostEvent } from '../../../modules/hypervisors/tables/host-events.ts';
import { REBOOTS } from '../../../modules/hypervisors/tables/reboots.ts';
import { readStoredRows, type StoredData } from '../../stored-data.ts';
import { type KeyedEvent, keyed, listOldEvents, type OldPast } from './old-host-events.ts';
import type { OldRecord } from './old-rows.ts';
import { readOldMaintenances, readOldNotes } from './read-old.ts';

interface OldSeen {
  readonly answer?: { readonly at: string; readonly need: string; readonly why: string };
}

interface OldMachine {
  readonly boot?: {
    readonly crashes: readonly {
      readonly at: string;
      readonly kind: 'down' | 'rebooted';
      readonly isUncertain?: true;
    }[];
  };
}

export async function copyHostHistories(data: StoredData): Promise<void> {
  const { redis, prefix } = data;
  const seen = await readStoredRows<OldSeen>(data, 'hypervisors');
  const reboots = await readStoredRows<Json>(data, REBOOTS.name);
  const machines = await readStoredRows<OldMachine>(data, 'untried-hosts');
  const maintenances = await readOldMaintenances(data);
  const byWord = await readActsOfPeople(data);
  // A host that has left Nova had no page, but gets one now.
  for (const name of new Set([...seen.keys(), ...maintenances.flatMap(({ hosts }) => Object.keys(hosts))])) {
    const { answer } = seen.get(name) ?? {};
    const events = [
      ...listOldEvents({
        name,
        records: [...(await readStoredRows<OldRecord>(data, `host-records-${name}`)).values()],
        reboot: toOutcome(reboots.get(name)),
        maintenances: maintenances.filter(({ hosts }) => Object.hasOwn(hosts, name)),
        notes: await readOldNotes(data, `hypervisor ${name}`),
      }),
      ...[name, shortName(name)].flatMap((word) => byWord.get(word) ?? []),
      ...(machines.get(name)?.boot?.crashes ?? []).map(({ at, kind, isUncertain }) =>
        keyed(Date.parse(at), { at: Date.parse(at), code: 'crashed', facts: { kind, isUncertain } }),
      ),
    ];
    if (answer !== undefined) {
      const [at, facts] = [
        Date.parse(answer.at),
        { hasAnswered: answer.need !== 'unclear', why: answer.why },
      ];
      events.push(keyed(at, { at, code: 'checked', facts }));
    }
    if (events.length === 0) continue;
    const rows = new Map(events.map(([key, event]) => [key, JSON.stringify(event)]));
    await redis.hset(`${prefix}:table:host-events-${name}`, rows);
    const oldest = events.reduce((least, [, { at }]) => Math.min(least, at), Infinity);
    await redis.hset(`${prefix}:table:host-histories`, name, oldest);
  }
}

function toOutcome(stored: Json | undefined): OldPast['reboot'] {
  if (stored === undefined) return undefined;
  const { at, run, verdict, why, reason, brings } = REBOOTS.fromStored(stored);
  const system = verdict === Verdict.rebooted ? findInstalledSystem(reason) : findNewSystem({ brings });
  return {
    kind: 'outcome',
    at,
    run,
    verdict,
    why,
    reason,
    isReinstallation: system !== undefined || undefined,
  };
}

/** The entries of the activity, by each word that they have. In the ID of a run, a tilde precedes the name of its host. */
async function readActsOfPeople({ redis, prefix, config }: StoredData): Promise<Map<string, KeyedEvent[]>> {
  const query = { all: false, limit: Infinity, matches: isEventOfItsOwn };
  const { entries } = await new AuditTrail(redis, prefix).page(query);
  const described = await describeEntries(entries, config.timezone);
  const byWord = new Map<string, KeyedEvent[]>();
  for (const [i, entry] of entries.entries()) {
    const { act, run, did = '' } = entry;
    const event = keyed(`${Date.parse(entry.at)} ${act}`, toEvent(entry, described[i]!));
    const texts = [act, run, ...textParts(did)].filter((part) => typeof part === 'string');
    for (const word of new Set(texts.flatMap((text) => text.split(/[\s~",]/))))
      byWord.getOrInsert(word, []).push(event);
  }
  return byWord;
}

function toEvent({ at, act, until }: AuditEntry, { by, run, what, why: reason }: Activity): HostEvent {
  const origin = { at: Date.parse(at), by, run: run || undefined };
  if (act.startsWith('delete claims ')) return { ...origin, code: 'unclaimed', facts: { reason } };
  if (!act.startsWith('set claims ')) return { ...origin, code: 'action', facts: { what, reason } };
  return { ...origin, code: 'claimed', facts: { reason, until: until ? Date.parse(until) : undefined } };
}

/** A dry run changes nothing, and a maintenance says itself who has begun it. An expired claim was deleted much later. */
function isEventOfItsOwn({ act, run, by }: AuditEntry): boolean {
  return act !== 'dry run' && !(act === 'create' && rootJobOf(run) === DRAIN_JOB) && by !== 'nightshift';
}
