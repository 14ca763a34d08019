/** The settings by which servers are moved off a hypervisor. */

import type { Settings } from '../../../common/record-type.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { MigrationRules } from '../../openstack/fleet/migration-compatibility.ts';
import type { WatchSettings } from '../harm/lost-servers/judge-servers.ts';
import type { DrainPolicy } from '../obstacles/servers/drain-policy.ts';
import type { drainSettings } from '../options/drain-options.ts';

export interface TargetSettings extends DrainPolicy, MigrationRules {
  /** Hypervisors that are still to be drained themselves. Guests sent there would move twice. */
  readonly avoid: readonly string[];
  /** The drain has `ignoreLimits`, so a stopped image bars no target. */
  readonly mayUseStoppedImage?: boolean | undefined;
  /** When the drained hypervisor takes servers again. Absent for a reboot, which is short. */
  readonly backAt?: EpochMs | undefined;
}

export type MigrateSettings = Settings<typeof drainSettings> & TargetSettings & WatchSettings;
