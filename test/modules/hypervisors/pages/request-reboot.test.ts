/** Requests for the reboots of several hypervisors, by the console's form and by the API. */
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { REBOOT_REQUESTS } from '../../../../src/modules/hypervisors/tables/reboot-requests.ts';
import { ConsoleClient } from '../../../core/console/support/client.ts';
import { OPERATE, openTestServer, READ, type TestServer } from '../../../core/http/support/server.ts';
import { openTestSimulator, type TestSimulator } from '../../../support/simulator.ts';

const RACK = ['hv01.site.example', 'hv03.site.example'];

let cloud: TestSimulator;
let site: TestServer;
beforeAll(async () => {
  cloud = await openTestSimulator({ hypervisors: 3, servers: 0 });
  const { world } = cloud.simulator;
  const hosts = ['hv01', 'hv03'].map((name) => world.hypervisor(name).host);
  const rack = { number: 99, uuid: 'rack-7', name: 'rack 7', zone: null, hosts, createdAt: world.now };
  Object.assign(world.state, { aggregates: [...world.state.aggregates, rack] });
  site = await openTestServer();
});
beforeEach(() => {
  for (const [name, value] of Object.entries(cloud.simulator.env)) vi.stubEnv(name, value);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  for (const name of await listRequested())
    await site.ask(`/api/v1/reboot-requests/${name}`, { method: 'DELETE' });
});
afterAll(async () => {
  await site.close();
  await cloud.close();
});

async function listRequested(): Promise<string[]> {
  return [...(await site.engine.control.rows(REBOOT_REQUESTS)).keys()].toSorted();
}

it.for([
  ['', { names: 'hv01, hv02 hv01' }, ['hv01', 'hv02']],
  ['?aggregate=rack+7', {}, RACK],
  ['', { names: ',' }, []],
] as const)('stores the requests of the form%s with %j', async ([query, fields, expected]) => {
  const kim = await ConsoleClient.signedIn(site.url, OPERATE);
  const form = await kim.open(`/do/request-reboot${query}`);

  const answer = await form.press('Request reboots', fields);

  expect(await listRequested()).toEqual(expected);
  expect(answer.status).toBeLessThan(500);
});

it.for([
  ['hv01', {}, OPERATE, 200, ['hv01']],
  ['hv01', { others: ['hv02'] }, OPERATE, 200, ['hv01', 'hv02']],
  ['rack%207', { aggregate: true }, OPERATE, 200, RACK],
  ['rack%207', { aggregate: true, others: ['rack 8'] }, OPERATE, 409, []],
  ['hv01', { others: ['hv02'] }, READ, 403, []],
] as const)('answers a request for %s with %j', async ([name, fields, token, status, expected]) => {
  const body = { reason: 'BIOS', ...fields };

  const answer = await site.ask(`/api/v1/reboot-requests/${name}`, { method: 'PUT', body, token });

  expect([answer.status, await listRequested()]).toEqual([status, expected]);
});
