/** What `check-config` says about the servers that Nightshift itself runs on. */
import { expect, it } from 'vitest';
import type { JobConfig } from '../../../../src/core/config/schemas/jobs.ts';
import {
  checkOwnServers,
  warnIfOwnServersUnknown,
} from '../../../../src/modules/hypervisors/clients/check-own-servers.ts';
import { hypervisor, server } from '../../../support/builders.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';

function configWith(options: JobConfig['options']) {
  const job: JobConfig = { armed: true, overlap: 'skip', catchUp: 'none', longWaitHours: 24, options };
  return { jobs: { 'reboot-hypervisors': job } };
}

it.each<[JobConfig['options'], string | undefined, number]>([
  [{ allow: { stop: true } }, undefined, 1],
  [{ allow: { cold: true } }, undefined, 1],
  [{ owners: { ask: true } }, undefined, 1],
  [{ owners: { ask: true } }, 'daemon', 0],
  [{ owners: { ask: true }, self: 'daemon' }, undefined, 0],
  [{ owners: { ask: true }, self: [] }, undefined, 0],
  [{}, undefined, 0],
])('with the options %j and the detected server %s, gives %i warnings', (options, detected, count) => {
  expect(warnIfOwnServersUnknown(configWith(options), detected)).toHaveLength(count);
});

it.each([
  [['daemon', 'redis'], 'ok', 'daemon on hv1 and redis on hv1'],
  [['daemon', 'reddis'], 'failed', 'Nova has no server with the ID reddis'],
])('looks up the servers %j in Nova', async (self, result, detail) => {
  const cloud = new FakeCloud([hypervisor('hv1')], [server('daemon', 'hv1'), server('redis', 'hv1')]);

  expect(await checkOwnServers(configWith({ self }), { cloud })).toMatchObject([{ result, detail }]);
});
