/** Counts what a night has rebooted, and what is left after it. */
import type { StepScope } from '../../../../core/context.ts';
import { LAST_SEEN, stillNeedsReboot } from '../last-seen.ts';
import { NIGHTS, nightTable } from '../nights.ts';
import { REBOOTS } from '../reboots.ts';

/** Counts the whole fleet, because a campaign may have been limited to some hosts. */
export async function countNight({ table }: StepScope, date: string): Promise<void> {
  const [seen, reboots, entries] = await Promise.all([
    table(LAST_SEEN).all(),
    table(REBOOTS).all(),
    table(nightTable(date)).all(),
  ]);
  const left = [...seen].filter(([name, row]) => stillNeedsReboot(row, reboots.get(name)));
  const rebooted = [...entries.values()].flatMap((entry) =>
    entry.kind === 'reboot' && entry.verdict === 'done' ? [entry.name] : [],
  );
  table(NIGHTS).set(date, { hypervisors: seen.size, left: left.length, rebooted: new Set(rebooted).size });
}
