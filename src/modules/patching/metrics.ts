/** Metrics of patch findings, from what the latest poll has stored. */
import type { Engine } from '../../core/engine/engine.ts';
import type { AddGauge } from '../../core/http/module-metrics.ts';
import { readFindingCounts } from './actions/findings.ts';

export default async function readMetrics(gauge: AddGauge, engine: Engine, now: Date): Promise<void> {
  const { findings = [], servers = {} } = (await readFindingCounts(engine.control, now)) ?? {};
  gauge(
    'findings',
    'Number of unresolved patch findings',
    findings.map(({ count, ...labels }) => [labels, count]),
  );
  gauge(
    'servers',
    'Number of servers by patch compliance state',
    Object.entries<number>(servers).map(([state, count]) => [{ state }, count]),
  );
}
