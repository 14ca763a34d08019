/** The states that views derive from the row of a maintenance. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { formatText } from '../../../../src/core/reports/text.ts';
import {
  describeHostMaintenance,
  describeMaintenanceState,
  describeServerState,
} from '../../../../src/modules/hypervisors/outlook/maintenances/describe-maintenance.ts';
import {
  hostMaintenanceAt,
  listHostsInTrouble,
  listServerStates,
} from '../../../../src/modules/hypervisors/outlook/maintenances/maintenance-state.ts';
import type {
  MaintainedHost,
  MaintainedServer,
  Maintenance,
} from '../../../../src/modules/hypervisors/tables/maintenances.ts';

const FROM = Date.parse('2027-01-16T05:00Z');
const off = { kind: 'stopped', at: FROM, action: null } as const;

function outage(host: MaintainedHost, server: Partial<MaintainedServer> = {}, other = host): Maintenance {
  const fate = { kind: 'goes-off', cause: { code: 'not-live' } };
  return {
    name: 'rack-a',
    outage: { from: FROM },
    until: FROM + 13 * HOUR_MS,
    hosts: { hv1: host, hv2: other },
    servers: { a: { name: 'db-1', host: 'hv1', fate, ...server } },
  } as unknown as Maintenance;
}

it.for<[string, MaintainedHost, Partial<MaintainedServer>, string]>([
  ['is yet to be stopped', { stage: 'draining' }, {}, 'goes-off'],
  ['has not obeyed its stop yet', { stage: 'shutting-down', refusal: 'it still runs' }, { off }, 'stopping'],
  ['has been seen to stop', { stage: 'shutting-down' }, { off }, 'off'],
  ['was stopped on a host that still runs a guest', { stage: 'not-ready' }, { off }, 'stopping'],
  ['its owner has stopped', { stage: 'ready' }, {}, 'was-off'],
  ['the cut has killed', { stage: 'late' }, { off: { ...off, kind: 'crashed' } }, 'crashed'],
  ['runs again', { stage: 'back' }, { off, end: { kind: 'running', at: FROM } }, 'started'],
  ['never went down', { stage: 'back' }, { end: { kind: 'running', at: FROM } }, 'kept-running'],
])('a server that %s has the right state', ([, host, server, state]) => {
  expect(listServerStates(outage(host, server))[0]?.state).toBe(state);
});

it('hosts that no run has prepared are not ready once their date has come', () => {
  const row = outage({ stage: 'planned' }, {}, { stage: 'ready' });
  expect([listHostsInTrouble(row, FROM), listHostsInTrouble(row, FROM + HOUR_MS)]).toEqual([[], ['hv1']]);
});

it('a summary names the hosts that differ, the end and the servers that are off', () => {
  const row = outage({ stage: 'late' }, { off }, { stage: 'back' });
  expect(formatText(describeMaintenanceState(row, FROM + 20 * HOUR_MS), 'UTC')).toMatch(
    /^In rack-a, hv1 is late and hv2 is back in service\. The outage was to end on Sat 16 Jan.* 18:00.*\. db-1 is off\.$/,
  );
});

it('a planned outage does not say that its host is in service, because something else may have disabled it', () => {
  const row = { ...outage({ stage: 'planned' }), by: 'kim', reason: 'Power' };
  const text = describeHostMaintenance(hostMaintenanceAt(row, 'hv1', FROM - HOUR_MS));
  expect(formatText(text, 'UTC')).toMatch(/^An outage is planned from/);
});

it('an urgent outage names no time for its shutdowns that is before its request', () => {
  const times = { from: FROM, stopAt: FROM - HOUR_MS / 2, closeAt: FROM - HOUR_MS / 10 };
  const row = { ...outage({ stage: 'draining' }), outage: times } as Maintenance;
  const readAt = (now: number) => formatText(describeServerState(listServerStates(row)[0]!, row, now), 'UTC');
  expect(readAt(0)).toContain('04:54');
  expect(readAt(Date.parse('2100-01-01'))).toContain('Its shutdown is due.');
});
