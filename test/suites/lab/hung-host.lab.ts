/** The first hypervisor with a new kernel hangs just after it has received the only server of the other one. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { shortRelease } from '../../../src/modules/hypervisors/names/update.ts';
import { newsKey, OWNER_NEWS } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { WATCHED_MACHINES } from '../../../src/modules/hypervisors/tables/watched-machines.ts';
import { factsOf, type Offer } from './support/archive.ts';
import { hostsBySection, plannedHosts } from './support/campaign.ts';
import { cloud, disabled } from './support/cloud.ts';
import {
  campaignOn,
  delayBetween,
  nextCampaign,
  OPERATORS,
  OPTIONS,
  RING_DAYS,
  type Site,
} from './support/daemon-site.ts';
import { waitUntil } from './support/diary.ts';
import { domainsOn, NEW_KERNEL, OLD_KERNEL, serviceHost, setHostFault } from './support/lab.ts';
import { ofKind } from './support/mail-kinds.ts';
import { ALICE } from './support/owners.ts';
import { createWeb, FIRST, SECOND, setUpPair } from './support/pair.ts';

let site: Site;
let web: string;
let offer: Offer;

beforeAll(async () => {
  // The hang falls into the time for which Nightshift watches the first guest of a rebooted host.
  const pair = await setUpPair({ [`${OPTIONS}.watchSeconds`]: undefined });
  ({ site } = pair);
  web = await createWeb(SECOND);
  offer = pair.archive.publish(NEW_KERNEL);
  await site.startDaemon();

  await waitUntil(`web has arrived on ${FIRST}`, async () => {
    const [migration] = await cloud.migrations(web);
    return migration?.status === 'completed';
  });
  setHostFault(FIRST, 'hang');
  await campaignOn(site, SECOND);
  await nextCampaign(site, { mayFail: true });
});
afterAll(async () => {
  setHostFault(FIRST, 'wake');
  await site?.close();
});

it('the other machine neither installs nor boots that kernel, not even in the next campaign', async () => {
  expect([factsOf(FIRST).kernel, domainsOn(FIRST).running]).toEqual([NEW_KERNEL, [web]]);
  expect(factsOf(SECOND)).toEqual({
    kernel: OLD_KERNEL,
    installedKernels: [OLD_KERNEL],
    installations: 0,
    boots: 0,
  });
  expect(await disabled()).not.toHaveProperty(serviceHost(SECOND));
});

it('its ring had begun, and it has no server that needs room', async () => {
  expect(await delayBetween(site, FIRST, SECOND)).toBeGreaterThan(RING_DAYS * DAY_MS);
  expect(domainsOn(SECOND).running).toEqual([]);
});

// The guest has stopped answering the probe of `monitor`, so this is more than silence.
it('operators get one alarm, which names the machine, the kernel and the server', () => {
  const [alarm, ...others] = ofKind('crash', site.mailsTo(OPERATORS));
  expect(others).toEqual([]);
  for (const name of [FIRST, shortRelease(NEW_KERNEL), 'web']) expect(alarm?.text).toContain(name);
});

it('the owner hears that her server has failed, although Nova still calls it active', async () => {
  expect(await cloud.server(web)).toMatchObject({ status: 'ACTIVE', hypervisor: FIRST });
  expect(site.mailsTo(ALICE.email)).toMatchObject([{ text: expect.stringMatching(/\bweb\b/) }]);
  expect(await site.row(OWNER_NEWS, newsKey('harm', web))).toMatchObject({ entry: { kind: 'harmed' } });
});

it('status shows the crash, and the evidence that the other machine is still due', async () => {
  expect(JSON.stringify(await site.needs())).toContain(FIRST);
  expect(await site.row(WATCHED_MACHINES, FIRST)).toMatchObject({
    boot: { crashes: [{ kind: 'down', isBlamed: true }] },
  });
  expect(await site.evidence()).toContainEqual(
    expect.objectContaining({ machine: SECOND, version: offer.kernelVersion, state: 'due' }),
  );
});

it('the breaker of the kernel is its only obstacle, so that it is planned again once that is reset', async () => {
  expect(await site.obstaclesOf(SECOND)).toEqual(['breaker-open']);

  await nextCampaign(site, { mayFail: true });
  await site.stopDaemon('SIGTERM');
  await site.nightshift('reset-breaker', `kernel ${NEW_KERNEL}`, '--reason', 'test');

  const plan: RunRecord = JSON.parse(
    await site.nightshift('run', 'reboot-hypervisors', '--hosts', SECOND, '--json'),
  );
  expect(plannedHosts(plan)).toEqual([SECOND]);
  expect(hostsBySection(plan)).not.toHaveProperty('skipped');
});
