/** Nova API: version documents, and all routes below `/v2.1`. */

import type { World } from '../world.ts';
import { dispatch, type ServiceHandler, type ServiceRequest, type ServiceResponse } from './http.ts';
import type { Keystone } from './keystone.ts';
import { actionRoutes } from './nova-actions.ts';
import { minorOf, NEWEST_MINOR, type SignedIn } from './nova-call.ts';
import { diagnosticsRoutes } from './nova-diagnostics.ts';
import { groupRoutes } from './nova-groups.ts';
import { hypervisorRoutes } from './nova-hypervisors.ts';
import { instanceActionRoutes } from './nova-instance-actions.ts';
import { migrationRoutes } from './nova-migrations.ts';
import { quotaRoutes } from './nova-quotas.ts';
import { serverRoutes } from './nova-servers.ts';
import { serviceRoutes } from './nova-services.ts';

export function openNova(world: World, keystone: Keystone): ServiceHandler {
  const as: SignedIn =
    (answer) =>
    (ask, ...caught) =>
      answer({ ...ask, token: keystone.check(ask), minor: minorOf(ask) }, ...caught);
  const parts = [
    serverRoutes,
    diagnosticsRoutes,
    actionRoutes,
    instanceActionRoutes,
    migrationRoutes,
    hypervisorRoutes,
    serviceRoutes,
    groupRoutes,
    quotaRoutes,
  ];
  const routes = parts.flatMap((part) => part(world, as));

  return async (ask) => {
    if (ask.path === '' || ask.path === '/') return { status: 200, body: { versions: [version(ask)] } };
    if (/^\/v2\.1\/?$/.test(ask.path)) return { status: 200, body: { version: version(ask) } };
    const below = { ...ask, path: ask.path.replace(/^\/v2\.1/, '').replace(/\/$/, '') };
    const reply = (await dispatch(routes, below)) ?? notHere(keystone, below);
    const spoken = `compute 2.${minorOf(ask)}`;
    return {
      ...reply,
      headers: { 'openstack-api-version': spoken, vary: 'OpenStack-API-Version', ...reply.headers },
    };
  };
}

function version({ url }: ServiceRequest): object {
  return {
    id: 'v2.1',
    status: 'CURRENT',
    version: `2.${NEWEST_MINOR}`,
    min_version: '2.1',
    updated: '2013-07-23T11:33:21Z',
    links: [{ rel: 'self', href: `${url}/v2.1/` }],
  };
}

/** The response for unknown routes, which differs from Nova's 404 for missing objects. */
function notHere(keystone: Keystone, ask: ServiceRequest): ServiceResponse {
  keystone.check(ask);
  const message = 'The resource could not be found.<br /><br />\n\n\n';
  return { status: 404, body: { message, code: '404 Not Found', title: 'Not Found' } };
}
