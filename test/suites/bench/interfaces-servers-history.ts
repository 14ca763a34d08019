/** Gives a new site a past, which no benchmark has the time to live through. The daemon must be stopped meanwhile. */
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import { endedRecordsTable, recordKey } from '../../../src/modules/hypervisors/tables/security-updates.ts';
import type { ServerHistory } from '../../../src/modules/patching/findings/finding-history.ts';
import { toIsoSeconds } from '../../../src/modules/patching/findings/finding-lifecycle.ts';
import type { RecordedServer, ServerSpans } from '../../../src/modules/patching/findings/finding-records.ts';
import {
  closedTable,
  PATCH_ARCHIVES,
  PATCH_CASES,
  PATCH_SERVERS,
} from '../../../src/modules/patching/tables.ts';
import { hostName } from './interfaces-daemon.ts';
import type { ServerSite } from './interfaces-servers-site.ts';

const hashOf = (table: string): string => `{nightshift}:table:${table}`;
const daysBefore = (time: string, days: number): string =>
  toIsoSeconds(new Date(Date.parse(time) - days * DAY_MS));

/** The findings become up to 20 days old, so that some are overdue. As many others were closed in the last 30 days. */
export async function addPastOfServers({ redis }: ServerSite): Promise<void> {
  const [cases, servers] = [
    await redis.hgetall(hashOf(PATCH_CASES)),
    await redis.hgetall(hashOf(PATCH_SERVERS)),
  ];
  const writes = redis.pipeline();
  for (const [i, [id, text]] of Object.entries(cases).entries()) {
    const row = JSON.parse(text) as ServerHistory;
    const aged = (days: number) =>
      row.cases.map((one) => ({
        ...one,
        since: daysBefore(one.since, days),
        due: daysBefore(one.due, days),
      }));
    writes.hset(hashOf(PATCH_CASES), id, JSON.stringify({ ...row, cases: aged(i % 21) }));

    const closedAt = daysBefore(toIso(Date.now()), i % 30);
    const { name, projectId, projectName } = JSON.parse(servers[id]!) as RecordedServer;
    const findings = aged((i % 30) + (i % 17)).map(({ id: cve, kind, since, due }) => ({
      id: cve.replace('2026', '2025'),
      kind,
      since,
      due,
      closedAt,
      outcome: 'fixed' as const,
    }));
    const closed: ServerSpans = { id, name, projectId, projectName, findings };
    writes.hset(hashOf(closedTable(closedAt.slice(0, 7))), `${id} ${closedAt}`, JSON.stringify(closed));
    writes.hset(hashOf(PATCH_ARCHIVES), closedAt.slice(0, 7), 'true');
  }
  await writes.exec();
}

/** Each host has had an update every week for a year. */
export async function addPastOfHosts({ redis, hosts }: ServerSite): Promise<void> {
  const writes = redis.pipeline();
  const now = Date.now();
  for (let week = 2; week < 54; week += 1)
    for (let i = 0; i < hosts; i += 1) {
      const firstSeen = now - week * 7 * DAY_MS;
      const version = `6.1.${100 - week}-1`;
      const times = {
        firstSeen,
        due: firstSeen + 14 * DAY_MS,
        runningSince: firstSeen + (1 + (i % 12)) * DAY_MS,
      };
      const record = { machine: hostName(i), package: 'kernel', version, running: version, ...times };
      const { name, toStored } = endedRecordsTable(record.runningSince);
      writes.hset(hashOf(name), recordKey(record), JSON.stringify(toStored(record)));
    }
  await writes.exec();
}
