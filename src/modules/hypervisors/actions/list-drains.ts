/** The operator action `drains`, which lists the hypervisors of all maintenances with their servers. */

import { z } from 'zod';
import { byName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { defineRedisAction } from '../../../core/actions/action.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { describeServers, formatStaying, STAGE_NAMES } from '../outlook/maintenances/describe-maintenance.ts';
import { hostMaintenanceAt, SERVER_STATES } from '../outlook/maintenances/maintenance-state.ts';
import { listOpenHosts, MaintenanceSchema, toMaintenanceRecord } from '../tables/maintenances.ts';
import { readMaintenances } from '../tables/read-holds.ts';
import { readServersOf } from './maintenance-servers.ts';

const DrainSchema = MaintenanceSchema.extend({
  servers: z
    .array(z.object({ id: z.string(), name: z.string(), state: z.enum(SERVER_STATES) }))
    .describe('The servers of the hypervisor, each with what the maintenance has done to it or will do'),
});

export const LIST_DRAINS = defineRedisAction({
  id: 'drains',
  redis: 'reads',
  route: ['GET', '/drains', 'List hypervisors that are in maintenance, or have a planned outage'],
  result: z.array(DrainSchema),
  job: DRAIN_JOB,
  async run(_, { engine, control, now }) {
    const rows = await readMaintenances(engineSource(engine, now));
    const drains = rows.map(async (row) => {
      const byHost = Map.groupBy(await readServersOf(control, row), ({ host }) => host);
      return listOpenHosts(row).map((host) => ({
        ...toMaintenanceRecord(hostMaintenanceAt(row, host, now.getTime())),
        servers: (byHost.get(host) ?? []).map(({ id, name, state }) => ({ id, name, state })),
      }));
    });
    return (await Promise.all(drains)).flat().toSorted((a, b) => byName(a.hypervisor, b.hypervisor));
  },
  description:
    'Lists the hypervisors that are in maintenance, are being retired or have a planned outage, with their state, the dates and the servers that are left.',
  print(drains) {
    if (drains.length === 0) return ['No hypervisor is in maintenance.'];
    const hasDates = drains.some(({ from }) => from !== null);
    const rows = drains.map(
      ({ hypervisor, state, stage, by, from, until, reason, problem, staying, servers, isRetirement }) => [
        hypervisor,
        from === null ? state : `${STAGE_NAMES[stage]}${isRetirement ? ' (retirement)' : ''}`,
        by,
        ...(hasDates ? [from === null ? null : { at: from }] : []),
        until === null ? null : { at: until },
        joinClauses(reason, problem ?? undefined, describeServers(servers), formatStaying(staying)),
      ],
    );
    return [{ columns: ['hypervisor', 'state', 'by', ...(hasDates ? ['from'] : []), 'until', 'why'], rows }];
  },
});
