/** Converts what the checks of each machine have shown about its updates and the required fixes. */

import { readStoredRows, rewriteRows, type StoredData } from '../../stored-data.ts';

export type OldClock = {
  readonly package: string;
  readonly version?: string;
  readonly replaces?: string;
  readonly firstSeen: string;
};
type OldAppliedUpdate = Pick<OldClock, 'package' | 'version'>;
type OldVerdict = { readonly firstCheckedAt?: string; readonly since?: string };

type OldEvidence = {
  readonly at?: string;
  readonly answer?: {
    readonly at: string;
    readonly verdicts: Readonly<Record<string, OldVerdict>>;
    readonly updates?: { readonly open: readonly OldClock[] };
  };
};

export async function migrateEvidence(data: StoredData): Promise<void> {
  const applied = await readStoredRows<readonly OldAppliedUpdate[]>(data, 'recent-updates');
  await rewriteRows<OldEvidence>(data, 'fix-evidence', (row, machine) =>
    convertEvidence(row, applied.get(machine) ?? []),
  );
}

/**
 * 0.4.0 dated only the answers of a machine, so its latest answer counts as its latest check.
 * A verdict that does not record its first check gets the earliest check that the row is evidence of.
 */
export function convertEvidence(row: OldEvidence, applied: readonly OldAppliedUpdate[]): OldEvidence {
  const { answer, at = answer?.at } = row;
  if (answer === undefined) return row;
  const verdicts = Object.entries(answer.verdicts).map(([fix, verdict]): [string, OldVerdict] => [
    fix,
    { ...verdict, firstCheckedAt: verdict.firstCheckedAt ?? verdict.since ?? answer.at },
  ]);
  const updates = answer.updates && { ...answer.updates, open: convertClocks(answer.updates.open, applied) };
  return { ...row, at, answer: { ...answer, verdicts: Object.fromEntries(verdicts), updates } };
}

/**
 * 0.5.0 kept a clock for each version of a binary package. This leaves one for each source version, with the earliest
 * `firstSeen`, and none for a rebuild whose source was running already. `clocks` are in the order of `firstSeen`.
 */
export function convertClocks(clocks: readonly OldClock[], applied: readonly OldAppliedUpdate[]): OldClock[] {
  const bySource = new Map<string | OldClock, OldClock>();
  for (const clock of clocks) {
    const { package: name, version, replaces } = clock;
    if (version === undefined || name === 'snapshot') {
      bySource.set(clock, clock);
      continue;
    }
    const source = toSourceVersion(version);
    const running = [replaces, ...applied.filter((one) => one.package === name).map((one) => one.version)];
    if (source !== version && running.some((other) => other && toSourceVersion(other) === source)) continue;
    const key = `${name} ${source}`;
    if (!bySource.has(key)) bySource.set(key, { ...clock, version: source });
  }
  return [...bySource.values()];
}

function toSourceVersion(version: string): string {
  return version.replace(/\+b\d+$/, '');
}
