/** What the pages of a hypervisor and a server say about the age of their list, and about a host that is silent or gone. */
// @module-tag slow

import { afterAll, beforeAll, expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { LAST_SEEN } from '../../../../src/modules/hypervisors/tables/last-seen.ts';
import {
  HYPERVISOR_LOADS,
  LATEST_LOOK,
  SERVER_LISTS,
  SERVER_LOOKS,
} from '../../../../src/modules/hypervisors/tables/servers.ts';
import { forgetHost } from '../../../../src/modules/hypervisors/tables/steps/record-seen.ts';
import { WATCHED_MACHINES } from '../../../../src/modules/hypervisors/tables/watched-machines.ts';
import { ConsoleClient } from '../../../core/console/support/client.ts';
import { OPERATE, openTestServer, type TestServer } from '../../../core/http/support/server.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';

const now = Date.now();
const size = { vcpus: 2, ramMb: 4096, diskGb: 10 };
let site: TestServer;
const read = async (path: string) =>
  (await (await ConsoleClient.signedIn(site.url, OPERATE)).open(path)).text;

beforeAll(async () => {
  site = await openTestServer({
    jobs: REBOOT_JOBS,
    settings: 'dryRun: false\njobs: { reboot-hypervisor: { armed: true } }',
  });
  await site.engine.control.observe(async ({ table }) => {
    for (const name of ['hv1', 'hv2', 'hv3']) {
      table(LAST_SEEN).set(name, { at: now, up: true, aggregates: [], servers: 1 });
      table(HYPERVISOR_LOADS).set(name, {
        at: now - 600 * MINUTE_MS,
        servers: 1,
        capacity: size,
        used: size,
      });
      table(SERVER_LISTS).set(name, [
        { id: `web-${name}`, name: 'web', projectId: 'p', status: 'ACTIVE', ...size },
      ]);
    }
    const silence = {
      at: now,
      noticedAt: now,
      isBlamed: false,
      run: 'r',
      guests: [],
      told: 'nobody',
    } as const;
    table(WATCHED_MACHINES).set('hv2', { silence });
  });
});
afterAll(() => site.close());

it.each([
  [1, false],
  [21, true],
])('%i minutes after the last look, says how old the list is, and warns: %s', async (minutes, warns) => {
  await site.engine.control.observe(async ({ table }) =>
    table(SERVER_LOOKS).set(LATEST_LOOK, now - minutes * MINUTE_MS),
  );

  for (const text of [await read('/hypervisors/hv1'), await read('/servers/web-hv1')]) {
    expect(text).toMatch(/as of .*Active/);
    expect(text.includes('This may be out of date')).toBe(warns);
  }
});

it.each(['/hypervisors/hv2', '/servers/web-hv2'])(
  'on %s, does not call a server on a silent host active',
  async (path) => {
    expect(await read(path)).not.toContain('Active');
  },
);

it('keeps the page and the answer of `why` for a host that has left Nova', async () => {
  await site.engine.control.observe((scope) => forgetHost(scope, 'hv3', now));

  expect(await read('/hypervisors/hv3')).toMatch(/hv3 is no longer in Nova.*removed from Nova/);
  expect((await site.ask('/api/v1/why/hypervisor/hv3')).json).toMatchObject({
    history: [{ code: 'left-nova' }],
  });
  expect((await site.ask('/hypervisors/hv4')).status).toBe(404);
});
