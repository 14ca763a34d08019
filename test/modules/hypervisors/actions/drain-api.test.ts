/** Who may start and end a maintenance through the API. */
import { expect, it, onTestFinished } from 'vitest';
import { openTestServer, READ, TOKENS } from '../../../core/http/support/server.ts';
import { ON_DEMAND_JOBS } from '../../../support/on-demand.ts';

it('an API token that is limited to the drain job starts a preview, or a real drain if `go` is set', async () => {
  const jobs = ON_DEMAND_JOBS as never;
  const api = await openTestServer({
    jobs,
    http: TOKENS.replace('may: operate', 'may: { operate: [drain-hypervisor] }'),
    settings: 'dryRun: false\njobs: { drain-hypervisor: { armed: true } }',
  });
  onTestFinished(() => api.close());
  const [path, body] = ['/api/v1/drains/hv01', { reason: 'disk swap', until: 'Thu 12:00' }];

  expect((await api.post(path, body)).json).toMatchObject({ acting: false });
  expect((await api.post(path, { ...body, go: true })).json).toMatchObject({ acting: true });
  expect((await api.post(path, { ...body, until: 'soon' })).status).toBe(422);
  expect((await api.ask(path, { method: 'POST', body, token: READ })).status).toBe(403);
  expect((await api.post(path, { ...body, exec: ['id'] })).json.detail).toContain('setting commands needs');
  expect((await api.post(`${path}/end`)).status).toBe(409);
  expect((await api.ask('/api/v1/drains')).json).toEqual({ drains: [] });
});
