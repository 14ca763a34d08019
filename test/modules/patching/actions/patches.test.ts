/** Patch compliance in the API: lists, explanations, exemptions, and export and erasure of personal data. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openTestServer, READ, type TestServer } from '../../../core/http/support/server.ts';
import { ALICES_ROWS } from '../support/patch-rows.ts';

let testServer: TestServer;
beforeAll(async () => {
  testServer = await openTestServer();
  for (const [table, rows] of Object.entries(ALICES_ROWS))
    for (const [key, value] of Object.entries(rows))
      await testServer.engine.control.setRow({ table, key, value }, { by: 'a test', why: 'a look left it' });
});
afterAll(() => testServer.close());

it('lets read-only tokens read patch lists and reports', async () => {
  const get = (path: string) => testServer.ask(`/api/v1/${path}`, { token: READ });
  const csv = await get('patch-report.csv?table=overdue');

  expect((await get('findings?limit=1')).json).toMatchObject({ total: 2, findings: [{ id: 'CVE-2026-2' }] });
  expect((await get('owners')).json).toMatchObject({ total: 1, unowned: 1 });
  expect((await get('patch-report')).json).toMatchObject({ recordedSince: null });
  expect((await get('patch-report?period=soon')).json).toMatchObject({
    status: 422,
    faults: [{ path: 'period' }],
  });
  expect(csv.headers.get('content-type')).toBe('text/csv; charset=utf-8');
  expect(csv.text).toMatch(/^server,server id,project,/);
});

it('lets read-only tokens read the patch status of an owner and of a server', async () => {
  const owner = await testServer.ask('/api/v1/why/owner/alice@alpha.example', { token: READ });
  const server = await testServer.ask('/api/v1/why/server/id-of-web', { token: READ });
  const none = await testServer.ask('/api/v1/why/owner/bob@beta.example', { token: READ });

  expect(owner.json).toMatchObject({
    run: 'patch-compliance~20261120T090000Z',
    note: { subject: 'owner alice@alpha.example', verdict: 'told' },
  });
  expect(server.json).toMatchObject({ note: { verdict: 'not patched' } });
  expect(none.status).toBe(404);
});

it('records the token name as the approver of an exemption, and can end the exemption', async () => {
  const body = { server: 'id-of-web', until: '2099-11-27', reason: 'Friday' };
  const read = await testServer.ask('/api/v1/exemptions', { method: 'POST', body, token: READ });
  const made = await testServer.post('/api/v1/exemptions', body);
  const listed = await testServer.ask('/api/v1/exemptions', { token: READ });
  const key = encodeURIComponent('server id-of-web');
  const ended = await testServer.ask(`/api/v1/exemptions/${key}`, {
    method: 'DELETE',
    body: { why: 'done' },
  });
  const twice = await testServer.ask(`/api/v1/exemptions/${key}`, { method: 'DELETE' });

  expect([read.status, made.status, ended.status, twice.status]).toEqual([403, 200, 200, 409]);
  expect(made.json).toMatchObject({
    key: 'server id-of-web',
    approvedBy: 'kim',
    until: '2099-11-27T23:59:00.000Z',
  });
  expect(listed.json).toEqual({ exemptions: [made.json] });
  expect(ended.json).toMatchObject({ ended: { by: 'kim', why: 'done' } });
});

it.each([
  { what: 'no subject', body: { until: '2w', reason: 'x' }, path: 'server' },
  { what: 'an invalid time', body: { cve: 'CVE-1', until: 'soon', reason: 'x' }, path: 'until' },
  { what: 'no reason', body: { cve: 'CVE-1', until: '2w', reason: ' ' }, path: 'reason' },
])('rejects an exemption with $what', async ({ body, path }) => {
  const answer = await testServer.post('/api/v1/exemptions', body);

  expect(answer.status).toBe(422);
  expect(answer.json).toMatchObject({ faults: [{ path }] });
});

it('lets read-only tokens export personal data, but requires an operator and a reason to erase it', async () => {
  const path = '/api/v1/people/alice@alpha.example';
  const shown = await testServer.ask(path, { token: READ });
  const read = await testServer.ask(`${path}/erase`, { method: 'POST', body: { why: 'x' }, token: READ });
  const unsaid = await testServer.post(`${path}/erase`, {});
  const erased = await testServer.post(`${path}/erase`, { why: 'she left' });
  const after = await testServer.ask(path, { token: READ });
  const none = await testServer.ask('/api/v1/people/alice', { token: READ });

  expect(shown.json).toMatchObject({ tables: { 'patch-owners': ALICES_ROWS['patch-owners'] } });
  expect([read.status, unsaid.status, erased.status, none.status]).toEqual([403, 422, 200, 404]);
  expect(after.json).toEqual({ address: 'alice@alpha.example', tables: {} });
});

it('exports only her part of a record that owners share, and keeps the others in it when she is erased', async () => {
  const { control } = testServer.engine;
  const serverOf = (email: string) => ({ name: `web-${email[0]}`, recipient: { email } });
  const [anns, bobs] = [serverOf('ann@alpha.example'), serverOf('bob@beta.example')];
  const outage = { name: 'rack-a', hosts: ['hv1'] };
  const rows = { list: [anns, bobs], map: { ...outage, servers: { a: anns, b: bobs } } };
  for (const [key, value] of Object.entries(rows))
    await control.setRow({ table: 'shared', key, value }, { by: 'a test', why: 'a look left it' });
  const path = '/api/v1/people/ann@alpha.example';

  const shown = await testServer.ask(path, { token: READ });
  const erased = await testServer.post(`${path}/erase`, { why: 'she left' });

  const tables = { shared: { list: [anns], map: { ...outage, servers: { a: anns } } } };
  expect(shown.json).toEqual({ address: 'ann@alpha.example', tables });
  expect(erased.json).toEqual(shown.json);
  const left = { ...anns, recipient: { email: '(erased)' } };
  expect(Object.fromEntries(await control.rows('shared'))).toEqual({
    list: [left, bobs],
    map: { ...outage, servers: { a: left, b: bobs } },
  });
});
