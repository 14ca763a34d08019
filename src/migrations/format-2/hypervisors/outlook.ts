/** Converts the plans, the forecasts and the deadlines that releases up to 0.4.0 have stored. */

import type { Json } from '../../../core/engine/job.ts';
import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';

export type OldHypervisor = {
  readonly at: string;
  readonly disabled?: string;
  readonly answer?: { readonly need: string; readonly bootId?: string };
};

type OldReason = { readonly code: string; readonly facts?: Readonly<Record<string, Json>> };

export type OldPlan = {
  readonly why: string;
  readonly bootId: string;
  readonly reasons?: readonly OldReason[];
  readonly at?: string;
  /** The plan skipped the hypervisor while it was disabled. */
  readonly whileDisabled?: true;
};

export type OldForecast = {
  readonly finishAt: string | null;
  readonly undated?: readonly string[];
  readonly lines: readonly string[];
  readonly dates?: Readonly<Record<string, number>>;
  readonly sections?: readonly Json[];
};

type OldDeadline = { readonly due?: readonly string[] };

/** The reasons that only a plan can find. Format 2 stores no others, because the views derive those. */
const PLANNED_CODES = new Set([
  'above-capacity',
  'awaiting-turn',
  'budget',
  'capacity-missing',
  'cell-down',
  'cpu-feature-lost',
  'enabled-during-wait',
  'futile-reboot',
  'harmed-guests',
  'no-departures',
  'no-room',
  'no-safe-target',
  'notice-period',
  'occupied',
  'resized-away',
  'restart-planned',
  'ring',
  'room-in-pieces',
  'room-later',
  'servers-block',
  'stop-refused',
  'too-many-waits',
  'unexplained',
  'window',
]);

export async function migrateOutlook(data: StoredData): Promise<void> {
  const hypervisors = await readStoredRows<OldHypervisor>(data, 'hypervisors');
  const names = [...hypervisors.keys()].toSorted();
  await rewriteRows<OldPlan>(data, 'plan-obstacles', (row, name) => convertPlan(row, hypervisors.get(name)));
  await rewriteRows<OldForecast>(data, 'forecasts', (row) => convertForecast(row, names));
  await migrateDeadlines(data, names);
}

/**
 * An old plan has no time, so its boot ID tells whether it still applies. If so, it holds as of the latest check of the
 * hypervisor. Otherwise it is dropped.
 */
export function convertPlan(row: OldPlan, seen: OldHypervisor | undefined): OldPlan | undefined {
  if (row.at !== undefined) return row;
  const { whileDisabled, ...plan } = row;
  if (seen?.answer?.need !== 'yes' || seen.answer.bootId !== plan.bootId) return undefined;
  if (whileDisabled && seen.disabled === undefined) return undefined;
  const reasons = plan.reasons?.filter(isPlanned) ?? [{ code: 'unexplained', facts: { finding: plan.why } }];
  return { ...plan, reasons, at: seen.at };
}

function isPlanned({ code, facts }: OldReason): boolean {
  return code === 'breaker-open' ? facts?.name === 'live migration' : PLANNED_CODES.has(code);
}

/**
 * An old forecast has only the end of the campaign, which covers every hypervisor that is not listed as undated. Its
 * details stay in `lines`.
 */
export function convertForecast(row: OldForecast, hypervisors: readonly string[]): OldForecast {
  const { finishAt, undated = [] } = row;
  const dates =
    finishAt === null
      ? []
      : hypervisors
          .filter((name) => !undated.includes(name))
          .map((name) => [name, Date.parse(finishAt)] as const);
  return {
    ...row,
    dates: row.dates ?? Object.fromEntries(dates),
    sections: row.sections ?? [],
  };
}

/**
 * An old deadline does not list its hypervisors, so it covers all of them. 0.4.0 also stored the deadlines of fixes in this
 * table. Those are dropped, because they follow from the configuration.
 */
async function migrateDeadlines(data: StoredData, hypervisors: readonly string[]): Promise<void> {
  const ofFixes = new Set<string>();
  for (const [run, { due }] of await readStoredRows<OldDeadline>(data, 'deadlines')) {
    if (due !== undefined) continue;
    const options = await data.redis.hget(`${data.prefix}:run:${run}`, 'options');
    if ((JSON.parse(options ?? '{}') as { readonly fix?: string }).fix !== undefined) ofFixes.add(run);
  }
  await rewriteRows<OldDeadline>(data, 'deadlines', (row, run) =>
    ofFixes.has(run) ? undefined : { ...row, due: row.due ?? hypervisors },
  );
}
