/**
 * Some troubles are known only to the daemon that has them, such as its own full disk. Each daemon reports these in
 * Redis, and in its status file for the case that it cannot reach Redis. `status` and the console show them all.
 */
import { MINUTE_MS } from '../../common/time/duration.ts';
import type { Engine } from '../engine/engine.ts';
import { localDaemons } from '../installation/daemon-status.ts';
import { type HealthSources, readHealth } from './read-health.ts';
import type { Fault, Health, Trouble, Warning } from './trouble.ts';

interface DaemonReport extends Health {
  /** ISO 8601 in UTC. */
  readonly at: string;
}

export interface InstallationHealth {
  readonly faults: readonly (Fault & Trouble)[];
  readonly warnings: readonly (Warning & Trouble)[];
}

/** A daemon that is stuck is not listed as running, but its report counts for this long. */
const FRESH_MS = MINUTE_MS;

/** Every process sees these for itself. A daemon that is leaving needs no attention. */
const NOT_REPORTED: ReadonlySet<Trouble['kind']> = new Set([
  'redis-unreliable',
  'redis-untrusted',
  'leaving',
  'schedules-stopped',
  'relay',
  'no-relay',
  'mails-delayed',
  'mails-dropped',
]);

/** The part of a daemon's health that others have to be told. */
export function toReport({ faults, warnings }: Health): Health {
  const isReported = ({ kind }: Trouble): boolean => !NOT_REPORTED.has(kind);
  return { faults: faults.filter(isReported), warnings: warnings.filter(isReported) };
}

/** Replaces this daemon's report in Redis, and deletes those of daemons that are gone. */
export async function publishReport(engine: Engine, health: Health): Promise<void> {
  const { faults, warnings } = toReport(health);
  const { current, outdated } = await readReports(engine);
  for (const daemon of outdated) await engine.vitals.report(daemon, undefined);
  const report: DaemonReport = { at: engine.clock.now().toISOString(), faults, warnings };
  if (faults.length + warnings.length > 0) await engine.vitals.report(engine.node, JSON.stringify(report));
  else if (current.has(engine.node)) await engine.vitals.report(engine.node, undefined);
}

/** The health of this process, with what the daemons have reported. Each trouble appears once. */
export async function readInstallationHealth(sources: HealthSources): Promise<InstallationHealth> {
  const { engine, config } = sources;
  const [own, { current }, held] = await Promise.all([
    readHealth(sources),
    readReports(engine),
    engine.heldSchedules(),
  ]);
  const inFiles = localDaemons(config.stateDir).flatMap(({ node, faults = [] }) =>
    faults.map((fault) => ({ ...fault, daemon: node })),
  );
  const reports = [...current];
  const faults = [
    ...own.faults,
    ...reports.flatMap(([daemon, report]) => report.faults.map((fault) => ({ ...fault, daemon }))),
    ...inFiles,
    ...held.map(({ daemon, why }) => ({ kind: 'schedules-stopped' as const, why, isStuck: false, daemon })),
  ];
  const warnings = [...own.warnings, ...reports.flatMap(([, report]) => report.warnings)];
  return { faults: distinct(faults, engine.node), warnings: distinct(warnings, engine.node) };
}

async function readReports(
  engine: Engine,
): Promise<{ current: Map<string, DaemonReport>; outdated: string[] }> {
  const stored = Object.entries(await engine.vitals.reports());
  const running = stored.length === 0 ? [] : await engine.daemons();
  const now = engine.clock.now().getTime();
  const current = new Map(
    stored
      .map(([daemon, json]) => [daemon, JSON.parse(json) as DaemonReport] as const)
      .filter(([daemon, { at }]) => running.includes(daemon) || Math.abs(now - Date.parse(at)) < FRESH_MS),
  );
  return { current, outdated: stored.map(([daemon]) => daemon).filter((daemon) => !current.has(daemon)) };
}

/** Keeps the first of those that have the same kind and subject. */
function distinct<T extends Trouble>(troubles: readonly T[], self: string): T[] {
  const subjectOf = (trouble: Trouble): string => {
    if ('machine' in trouble) return trouble.machine;
    return trouble.kind === 'credential-expiring' ? trouble.name : (trouble.daemon ?? self);
  };
  const groups = Map.groupBy(troubles, (trouble) => `${trouble.kind} ${subjectOf(trouble)}`);
  return [...groups.values()].map(([first]) => first!);
}
