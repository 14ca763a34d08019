/** Claims and reboot requests refuse a name that nothing knows, and say so if they cannot tell. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import rollServices from '../../../../jobs/roll-services.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import { REBOOT_REQUESTS } from '../../../../src/modules/hypervisors/tables/reboot-requests.ts';
import { openTestServer, type TestServer } from '../../../core/http/support/server.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const folder = mkdtempSync(join(tmpdir(), 'names-'));
const INVENTORY = join(folder, 'hosts.yaml');
const HOSTS = 'hosts: { backup1: {} }';

let cloud: TestSimulator;
let site: TestServer;
beforeAll(async () => {
  writeFileSync(INVENTORY, HOSTS);
  cloud = await openTestSimulator({ hypervisors: 2, servers: 0 });
  site = await openTestServer({
    jobs: { 'roll-services': rollServices },
    settings: [
      `inventories: { site: { file: ${INVENTORY} } }`,
      'jobs: { roll-services: { options: { clusters: { db: { kind: galera, units: [mariadb], members: [ctl1, ctl2] } } } } }',
    ].join('\n'),
  });
  const value = { at: 0, up: true, aggregates: [], servers: 0 };
  await site.engine.control.setRow(
    { table: LAST_SEEN, key: 'old7.site.example', value },
    { by: '', why: '' },
  );
});
afterEach(() => {
  vi.unstubAllEnvs();
  writeFileSync(INVENTORY, HOSTS);
});
afterAll(async () => {
  await site.close();
  await cloud.close();
  rmSync(folder, { recursive: true });
});

function connectCloud(): void {
  for (const [name, value] of Object.entries(cloud.simulator.env)) vi.stubEnv(name, value);
}

/** Claims the machine and requests its reboot. Returns both answers, and whether each was stored. */
async function claimAndRequest(name: string) {
  const put = (path: string, body: object) => site.ask(`/api/v1/${path}/${name}`, { method: 'PUT', body });
  const answers = [
    await put('claims', { until: '1d', reason: 'disk swap' }),
    await put('reboot-requests', { reason: 'BIOS' }),
  ];
  const { control } = site.engine;
  const rows = [await control.row(CLAIMS, name), await control.row(REBOOT_REQUESTS, name)];
  return answers.map(({ status, json }, i) => ({
    status,
    isStored: rows[i] !== undefined,
    says: json.detail ?? json.warning,
  }));
}

it.for([
  ['the cloud', 'hv01'],
  ['the cloud, in full', 'hv02.site.example'],
  ['the stored view', 'old7'],
  ['a cluster', 'ctl2'],
  ['an inventory', 'backup1'],
] as const)('accepts a name from %s', async ([, name]) => {
  connectCloud();
  const accepted = { status: 200, isStored: true, says: undefined };

  expect(await claimAndRequest(name)).toEqual([accepted, accepted]);
});

it.for([
  ['hv2', 'hv02'],
  ['bakcup1', 'backup1'],
] as const)('refuses %s, and suggests %s', async ([name, meant]) => {
  connectCloud();
  const refused = { status: 409, isStored: false, says: expect.stringContaining(`did you mean ${meant}?`) };

  expect(await claimAndRequest(name)).toEqual([refused, refused]);
});

it('stores a name with a warning if the cloud cannot be asked', async () => {
  const says = 'The name old8 could not be checked, because no cloud is configured here. Did you mean old7?';
  const warned = { status: 200, isStored: true, says };

  expect(await claimAndRequest('old8')).toEqual([warned, warned]);
});

it('stores a name with a warning if an inventory cannot be read', async () => {
  connectCloud();
  writeFileSync(INVENTORY, 'hosts: [');
  const warned = {
    status: 200,
    isStored: true,
    says: expect.stringContaining('an inventory could not be read'),
  };

  expect(await claimAndRequest('backup2')).toEqual([warned, warned]);
});
