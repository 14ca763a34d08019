/**
 * What libvirt reports on a running live migration. It copies the used part of a local disk first, and reports the
 * memory as 0 of 0 until then.
 */
import type { SimulatedMigration } from './state.ts';
import type { World } from './world.ts';

type Copy = NonNullable<SimulatedMigration['copy']>;

/** In bytes. */
interface CopyReport {
  readonly total: number;
  readonly done: number;
  readonly left: number;
}

const NOTHING: CopyReport = { total: 0, done: 0, left: 0 };
const MIB = 1024 * 1024;
const FIRST_REPORT_MS = 500;
/** For this long, reports show the disk as complete and the memory still as 0 of 0. */
const AFTER_DISK_MS = 2500;
/** Duration of one pass over memory that was written in the meantime. */
const PASS_MS = 7000;

export function progressOf(
  world: World,
  { copy, status, fault }: SimulatedMigration,
): { memory: CopyReport; disk: CopyReport } | undefined {
  if (copy === null || status !== 'running') return undefined;
  if (world.now - (copy.disk ?? copy).since < FIRST_REPORT_MS) return undefined;
  const isBeforeMemory = copy.disk !== undefined && world.now < copy.since + AFTER_DISK_MS;
  return {
    memory: isBeforeMemory ? NOTHING : memoryReport(world, copy, fault),
    disk: diskReport(world, copy),
  };
}

function diskReport({ now }: World, { disk, since: untilMs }: Copy): CopyReport {
  if (disk === undefined) return NOTHING;
  const shareCopied = now >= untilMs ? 1 : (now - disk.since) / (untilMs - disk.since);
  const done = Math.floor(disk.bytes * shareCopied);
  return { total: disk.bytes, done, left: disk.bytes - done };
}

function memoryReport(
  world: World,
  { bytes: total, ms, since }: Copy,
  fault: SimulatedMigration['fault'],
): CopyReport {
  const elapsedMs = world.now - since;
  // Memory that is written during the migration is copied again, so the remainder rises and falls.
  const passProgress = (elapsedMs % PASS_MS) / PASS_MS;
  if (fault === 'never converges' || fault === 'dies when forced' || fault === 'busy') {
    // A guest whose whole memory is copied within Nova's longest pause would always converge.
    const bytesPerSecond = Math.min(world.state.pace.mbPerSecond * MIB, total / 4);
    const done = Math.floor((elapsedMs / 1000) * bytesPerSecond);
    // The amount that the guest dirties during one pass. The remainder stays between this and half of it.
    const dirtyBytes = fault === 'busy' ? 0.18 * bytesPerSecond : 0.3 * total;
    return { total, done, left: Math.max(total - done, Math.floor(dirtyBytes * (1 - passProgress / 2))) };
  }
  const shareCopied = ms === null ? 0 : Math.min(1, elapsedMs / ms);
  const done = Math.floor(total * shareCopied);
  if (fault !== 'saw-tooth') return { total, done, left: total - done };
  const left = Math.min(total, Math.floor(total * (1 - shareCopied) + total * 0.1 * (1 - passProgress)));
  return { total, done: 2 * done, left };
}
