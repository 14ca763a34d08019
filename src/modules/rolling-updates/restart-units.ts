/** The command that restarts the units of a cluster member. */
import { asRoot } from '../../core/hosts/as-root.ts';
import type { SystemdUnit } from '../hypervisors/machine/roles/clusters/cluster-member-probe.ts';
import { END_GUARD } from './restart-guard.ts';

/**
 * Starts the restart of units, given as pairs of name and invocation. Skips units that have restarted since. A guard
 * would refuse the restart.
 */
const RESTART = `${END_GUARD}
for pair; do
  unit=\${pair%% *}
  [ "$(systemctl show --value -p InvocationID "$unit")" = "\${pair#* }" ] || continue
  systemctl restart --no-block "$unit" || exit
done`;

/** Does not wait for the restart. Idempotent: two requests cause one restart. */
export function restartRequest(units: readonly SystemdUnit[]): readonly string[] {
  const pairs = units.map(({ name, invocation }) => `${name} ${invocation}`);
  return asRoot(['sh', '-c', RESTART, 'member', ...pairs]);
}
