/** A ticket system, which is a real HTTP server here, hears of each failed host, and of its recovery when it is back. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { powerOn } from '../../../../src/simulation/cloud/power.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

type Posted = { path: string; event?: string; host?: string; key?: string; run?: string; subject?: string };

async function openTicketSystem() {
  const posts: Posted[] = [];
  const server = createServer((request, response) => {
    void json(request).then((body) => {
      posts.push({ ...(body as object), path: request.url ?? '' });
      return response.end('{}');
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { posts, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

it('each host that does not return gets one failure, and its recovery only when it is back in service', async () => {
  const { posts, url } = await openTicketSystem();
  const options = { pollMs: 30_000, hosts: ['hv1', 'hv2'], rings: [], maxFailed: 1 };
  const site = await openDaemonSite({
    jobs: { 'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options } },
    callsChannels: true,
    more: {
      notifications: {
        plain: { webhook: `${url}/plain`, on: ['failure', 'recovery'] },
        own: {
          webhook: `${url}/own`,
          on: ['failure', 'recovery'],
          body: { event: '{{ event }}', host: '{{ host }}', key: '{{ key }}' },
        },
        successes: { webhook: `${url}/successes`, on: ['success'] },
      },
    },
  });
  const { world } = site;
  const heard = (path = '/plain') =>
    posts
      .filter((post) => post.path === path && post.host)
      .map(({ event, host, key }) => `${event} ${host} ${key}`);
  const failures = ['failure hv1 host:hv1', 'failure hv2 host:hv2'];
  Object.assign(world.state.faults.reboots, { hv1: 'never back', hv2: 'never back' });

  const isMailed = () =>
    site.mailsToOperators().some(({ text }) => /hv1.*not (come back|answered)/s.test(text));
  for (let turn = 0; turn < 100 && !isMailed(); turn += 1) await site.pass(5 * MINUTE_MS);
  await site.pass(5 * MINUTE_MS);
  expect([isMailed(), heard().includes(failures[0]!)]).toEqual([true, true]);

  await site.skip(10 * HOUR_MS);
  await site.reload({});
  await site.pass(10 * MINUTE_MS);
  expect(heard().toSorted()).toEqual(failures);
  expect(posts.filter(({ path, host }) => path === '/plain' && !host)).toMatchObject([
    { subject: expect.stringContaining('reboot-hypervisors') },
  ]);

  delete world.state.faults.reboots.hv1;
  powerOn(world, world.named('hv1'));
  await site.pass(10 * MINUTE_MS);
  expect([site.disabled(), heard().toSorted()]).toEqual([['hv1', 'hv2'], failures]);

  uncordon(world, world.named('hv1'));
  await site.pass(20 * MINUTE_MS);
  expect(heard().toSorted()).toEqual([...failures, 'recovery hv1 host:hv1']);
  expect([heard('/own'), heard('/successes')]).toEqual([heard(), []]);
  expect(posts.find(({ path, host }) => path === '/plain' && host)?.run).toMatch(/^reboot-hypervisors~/);
});
