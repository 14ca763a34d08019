/** What arming means for the daemon's own work. Stored work decides what it watches, and arming what it may change. */
import { rootJobOf } from '../../../common/run-names.ts';
import type { Config } from '../../../core/config/read-config.ts';
import { mayDrain } from '../../openstack/clients/may-drain.ts';

/** Whether the daemon may disable a hypervisor or write to owners because of what this run has done. */
export function mayFollowUp(config: Pick<Config, 'dryRun' | 'jobs'>, run: string): boolean {
  return mayDrain(config) || (!config.dryRun && Boolean(config.jobs[rootJobOf(run)]?.armed));
}
