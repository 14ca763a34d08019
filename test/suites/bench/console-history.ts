/** Two years in the life of a fleet, for the console's benchmark: a round every fortnight, repairs, outages and claims. */

import type { Redis } from 'ioredis';
import { formatRunId } from '../../../src/common/run-names.ts';
import { DAY_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { Engine } from '../../../src/core/engine/engine.ts';
import { CLAIMS } from '../../../src/modules/hypervisors/tables/claims.ts';
import {
  FINISHED_MAINTENANCES,
  type FinishedMaintenance,
} from '../../../src/modules/hypervisors/tables/finished-maintenances.ts';
import {
  HOST_HISTORIES,
  type HostEvent,
  hostEventTable,
} from '../../../src/modules/hypervisors/tables/host-events.ts';

const DAYS = 730;
const RACK = 20;
const daysAgo = (days: number): number => Date.now() - days * DAY_MS;

export async function storeHistory(
  redis: Redis,
  { control }: Engine,
  names: readonly string[],
): Promise<void> {
  const store = (table: string, rows: (readonly [string, object])[]) =>
    redis.hset(`{nightshift}:table:${table}`, ...rows.flatMap(([key, row]) => [key, JSON.stringify(row)]));
  for (const name of names) {
    await store(
      hostEventTable(name),
      listEvents(name).map((event) => [`${event.code} ${event.at}`, event]),
    );
    await redis.hset(`{nightshift}:table:${HOST_HISTORIES}`, name, daysAgo(DAYS));
  }
  // Each host is repaired once and each rack is switched off twice, which touches all its servers.
  const racks = Array.from({ length: (2 * names.length) / RACK }, (_, i) => {
    const first = (i * RACK) % names.length;
    return names.slice(first, first + RACK);
  });
  const rows = [...names.map((name) => [name]), ...racks].map(finishedMaintenance);
  await store(
    FINISHED_MAINTENANCES,
    rows.map((row) => [row.run, row]),
  );
  // The activity keeps one year, with ten entries for each host.
  for (let i = 0; i < 10 * names.length; i += 1) {
    const request = { hypervisor: names[i % names.length]!, by: 'kim', reason: 'memory test' };
    const row = { table: CLAIMS, key: request.hypervisor, value: { ...request, since: i, until: i } };
    await control
      .via('cli')
      .setRow(row, { by: 'kim', why: request.reason, until: new Date(i).toISOString() });
  }
}

function listEvents(name: string): HostEvent[] {
  return Array.from({ length: DAYS / 14 }, (_, round): HostEvent[] => {
    const at = daysAgo(14 * round + 2);
    const run = `${formatRunId('reboot-hypervisors', new Date(at), '')}~${name}`;
    const [night, why] = [
      new Date(at - DAY_MS).toISOString().slice(0, 10),
      'One server is locked by its owner.',
    ];
    const [origin, kernel] = [
      { at, run, purpose: { work: 'reboot', of: name } } as const,
      `6.1.0-${round}-amd64`,
    ];
    return [
      { at: at - DAY_MS, run, code: 'left-out', facts: { nights: [night], why } },
      { ...origin, code: 'disabled', facts: { why: 'work' } },
      { ...origin, code: 'moved-away', facts: { count: 20 } },
      { ...origin, code: 'installed', facts: { packages: 30, kernel } },
      { ...origin, code: 'reboot-began', facts: { kernel } },
      { at, code: 'booted', facts: { kernel } },
      { ...origin, code: 'enabled', facts: {} },
      { ...origin, at: at + 5 * MINUTE_MS, code: 'rebooted', facts: { why: 'it has passed all 12 checks' } },
    ];
  }).flat();
}

function finishedMaintenance(hosts: readonly string[], i: number): FinishedMaintenance {
  const since = daysAgo(1 + (i % DAYS));
  const [from, endedAt] = [since + 60 * MINUTE_MS, since + 600 * MINUTE_MS];
  const result = { stage: 'back', closedAt: since, endedAt, outcome: 'it has passed all 12 checks' } as const;
  const end = { kind: 'moved', at: from } as const;
  const servers = hosts.flatMap((host) =>
    Array.from({ length: hosts.length > 1 ? 20 : 0 }, (_, n) => [
      crypto.randomUUID(),
      { name: `web-${n}`, host, end },
    ]),
  );
  return {
    run: formatRunId('drain-hypervisor', new Date(since), `-${i}`),
    name: hosts.length > 1 ? `rack-${i}` : hosts[0]!,
    by: 'kim',
    reason: 'work on the hardware',
    since,
    until: endedAt,
    endedAt,
    outage: hosts.length > 1 ? { from, stopAt: from } : undefined,
    hosts: Object.fromEntries(hosts.map((host) => [host, result])),
    servers: Object.fromEntries(servers),
  };
}
