/** Judges the readings of the health checks together with what is stored about the hosts. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { CLAIMS } from '../../../tables/claims.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { listOnRejectedKernels } from '../../breakers/explained-harm.ts';
import { type RunOfSite, readMaxFailed } from '../../breakers/steps/read-stop-facts.ts';
import { type Baseline, evaluateHealthChecks, type HealthResult, type Readings } from '../health-check.ts';
import { listDownSinceReboot, listIgnoredHosts } from '../rebooted-hosts.ts';
import type { HealthCheckContext } from './take-readings.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

export async function readMachineFacts({ table, now }: Scope) {
  return {
    machines: Object.fromEntries(await table(WATCHED_MACHINES).all()),
    claims: Object.fromEntries(await table(CLAIMS).all()),
    now: now().getTime(),
  };
}

/** A host may be claimed, or its crash may be judged, while the health check is waiting. */
export async function judgeReadings(
  ctx: HealthCheckContext & RunOfSite,
  scope: StepScope,
  readings: Readings,
  baseline: Baseline,
): Promise<readonly HealthResult[]> {
  const { down = [], errors = [] } =
    readings.cloud !== undefined && 'health' in readings.cloud ? readings.cloud.health : {};
  const { gate } = ctx.options;
  // Without servers in ERROR, any limit passes.
  const limits = {
    ...gate,
    errorServers: gate.errorServers ?? (errors.length > 0 ? await readMaxFailed(ctx, scope) : 0),
  };
  if (down.length + errors.length === 0) return evaluateHealthChecks(readings, limits, baseline);
  const machines = await readMachineFacts(scope);
  const excused = listOnRejectedKernels(machines.machines, await scope.table(BREAKERS).all());
  const errorServers = [
    ...baseline.errorServers,
    ...errors.filter(({ hypervisor }) => excused.includes(hypervisor)).map(({ id }) => id),
  ];
  return evaluateHealthChecks(
    readings,
    limits,
    { ...baseline, errorServers },
    {
      downSinceReboot: listDownSinceReboot(down, machines),
      ignoredHosts: [...listIgnoredHosts(machines), ...excused],
    },
  );
}
