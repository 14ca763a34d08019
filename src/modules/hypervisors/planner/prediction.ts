/** Predicted duration of a hypervisor's drain and reboot: the 90th percentile of past ones, and their mean. */
import type { RebootDurations, RebootRecord, RebootRecords } from '../tables/reboots.ts';

/** Measurements replace the estimate once the fleet, or the hypervisor itself, has this many. */
export const ENOUGH_OF_FLEET = 10;
const ENOUGH_OF_ONE_HOST = 3;
/** Once this many drains have been measured and all were faster than estimated, the estimate is lowered. */
const ENOUGH_TO_LEARN = 3;
/** Safety factor while too few drains have been measured. */
const SAFETY_FACTOR = 2;
const RECENT_REBOOTS = 100;
const ASSUMED_BOOT_SECONDS = 600;
/** A longer time includes a wait for a person, and says nothing about the next boot. */
const LONGEST_BOOT_SECONDS = 2 * 3600;

/** What the prediction falls back on where too little has been measured. */
interface SizeEstimate {
  readonly name: string;
  /** The duration of the drain, estimated from the size of its servers. */
  readonly drainSeconds: number;
  /** The longest that a reboot may take. */
  readonly backSeconds: number;
  /** The longest that its reinstallation may take, which comes before the reboot. */
  readonly reinstallSeconds?: number | undefined;
}

export function predictSeconds(records: RebootRecords, estimate: SizeEstimate): number {
  return predictorFor(records)(estimate);
}

/** `predictSeconds` for many hypervisors. */
export function predictorFor(records: RebootRecords): (estimate: SizeEstimate) => number {
  const fleetMeasurements = Object.values(records).flatMap((record) => listPlausibleDurations(record));
  const ratios = fleetMeasurements.flatMap((measurement) =>
    measurement.plannedSeconds > 0 ? [measurement.drainSeconds / measurement.plannedSeconds] : [],
  );
  const factor = learnDrainFactor(ratios);
  const usualBoot =
    fleetMeasurements.length >= ENOUGH_OF_FLEET
      ? percentile90(fleetMeasurements.map(({ bootSeconds }) => bootSeconds))
      : undefined;
  return ({ name, drainSeconds, backSeconds, reinstallSeconds = 0 }) => {
    const ownBootSeconds = listPlausibleDurations(records[name], backSeconds).map(
      ({ bootSeconds }) => bootSeconds,
    );
    const boot =
      ownBootSeconds.length >= ENOUGH_OF_ONE_HOST ? percentile90(ownBootSeconds) : (usualBoot ?? backSeconds);
    return Math.ceil(drainSeconds * factor + reinstallSeconds + boot);
  };
}

function listPlausibleDurations(record: RebootRecord | undefined, bootTimeoutSeconds = 0): RebootDurations[] {
  const longest = Math.max(LONGEST_BOOT_SECONDS, bootTimeoutSeconds);
  return record?.took.filter(({ bootSeconds }) => bootSeconds <= longest) ?? [];
}

/**
 * Returns the factor for the estimate of a drain. `ratios` are the durations of past drains divided by their estimates.
 */
function learnDrainFactor(ratios: readonly number[]): number {
  if (ratios.length >= ENOUGH_OF_FLEET) return percentile90(ratios);
  if (ratios.length < ENOUGH_TO_LEARN) return SAFETY_FACTOR;
  const slowestRatio = Math.max(...ratios);
  return SAFETY_FACTOR * Math.min(1, slowestRatio);
}

export interface AveragePace {
  /** Number of reboots that it is based on. */
  readonly reboots: number;
  /** The part of a drain that does not depend on its size. */
  readonly settleSeconds: number;
  /** Duration of the rest, relative to its estimate by size. */
  readonly drainFactor: number;
  readonly bootSeconds: number;
}

/** The mean of the most recent reboots, so that it follows changes of the settings. */
export function averagePace(records: RebootRecords, settleSeconds: number): AveragePace {
  const recent = Object.values(records)
    .toSorted((a, b) => b.at - a.at)
    .flatMap((record) => listPlausibleDurations(record).slice(-1))
    .slice(0, RECENT_REBOOTS);
  const sum = (field: keyof RebootDurations): number =>
    recent.reduce((total, measurement) => total + measurement[field], 0);
  const copyingSeconds = recent.reduce(
    (total, measurement) => total + Math.max(0, measurement.drainSeconds - settleSeconds),
    0,
  );
  return {
    settleSeconds,
    reboots: recent.length,
    drainFactor: sum('plannedSeconds') > 0 ? copyingSeconds / sum('plannedSeconds') : 1,
    bootSeconds: recent.length > 0 ? sum('bootSeconds') / recent.length : ASSUMED_BOOT_SECONDS,
  };
}

/** The 90th percentile, by nearest rank. */
function percentile90(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.ceil(sorted.length * 0.9) - 1] ?? 0;
}
