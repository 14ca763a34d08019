/** Breakers in the API: any token may list them, and only an operator with a reason may close one. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { openTestServer, READ, type TestServer } from './support/server.ts';

let testServer: TestServer;
beforeAll(async () => {
  testServer = await openTestServer();
  await testServer.engine.control.setRow(
    {
      table: 'breakers',
      key: 'kernel 6.1.0-28',
      value: { state: 'open', since: '2026-11-24T23:12:00.000Z', why: 'hv7 failed with it' },
    },
    { by: 'a test', why: 'it is open' },
  );
});
afterAll(() => testServer.close());

it('a read-only token can list circuit breakers, but closing a breaker requires the `operate` permission and a reason', async () => {
  const path = `/api/v1/breakers/${encodeURIComponent('kernel 6.1.0-28')}/reset`;
  const shown = await testServer.ask('/api/v1/breakers', { token: READ });
  const read = await testServer.ask(path, { method: 'POST', body: { why: 'x' }, token: READ });
  const unsaid = await testServer.post(path, {});
  const reset = await testServer.post(path, { why: 'rebuilt the initramfs' });
  const twice = await testServer.post(path, { why: 'x' });

  expect(shown.json).toEqual({
    breakers: [
      {
        name: 'kernel 6.1.0-28',
        state: 'open',
        since: '2026-11-24T23:12:00.000Z',
        why: 'hv7 failed with it',
      },
    ],
  });
  expect([read.status, unsaid.status, reset.status, twice.status]).toEqual([403, 422, 200, 409]);
  expect(reset.json).toMatchObject({ state: 'closed', by: 'kim', why: 'rebuilt the initramfs' });
});
