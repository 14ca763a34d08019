/** Masakari's API: one segment with every hypervisor, the maintenance flag of its hosts, and notifications. */
import { isMapping } from '../../../common/is-mapping.ts';
import type { MasakariNotification, SimulatedHypervisor, SimulatedMasakari } from '../state.ts';
import type { World } from '../world.ts';
import { dispatch, type JsonFields, type Route, type ServiceHandler, type ServiceResponse } from './http.ts';
import type { Keystone } from './keystone.ts';
import { novaTime } from './nova-call.ts';

const SEGMENT = { uuid: '0c5e1b6e-5d0a-4f5b-9c57-1f3f6f0b7a11', name: 'compute', recovery_method: 'auto' };
const NOT_FOUND = {
  status: 404,
  body: { itemNotFound: { code: 404, message: 'The resource could not be found.' } },
};

export function openMasakari(world: World, keystone: Keystone): ServiceHandler {
  return (request) => {
    keystone.check(request);
    const { masakari } = world.state;
    return (masakari && dispatch(routesOf(world, masakari), request)) ?? NOT_FOUND;
  };
}

function routesOf(world: World, masakari: SimulatedMasakari): Route[] {
  const hosts = () => Object.values(world.state.hypervisors).map((each) => hostRow(masakari, each));
  return [
    ['GET', /^\/v1\/segments$/, () => ({ status: 200, body: { segments: [SEGMENT] } })],
    ['GET', /^\/v1\/segments\/[^/]+\/hosts$/, () => ({ status: 200, body: { hosts: hosts() } })],
    [
      'PUT',
      /^\/v1\/segments\/[^/]+\/hosts\/([^/]+)$/,
      ({ body }, id = '') => changeHost(world, masakari, { id, body }),
    ],
    ['GET', /^\/v1\/notifications$/, ({ query }) => listNotifications(world, masakari, query)],
  ];
}

function hostRow({ onMaintenance }: SimulatedMasakari, { id, host }: SimulatedHypervisor): object {
  return { uuid: id, name: host, type: 'COMPUTE', on_maintenance: onMaintenance.includes(host) };
}

function changeHost(
  world: World,
  masakari: SimulatedMasakari,
  { id, body }: { readonly id: string; readonly body: JsonFields },
): ServiceResponse {
  const hypervisor = world.findProvider(id);
  if (hypervisor === undefined) return NOT_FOUND;
  if (masakari.notifications.some(({ status }) => status === 'running')) {
    const message = `Host ${id} can't be updated as it is in-use to process notifications.`;
    return { status: 409, body: { conflictingRequest: { code: 409, message } } };
  }
  const others = masakari.onMaintenance.filter((host) => host !== hypervisor.host);
  const isOn = isMapping(body['host']) && body['host']['on_maintenance'] === true;
  masakari.onMaintenance = isOn ? [...others, hypervisor.host] : others;
  world.changed();
  return { status: 200, body: { host: hostRow(masakari, hypervisor) } };
}

/** Newest first, unless `sort_dir` says otherwise. */
function listNotifications(
  world: World,
  { notifications }: SimulatedMasakari,
  query: URLSearchParams,
): ServiceResponse {
  const since = Date.parse(query.get('generated-since') ?? '') || 0;
  const matches = (field: 'status' | 'type', notification: MasakariNotification) =>
    (query.get(field) ?? notification[field]) === notification[field];
  const rows = notifications
    .filter((each) => each.at >= since && matches('status', each) && matches('type', each))
    .map(({ uuid, type, status, host, payload, at }) => ({
      notification_uuid: uuid,
      type,
      status,
      source_host_uuid: world.hypervisor(host).id,
      payload,
      generated_time: novaTime(at),
    }));
  return { status: 200, body: { notifications: query.get('sort_dir') === 'asc' ? rows : rows.toReversed() } };
}
