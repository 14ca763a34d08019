/** Checks, before anything is started, that everything the job options rely on is configured. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Context } from '../../../../../core/context.ts';
import type { HealthCheckSettings } from '../../../harm/cloud-health/steps/take-readings.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { selectedSnapshot } from '../../../updates/snapshots/package-snapshot.ts';

/** A defragmentation uses this check too, and its option `parallel` has another type. */
type SharedSettings = Omit<RebootSettings, 'parallel'>;

/**
 * Throws a permanent error that names every option that cannot work. Runs as step `key`, so that a later change of the
 * configuration does not end a run that is under way. Without such options there is no step.
 */
export async function assertConfigured(
  ctx: Context<HealthCheckSettings & Partial<SharedSettings>>,
  key: string,
): Promise<void> {
  const { gate, silences = [], resetIfHung, before = [], snapshot, snapshotProbe, updateProbe } = ctx.options;
  const canUseSnapshot = snapshotProbe !== undefined && selectedSnapshot({ before, snapshot }) !== undefined;
  if (snapshot !== undefined && !canUseSnapshot)
    throw new PermanentError(
      '`snapshot` needs `snapshotProbe`, and a command with {{ snapshot }} in `before`; nothing was started',
    );
  const installsSnapshot = ctx.options.install !== undefined && snapshot !== undefined;
  if (before.length > 0 && updateProbe === undefined && !installsSnapshot)
    throw new PermanentError(
      '`before` needs `updateProbe` to detect when the packages are installed; nothing was started',
    );
  const dependencies = [
    { option: 'gate.prometheus', wanted: gate.prometheus.length > 0, client: 'prometheus' },
    { option: 'gate.alerts', wanted: gate.alerts !== undefined, client: 'alertmanager' },
    { option: 'silences', wanted: silences.length > 0, client: 'alertmanager' },
    { option: 'resetIfHung', wanted: resetIfHung, client: 'bmc' },
  ] as const;
  const wanted = dependencies.filter((dependency) => dependency.wanted);
  if (wanted.length === 0) return;
  await ctx.step(key, { effect: 'read', label: 'Check the settings' }, async () => {
    const missing = wanted.filter(({ client }) => ctx[client] === undefined);
    if (missing.length === 0) return;
    const faults = missing.map(({ option, client }) => `\`${option}\` needs \`${client}\``);
    throw new PermanentError(`${faults.join(', ')}, which is not configured; nothing was started`);
  });
}
