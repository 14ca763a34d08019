/** Undeliverable addresses in the API: any token may list them, and only an operator may clear one. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openTestServer, READ, type TestServer } from '../../../core/http/support/server.ts';

let testServer: TestServer;
const row = {
  state: 'complained',
  since: '2026-11-24T23:12:00.000Z',
  why: 'a complaint (abuse) was received from a mail system',
  source: 'complaint',
} as const;
beforeAll(async () => {
  testServer = await openTestServer();
  await testServer.engine.control.setRow(
    { table: 'addresses', key: 'alice@site.example', value: row },
    { by: 'a test', why: 'it complained' },
  );
});
afterAll(() => testServer.close());

it('lets read-only tokens list undeliverable addresses, but requires an operator and a reason to clear an address', async () => {
  const path = `/api/v1/addresses/${encodeURIComponent('Alice@site.example')}/clear`;
  const shown = await testServer.ask('/api/v1/addresses', { token: READ });
  const read = await testServer.ask(path, { method: 'POST', body: { why: 'x' }, token: READ });
  const unsaid = await testServer.post(path, {});
  const cleared = await testServer.post(path, { why: 'talked to her' });
  const twice = await testServer.post(path, { why: 'x' });
  const after = await testServer.ask('/api/v1/addresses', { token: READ });

  expect(shown.json).toEqual({ addresses: [{ address: 'alice@site.example', ...row }] });
  expect([read.status, unsaid.status, cleared.status, twice.status]).toEqual([403, 422, 200, 409]);
  expect(cleared.json).toMatchObject({
    address: 'alice@site.example',
    state: 'clear',
    by: 'kim',
    why: 'talked to her',
  });
  expect(after.json).toEqual({ addresses: [] });
});
