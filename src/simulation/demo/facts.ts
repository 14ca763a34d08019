/** Reads what has happened from the tables that the console and the mails also show. */

import { byName } from '../../common/names.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { Engine } from '../../core/engine/engine.ts';
import type { MailReceipt } from '../../core/engine/job.ts';
import { defineTable } from '../../core/engine/table-name.ts';
import { type NightEntry, nightOf, nightTable } from '../../modules/hypervisors/tables/nights.ts';
import { LINKED_MAILS } from '../../modules/openstack/owners/tables.ts';
import type { SimulatorState } from '../cloud/state.ts';
import type { StagedCrash } from './folder.ts';
import type { DemoTimes } from './scenario.ts';

type Release = Readonly<Record<'product' | 'version' | 'state' | 'since' | 'why', string>>;

/**
 * Tables of modules that a site may delete. The rest of the source must compile without those modules, so their
 * declarations cannot be imported. A test compares these copies with them.
 */
export const OPTIONAL_TABLES = {
  releases: defineTable<Release>('releases'),
  patchReceipts: defineTable<MailReceipt>('patch-receipts'),
  patchCases: defineTable<{ readonly cases: readonly { readonly resolvedAt?: string }[] }>('patch-cases'),
};

/** A mail that asks about servers that cannot be migrated. */
export interface OwnerQuestion {
  readonly to: string;
  readonly subject: string;
  readonly at: EpochMs;
  readonly servers: readonly string[];
}

export interface Night {
  readonly date: string;
  readonly entries: readonly NightEntry[];
}

export interface DemoFacts {
  readonly nights: readonly Night[];
  readonly unpatchedServers: number;
  /** When each owner's latest patch notice was delivered. */
  readonly notices: readonly EpochMs[];
  readonly releases: readonly Release[];
  /** By the names of their servers. */
  readonly questions: readonly OwnerQuestion[];
  /** `repeated` counts the servers that Nova was asked more than once to move off that hypervisor in the last night. */
  readonly crash: (StagedCrash & { readonly repeated: number }) | undefined;
}

interface Staging {
  readonly times: DemoTimes;
  readonly crash: StagedCrash | undefined;
  readonly cloud: Pick<SimulatorState, 'migrations'>;
}

export async function readDemoFacts(
  { control }: Engine,
  { times, crash, cloud }: Staging,
): Promise<DemoFacts> {
  const nights = [times.announcement, times.lastNight].map(async (at) => {
    const date = nightOf(new Date(at), times.zone);
    return { date, entries: [...(await control.rows(nightTable(date))).values()] };
  });
  const receipts = [...(await control.rows(OPTIONAL_TABLES.patchReceipts)).values()];
  const questions = [...(await control.rows(LINKED_MAILS)).values()].flatMap(
    ({ to, subject, at, question }) =>
      question?.topic === 'reboot'
        ? [{ to, subject, at: Date.parse(at), servers: question.servers.map(({ name }) => name) }]
        : [],
  );
  const moved = cloud.migrations
    .filter(({ from, createdAt }) => from === crash?.hypervisor && createdAt > times.lastNight)
    .map(({ server }) => server);
  return {
    nights: await Promise.all(nights),
    unpatchedServers: [...(await control.rows(OPTIONAL_TABLES.patchCases)).values()].filter(({ cases }) =>
      cases.some(({ resolvedAt }) => resolvedAt === undefined),
    ).length,
    notices: receipts.filter(({ state }) => state === 'accepted').map(({ at }) => Date.parse(at)),
    releases: [...(await control.rows(OPTIONAL_TABLES.releases)).values()],
    questions: questions.toSorted((a, b) => byName(a.servers.join(), b.servers.join())),
    crash: crash && { ...crash, repeated: moved.length - new Set(moved).size },
  };
}
