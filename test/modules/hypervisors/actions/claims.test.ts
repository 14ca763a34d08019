/** Claims on hypervisors in the API: each change needs an operator and is audited. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CLAIM_HYPERVISOR } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { openTestServer, READ, type TestServer } from '../../../core/http/support/server.ts';
import { FIXED_KERNEL } from '../../../support/campaigns/fix-site.ts';
import { KIM, openWatchedSite } from '../support/watched-site.ts';

let testServer: TestServer;
beforeAll(async () => {
  testServer = await openTestServer();
});
afterAll(() => testServer.close());

const BODY = { until: '2099-11-27T17:00', reason: 'disk swap' };

async function audited(): Promise<string[]> {
  const redis = testServer.testBed.redis.connect();
  const entries = await redis.xrange('{nightshift}:audit', '-', '+');
  redis.disconnect();
  return entries.map(([, [, , , act, , by, , why]]) => `${by}: ${act} (${why})`);
}

it('claims hypervisors, lists them, removes a claim, and writes each change to the audit log', async () => {
  const made = await testServer.ask('/api/v1/claims/hv11', { method: 'PUT', body: BODY });
  const again = await testServer.ask('/api/v1/claims/hv12', {
    method: 'PUT',
    body: { ...BODY, until: '3d' },
  });
  const listed = await testServer.ask('/api/v1/claims', { token: READ });
  const ended = await testServer.ask('/api/v1/claims/hv11', { method: 'DELETE', body: { why: 'done' } });
  const after = await testServer.ask('/api/v1/claims');

  expect(made.json).toMatchObject({ hypervisor: 'hv11', by: 'kim', until: '2099-11-27T17:00:00.000Z' });
  expect(again.status).toBe(200);
  expect(listed.json).toMatchObject({ claims: [{ hypervisor: 'hv11' }, { hypervisor: 'hv12' }] });
  expect(ended.json).toMatchObject({ hypervisor: 'hv11', by: 'kim' });
  expect(after.json).toMatchObject({ claims: [{ hypervisor: 'hv12' }] });
  expect(await audited()).toEqual([
    'kim: set claims hv11 (disk swap)',
    'kim: set claims hv12 (disk swap)',
    'kim: delete claims hv11 (done)',
  ]);
});

it.each([
  { what: 'an invalid time', body: { ...BODY, until: 'someday' }, status: 422, path: 'until' },
  { what: 'no reason', body: { until: '3d' }, status: 422, path: 'reason' },
])("rejects an operator's claim on a hypervisor with $what", async ({ body, status, path }) => {
  const answer = await testServer.ask('/api/v1/claims/hv13', { method: 'PUT', body });

  expect(answer.status).toBe(status);
  expect(answer.json).toMatchObject({ faults: [{ path }] });
});

it('the API for hypervisor claims rejects read-only tokens, and refuses to remove a claim that does not exist', async () => {
  const read = await testServer.ask('/api/v1/claims/hv13', { method: 'PUT', body: BODY, token: READ });
  const none = await testServer.ask('/api/v1/claims/hv13', { method: 'DELETE' });

  expect(read.status).toBe(403);
  expect(none.status).toBe(409);
  expect(none.json.detail).toContain('hv13 is not claimed');
});

it('names the run that has already begun on a claimed hypervisor, and how to cancel it', async () => {
  const site = await openWatchedSite();
  site.offer(FIXED_KERNEL);
  await site.engine.control.setMode('freeze', KIM);
  const options = { hypervisor: 'hv1', install: 'needed', outsideWindow: true };
  const id = await site.engine.create({
    job: 'reboot-hypervisor',
    options,
    acting: true,
    trigger: { kind: 'cli' },
  });
  await site.pass(60_000);
  const claim = async (hypervisor: string) => {
    const [input, context] = [{ ...BODY, hypervisor }, site.context()];
    return CLAIM_HYPERVISOR.print(await CLAIM_HYPERVISOR.run(input, context), context, input).slice(1);
  };

  expect(await claim('hv1')).toEqual([expect.stringContaining(`nightshift cancel ${id}`)]);
  expect(await claim('hv2')).toEqual([]);
});
