/** Who gets which events from the readers of the history. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { toIso } from '../../../../../src/common/time/instant.ts';
import type { SubjectNote } from '../../../../../src/core/engine/runs/records.ts';
import readOwnerList from '../../../../../src/modules/hypervisors/clients/owner-list.ts';
import { LAST_SEEN } from '../../../../../src/modules/hypervisors/tables/last-seen.ts';
import { newsKey, OWNER_NEWS } from '../../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { SERVER_LISTS, SERVER_MOVES } from '../../../../../src/modules/hypervisors/tables/servers.ts';
import { KIM } from '../../../../core/engine/support/jobs.ts';
import { openTestServer, type TestServer } from '../../../../core/http/support/server.ts';

const now = Date.now();
let site: TestServer;
beforeAll(async () => {
  site = await openTestServer();
});
afterAll(() => site.close());

it('has the claims and requests that name a hypervisor, in full or not, and none of a similar name', async () => {
  for (const key of ['hv1.example.org', 'hv10.example.org']) {
    const value = { at: now, up: true, aggregates: [], servers: 0 };
    await site.engine.control.setRow({ table: LAST_SEEN, key, value }, KIM);
  }
  const put = (path: string, body: object) => site.ask(`/api/v1/${path}`, { method: 'PUT', body });
  await put('claims/hv1', { until: '1d', reason: 'fan' });
  await put('claims/hv10', { until: '1d', reason: 'disk' });
  await site.ask('/api/v1/claims/hv1', { method: 'DELETE', body: {} });
  await put('reboot-requests/hv1.example.org', { reason: 'BIOS' });

  const { history } = (await site.ask('/api/v1/why/hypervisor/hv1')).json as Partial<SubjectNote>;

  expect(history).toMatchObject([
    { code: 'action', text: 'kim requested a reboot: "BIOS".' },
    { code: 'unclaimed', text: 'kim removed the claim.' },
    { code: 'claimed', text: expect.stringMatching(/^kim claimed it until .*: "fan"\.$/) },
  ]);
});

it('shows an owner the events of her own servers, as far as her link reaches', async () => {
  const { control } = site.engine;
  const [alice, bob] = ['alice@example.org', 'bob@example.org'];
  for (const [id, email] of Object.entries({ web: alice, db: alice, cache: bob })) {
    const entry = { kind: 'running-again', server: { id, name: id }, downFrom: now } as const;
    const move = { name: id, how: 'stop', from: 'hv1', startedAt: now, endedAt: now, run: 'r~1' } as const;
    await control.setRow(
      { table: OWNER_NEWS, key: newsKey('outcome', id), value: { email, entry, at: now, hypervisor: 'hv1' } },
      KIM,
    );
    await control.setRow({ table: SERVER_MOVES, key: id, value: [move] }, KIM);
  }
  const at = toIso(now);
  const question = {
    topic: 'patch',
    servers: [{ id: 'web', name: 'web', deadline: at }],
    showsEvents: true,
  } as const;

  const { history } = await readOwnerList(site.engine, alice, {
    now,
    zone: 'UTC',
    mail: { at, question },
  });
  const ofAll = await readOwnerList(site.engine, alice, { now, zone: 'UTC' });

  expect(history).toMatchObject([{ server: 'web', text: 'We shut it down for maintenance.' }]);
  expect(ofAll.history?.map(({ server }) => server).toSorted()).toEqual(['db', 'web']);
  const mail = { at, question: { ...question, showsEvents: undefined } };
  expect((await readOwnerList(site.engine, alice, { now, zone: 'UTC', mail })).history).toEqual([]);
});

it('shows an owner a server that was only moved, without its address, and not behind the link of a contact', async () => {
  const { control } = site.engine;
  const value = ['ada', 'cy'].map((id) => ({
    id,
    name: id,
    projectId: 'p',
    status: 'ACTIVE',
    ramMb: 1,
    vcpus: 1,
    addresses: ['10.0.0.1'],
    recipient: { email: `${id}@example.org`, at: toIso(now) },
  }));
  await control.setRow({ table: SERVER_LISTS, key: 'hv2', value }, KIM);
  for (const { id } of value) {
    const move = {
      name: id,
      how: 'live',
      from: 'hv1',
      to: 'hv2',
      startedAt: now,
      endedAt: now,
      run: 'r~1',
    } as const;
    await control.setRow({ table: SERVER_MOVES, key: id, value: [move] }, KIM);
  }
  const historyFor = async (onlyServers?: string[]) => {
    const question = { topic: 'reboot', servers: [], showsEvents: true, onlyServers } as const;
    const request = { now, zone: 'UTC', mail: { at: toIso(now), question } };
    return (await readOwnerList(site.engine, 'ada@example.org', request)).history;
  };

  expect(await historyFor()).toMatchObject([
    { server: 'ada', details: 'ID ada', text: 'We moved it to another machine, without a restart.' },
  ]);
  expect(await historyFor(['web'])).toEqual([]);
});
