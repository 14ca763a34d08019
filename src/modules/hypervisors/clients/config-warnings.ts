/** The warnings of `check-config` about hypervisors. */

import type { Config } from '../../../core/config/read-config.ts';
import { ownServer } from '../../openstack/clients/own-server.ts';
import warnOfDeadlines from '../check-config.ts';
import { warnIfOwnServersUnknown } from './check-own-servers.ts';

export default function listWarnings(config: Config): string[] {
  return [...warnOfDeadlines(config), ...warnIfOwnServersUnknown(config, ownServer())];
}
