/** Masakari's failover segments, their hosts, and the failures that it is handling. */
import { z } from 'zod';
import type { FailoverHost, HostServices } from '../fleet/host-services.ts';
import { OpenStackError } from './error.ts';
import { hypervisorsByHost } from './hypervisors.ts';
import type { Session } from './session.ts';
import { utc } from './time.ts';

const Named = z.object({ uuid: z.string(), name: z.string() });
const Segments = z.object({ segments: z.array(Named) });
const Hosts = z.object({ hosts: z.array(Named.extend({ on_maintenance: z.boolean() })) });
const Notifications = z.object({ notifications: z.array(z.object({ source_host_uuid: z.string() })) });
const GuestEvents = z.object({
  notifications: z.array(
    z.object({
      generated_time: z.string(),
      payload: z.object({ instance_uuid: z.string().optional(), vir_domain_event: z.string().optional() }),
    }),
  ),
});

/** The monitor reports every event of a guest, but Masakari recovers it only after these. */
const FAILURES: ReadonlySet<unknown> = new Set(['STOPPED_FAILED', 'IO_ERROR_REPORT']);

/** While a segment has a notification in one of these states, Masakari refuses changes to its hosts. */
const UNFINISHED = ['new', 'running', 'error'];

export async function listFailoverHosts(session: Session): Promise<FailoverHost[]> {
  if (!(await session.has('instance_ha'))) return [];
  const { segments } = await get(session, '/segments', Segments);
  const found = [];
  for (const segment of segments)
    found.push(...(await listHosts(session, segment.uuid)).map((host) => ({ segment, host })));
  const hypervisors = await hypervisorsByHost(
    session,
    found.map(({ host }) => host.name),
  );
  return found.map(({ segment, host }) => ({
    id: host.uuid,
    hypervisor: hypervisors.get(host.name) ?? host.name,
    segmentId: segment.uuid,
    segmentName: segment.name,
    onMaintenance: host.on_maintenance,
  }));
}

export async function listRecoveringHosts(session: Session, segmentId: string): Promise<string[]> {
  const failed = new Set<string>();
  for (const status of UNFINISHED) {
    const { notifications } = await get(session, '/notifications', Notifications, { status });
    for (const { source_host_uuid: id } of notifications) failed.add(id);
  }
  if (failed.size === 0) return [];
  return (await listHosts(session, segmentId)).flatMap(({ uuid, name }) => (failed.has(uuid) ? [name] : []));
}

/**
 * Reads one page, which has the oldest 1,000 notifications. Finds none if Masakari does not answer: it admits only
 * administrators, and a site that handles it without Nightshift need not make it reachable.
 */
export async function listFailedGuests(
  session: Session,
  since: string,
): ReturnType<HostServices['failedGuests']> {
  if (!(await session.has('instance_ha'))) return [];
  const query = { type: 'VM', 'generated-since': since, sort_dir: 'asc' };
  try {
    const { notifications } = await get(session, '/notifications', GuestEvents, query);
    return notifications.flatMap(({ generated_time: at, payload }) =>
      payload.instance_uuid !== undefined && FAILURES.has(payload.vir_domain_event)
        ? [{ serverId: payload.instance_uuid, at: utc(at) }]
        : [],
    );
  } catch (error) {
    if (error instanceof OpenStackError) return [];
    throw error;
  }
}

export async function setOnMaintenance(
  session: Session,
  { id, segmentId }: Pick<FailoverHost, 'id' | 'segmentId'>,
  onMaintenance: boolean,
): Promise<void> {
  const path = `/segments/${segmentId}/hosts/${id}`;
  const body = { host: { on_maintenance: onMaintenance } };
  await session({ service: 'instance_ha', method: 'PUT', path, body }, z.unknown());
}

/** One page holds 1,000 rows by default, which is far more than Pacemaker supports in a segment. */
async function listHosts(session: Session, segmentId: string): Promise<z.output<typeof Hosts>['hosts']> {
  return (await get(session, `/segments/${segmentId}/hosts`, Hosts)).hosts;
}

function get<T>(session: Session, path: string, schema: z.ZodType<T>, query?: Record<string, string>) {
  return session({ service: 'instance_ha', method: 'GET', path, ...(query && { query }) }, schema);
}
