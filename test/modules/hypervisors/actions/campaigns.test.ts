/** Stopping a campaign through the API: the first request counts, and other runs are refused. */
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { STOP_REQUESTS } from '../../../../src/modules/hypervisors/tables/stop-requests.ts';
import { openTestServer } from '../../../core/http/support/server.ts';

it('records only the first request to stop a running campaign, and refuses to stop other runs', async () => {
  const idle = { summary: 'Do nothing', options: z.object({}), run: async () => {} };
  const server = await openTestServer({ jobs: { 'reboot-hypervisors': idle, other: idle } });
  onTestFinished(() => server.close());
  const create = (job: string) =>
    server.engine.create({ job, options: {}, trigger: { kind: 'cli' }, acting: true });
  const stop = async (id: string, why: string) =>
    (await server.post(`/api/v1/runs/${id}/stop`, { why })).status;
  const [campaign, other] = [await create('reboot-hypervisors'), await create('other')];

  const statuses = [
    await stop(campaign, 'first'),
    await stop(campaign, 'second'),
    await stop(other, 'third'),
  ];
  await server.engine.work(campaign);

  expect([...statuses, await stop(campaign, 'ended')]).toEqual([200, 200, 409, 409]);
  expect([...(await server.engine.control.rows(STOP_REQUESTS))]).toMatchObject([
    [campaign, { by: 'kim', why: 'first' }],
  ]);
  expect((await server.ask('/api/v1/forecast')).json).toEqual({ forecast: null, nights: [] });
});
