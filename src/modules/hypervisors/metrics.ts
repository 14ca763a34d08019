/** Metrics of the fleet and the campaign, from what jobs have stored. Unknown values are left out. */

import type { EpochMs } from '../../common/time/instant.ts';
import type { ExplainContext } from '../../core/actions/explain.ts';
import type { Engine } from '../../core/engine/engine.ts';
import type { AddGauge, Sample } from '../../core/http/module-metrics.ts';
import { readView } from './actions/read-view.ts';
import { engineSource } from './outlook/fleet/engine-source.ts';
import type { FleetView } from './outlook/fleet/fleet-view.ts';
import { isClaimed, readIncidents } from './outlook/fleet/read-incidents.ts';
import type { FixStatus, HostFix } from './outlook/required-fixes/fix-evidence.ts';
import { RULE_STATES } from './outlook/standing-rule/rule-status.ts';
import { FIX_STATES } from './tables/fix-verdict.ts';
import { parseForecastTimes } from './tables/forecasts.ts';

export default async function readMetrics(
  gauge: AddGauge,
  engine: Engine,
  now: Date,
  config: ExplainContext['config'],
): Promise<void> {
  const view = await readView(engine, { config, now });
  const { hypervisors, fixes, rule, forecast } = view;
  gauge(
    'hypervisors',
    'Number of hypervisors by last known state, kernel and availability zone',
    hypervisors.map(({ state, kernel = 'unknown', zone = '' }) => [{ state, kernel, zone }, 1]),
  );
  gauge(
    'hypervisors_failed_unclaimed',
    'Number of failed hypervisors that nobody has claimed since their failure, or whose servers are down',
    ifKnown(await countUnclaimedFailures(engine, view)),
  );
  gauge(
    'hypervisors_seen_timestamp_seconds',
    'When a job last read the list of hypervisors from the cloud',
    timestamp(hypervisors[0]?.seenAt),
  );
  gauge(
    'patch_machines',
    'Number of hypervisors and controllers by their state with regard to patchWithin, such as overdue',
    rule === undefined ? [] : countByState(RULE_STATES, rule.machines),
  );
  gauge(
    'fix_hypervisors',
    'Number of hypervisors by required fix and by their state with regard to it',
    countByFix(fixes, (machine) => !machine.isController),
  );
  gauge(
    'fix_controllers',
    'Number of controllers by required fix and by their state with regard to it',
    countByFix(fixes, (machine) => machine.isController),
  );
  gauge(
    'fix_deadline_timestamp_seconds',
    'The deadline of each required fix',
    fixes.map(({ id, deadline }) => [{ fix: id }, deadline / 1000]),
  );
  gauge(
    'campaign_days_left',
    'Days until all hypervisors that are not blocked are rebooted, counted from the latest forecast',
    ifKnown(forecast?.daysLeft),
  );
  gauge(
    'campaign_blocked_hypervisors',
    'Number of hypervisors that cannot be rebooted until an operator or a server owner acts',
    ifKnown(forecast?.blocked),
  );
  gauge(
    'campaign_on_time',
    '1 if the campaign is expected to meet its deadline, otherwise 0',
    ifKnown(forecast?.onTime),
  );
  gauge(
    'campaign_forecast_timestamp_seconds',
    'When the latest forecast was made',
    timestamp(forecast && parseForecastTimes(forecast).at),
  );
}

async function countUnclaimedFailures(engine: Engine, view: FleetView): Promise<number> {
  const failed = view.hypervisors.filter(({ state }) => state === 'failed');
  if (!failed.some(({ name }) => isClaimed(view, name))) return failed.length;
  const incidents = await readIncidents(engineSource(engine, new Date(view.now)), view);
  const byHost = Map.groupBy(
    incidents.flatMap(({ troubles }) => troubles),
    ({ host }) => host,
  );
  return failed.filter(({ name }) => !byHost.get(name)?.every(({ claim }) => claim !== undefined)).length;
}

function countByFix(fixes: readonly FixStatus[], isCounted: (host: HostFix) => boolean): Sample[] {
  return fixes.flatMap(({ id, hosts }) => countByState(FIX_STATES, hosts.filter(isCounted), { fix: id }));
}

function countByState(
  states: readonly string[],
  machines: readonly { readonly state: string }[],
  labels = {},
): Sample[] {
  return states.map((state) => [
    { ...labels, state },
    machines.filter((machine) => machine.state === state).length,
  ]);
}

function ifKnown(value: number | boolean | null | undefined): Sample[] {
  return value === undefined || value === null ? [] : [[{}, Number(value)]];
}

function timestamp(time: EpochMs | undefined): Sample[] {
  return time === undefined ? [] : ifKnown(time / 1000);
}
