/** The API of Debian's Masakari, in the catalog of the lab until the test ends. Its engine does not run. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { z } from 'zod';
import { openSession, type Session } from '../../../../src/modules/openstack/api/session.ts';
import { installPrograms } from '../../../../src/setup/install-prerequisites.js';
import { TEST_RUN } from '../../../support/machine.js';
import { freePort } from '../../../support/ports.ts';
import { session, settings } from './cloud.ts';
import { labDir, openrc, until } from './lab.ts';

const PASTE = `[composite:masakari_api]
use = call:masakari.api.urlmap:urlmap_factory
/v1: v1
[pipeline:v1]
pipeline = faults token context api
[filter:faults]
paste.filter_factory = masakari.api.openstack:FaultWrapper.factory
[filter:token]
paste.filter_factory = keystonemiddleware.auth_token:filter_factory
[filter:context]
paste.filter_factory = masakari.api.auth:MasakariKeystoneContext.factory
[app:api]
paste.app_factory = masakari.api.openstack.ha:APIRouterV1.factory
`;
/** With Debian 12's oslo.messaging, every change fails with a 500 when Masakari copies its context for a notification. */
const START_API = `
from masakari.cmd import api
from masakari.context import RequestContext
RequestContext.FROM_DICT_EXTRA_KEYS.remove('read_deleted')
api.main()`;
const Service = z.object({ service: z.object({ id: z.string() }) });

/** Returns a session whose catalog lists it. */
export async function startMasakari(): Promise<Session> {
  await installPrograms([{ any: ['masakari-api'], debian: 'python3-masakari' }], TEST_RUN);
  const [dir, port] = [mkdtempSync(join(labDir, 'masakari-')), await freePort()];
  const config = ['--config-file', join(dir, 'masakari.conf')];
  writeFileSync(join(dir, 'api-paste.ini'), PASTE);
  writeFileSync(join(dir, 'masakari.conf'), configuration(dir, port));
  const options = { env: { PATH: '/usr/bin:/bin' }, stdio: 'ignore' } as const;
  execFileSync('masakari-manage', [...config, 'db', 'sync'], options);
  const api = spawn('/usr/bin/python3', ['-c', START_API, ...config], { ...options, detached: true });
  onTestFinished(async () => {
    // Its worker is a process of its own.
    process.kill(-api.pid!, 'SIGKILL');
    await once(api, 'exit');
    rmSync(dir, { recursive: true });
  });

  const keystone = { service: 'identity', method: 'POST' } as const;
  const body = { service: { name: 'masakari', type: 'instance-ha' } };
  const { service } = await session({ ...keystone, path: '/services', body }, Service);
  onTestFinished(async () => {
    await session({ ...keystone, method: 'DELETE', path: `/services/${service.id}` }, z.unknown());
  });
  const url = `http://127.0.0.1:${port}/v1`;
  for (const face of ['public', 'internal']) {
    const endpoint = { service_id: service.id, interface: face, region_id: 'RegionOne', url };
    await session({ ...keystone, path: '/endpoints', body: { endpoint } }, z.unknown());
  }
  const fresh = openSession(settings);
  const ask = () => fresh({ service: 'instance_ha', method: 'GET', path: '/segments' }, z.unknown());
  await until(() => expect(ask()).resolves.toBeDefined(), { what: 'Masakari answers' });
  return fresh;
}

function configuration(dir: string, port: number): string {
  const { OS_AUTH_URL: keystone } = openrc();
  return `[DEFAULT]
masakari_api_listen = 127.0.0.1
masakari_api_listen_port = ${port}
masakari_api_workers = 1
transport_url = fake:/
log_file = ${labDir}/log/masakari.log
os_privileged_user_name = admin
os_privileged_user_password = lab
os_privileged_user_tenant = admin
os_privileged_user_auth_url = ${keystone}
[database]
connection = sqlite:///${dir}/masakari.db
[wsgi]
api_paste_config = ${dir}/api-paste.ini
[keystone_authtoken]
www_authenticate_uri = ${keystone}
auth_type = password
auth_url = ${keystone}
username = nova
password = lab
project_name = service
user_domain_id = default
project_domain_id = default
`;
}
