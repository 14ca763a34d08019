/** Earlier releases stored no due date until an update was running. The open records start from today's due dates. */

import { durationMs } from '../../../common/time/duration.ts';
import { toIso } from '../../../common/time/instant.ts';
import { fixDeadline, type RequiredFixes } from '../../../modules/hypervisors/options/required-fixes.ts';
import { purposeOf } from '../../../modules/hypervisors/tables/disable-reason.ts';
import { markReconstructed, readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';
import type { OldClock } from './evidence.ts';

type Deadlines = {
  readonly patchWithin?: string;
  readonly fixes?: RequiredFixes;
  readonly timezone: string;
};
type Seen = { readonly disabled?: string; readonly servers?: number };
type OpenRecord = Partial<OldClock> & { readonly fix?: string; readonly due: string };

type Evidence = {
  readonly records?: readonly OpenRecord[];
  readonly answer?: {
    readonly verdicts: Readonly<Record<string, { readonly state: string; readonly firstCheckedAt: string }>>;
    readonly updates?: { readonly open: readonly OldClock[]; readonly isWithoutRule?: true };
  };
};

const PROTECTED = new Set(['fixed', 'mitigated', 'not-affected']);

export async function openRecords(data: StoredData): Promise<void> {
  const machines = new Map([
    ...(await readStoredRows<Seen>(data, 'controllers')),
    ...(await readStoredRows<Seen>(data, 'hypervisors')),
  ]);
  if (machines.size > 0) await markReconstructed(data, 'updates');
  await rewriteRows<Evidence>(data, 'fix-evidence', (row, name) => {
    const seen = machines.get(name);
    if (seen === undefined || row.records !== undefined) return row;
    const isOutOfService = isDisabledAndEmpty(seen) || undefined;
    const records = listOpen(row, data.config).map((record) => ({ ...record, isOutOfService }));
    return records.length === 0 ? row : { ...row, records };
  });
}

function isDisabledAndEmpty({ disabled, servers }: Seen): boolean {
  return disabled !== undefined && servers === 0 && purposeOf(disabled) !== 'reservation';
}

function listOpen({ answer }: Evidence, { patchWithin, fixes = {}, timezone }: Deadlines): OpenRecord[] {
  const lacking = Object.entries(fixes).flatMap(([fix, required]) => {
    const verdict = answer?.verdicts[fix];
    if (verdict === undefined || PROTECTED.has(verdict.state)) return [];
    return { fix, firstSeen: verdict.firstCheckedAt, due: toIso(fixDeadline(required, timezone)) };
  });
  if (patchWithin === undefined || answer?.updates === undefined || answer.updates.isWithoutRule)
    return lacking;
  const updates = answer.updates.open.map(({ package: name, version, firstSeen }) => ({
    package: name,
    version,
    firstSeen,
    due: toIso(Date.parse(firstSeen) + durationMs(patchWithin)),
  }));
  return [...updates, ...lacking];
}
