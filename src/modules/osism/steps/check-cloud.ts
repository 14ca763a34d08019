/** Checks that an update has left the cloud as healthy as before, with the site's health checks for reboots. */
import { PermanentError } from '../../../common/errors.ts';
import { isMapping } from '../../../common/is-mapping.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context } from '../../../core/context.ts';
import { withFailureHeadline } from '../../../core/steps/failure-headline.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import type { Baseline } from '../../hypervisors/harm/cloud-health/health-check.ts';
import { takeBaseline, whyUnhealthy } from '../../hypervisors/harm/cloud-health/steps/await-health.ts';
import type { HealthCheckSettings } from '../../hypervisors/harm/cloud-health/steps/take-readings.ts';
import { healthCheckSettings } from '../../hypervisors/options/health-options.ts';
import { configuredRules } from '../../hypervisors/options/site-rules.ts';

const UNHEALTHY = 'the update is installed, but the cloud is not healthy';

/** Fails if the cloud is less healthy after `update`. A site that gives Nightshift no access to OpenStack gets a note. */
export async function withHealthCheck<T>(ctx: Context<unknown>, update: () => Promise<T>): Promise<T> {
  // Reboots tolerate a few faults elsewhere in the cloud. An update reaches all of it, so any new fault may be its work.
  const written = configuredRules(ctx).gate;
  const gate = healthCheckSettings.parse({
    errorServers: 0,
    services: 0,
    ...(isMapping(written) && written),
  });
  // A command with a placeholder is about one hypervisor.
  const commands = gate.commands.filter((command) => !JSON.stringify(command).includes('{{'));
  const checking = { ...ctx, options: { gate: { ...gate, commands } } };
  const baseline = await tryStep(() =>
    takeBaseline(checking, 'health before the update', { acceptsAllFaults: true }),
  );
  if (!baseline.ok) {
    ctx.note({ subject: 'health check', verdict: 'skipped', why: baseline.error.message });
    return update();
  }
  const result = await update();
  await withFailureHeadline(
    ctx,
    'The update is installed, but the cloud has not passed its health checks.',
    () => assertHealthy(checking, baseline.value),
  );
  return result;
}

/**
 * A resumed run gets the result of the first check from the journal. The failure is therefore a step of its own, which
 * passes once an operator has resumed the run, and is followed by a second check.
 */
async function assertHealthy(ctx: Context<HealthCheckSettings>, baseline: Baseline): Promise<void> {
  const first = await whyUnhealthy(ctx, 'the cloud', baseline, 'health after the update');
  // `red` is the reason why the health check failed, or null if it passed.
  if (first.why === null) return;
  await ctx.step('verdict on the health after the update', { effect: 'read' }, async ({ resumed }) => {
    if (!resumed)
      throw new PermanentError(joinClauses(UNHEALTHY, first.why!, 'Repair it, and then resume the run'));
  });

  const second = await whyUnhealthy(ctx, 'the cloud', baseline, 'health after the repair');
  if (second.why !== null)
    throw new PermanentError(joinClauses(UNHEALTHY, second.why, 'Repair it, and then tell your customers'));
}
