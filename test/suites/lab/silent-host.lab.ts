/** A freshly patched hypervisor loses its management network, while its guest runs on and the other one is due. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { factsOf } from './support/archive.ts';
import { cloud, disabled } from './support/cloud.ts';
import { campaignOn, type Site, timeOf, waitForReports } from './support/daemon-site.ts';
import { waitUntil } from './support/diary.ts';
import { domainsOn, NEW_KERNEL, OLD_KERNEL, setHostFault } from './support/lab.ts';
import { ALICE } from './support/owners.ts';
import { createWeb, FIRST, SECOND, setUpPair } from './support/pair.ts';

let site: Site;
let web: string;
let cutAt: number;
let mendedAt: number;
let duringSilence: object;

beforeAll(async () => {
  const pair = await setUpPair();
  ({ site } = pair);
  web = await createWeb(SECOND);
  pair.archive.publish(NEW_KERNEL);
  await site.nightshift('run', 'reboot-hypervisors', '--hosts', FIRST, '--go');
  await site.nightshift('drain', SECOND, '--reason', 'test', '--exec', 'true', '--go');
  cutAt = Date.now();
  setHostFault(FIRST, 'cut');
  await waitUntil(`Nova misses ${FIRST}`, async () =>
    (await cloud.hypervisors()).some(({ name, up }) => name === FIRST && !up),
  );

  await site.startDaemon();
  await waitUntil('operators hear of the silence', () => site.operatorMails(cutAt).includes('silence'));
  await waitUntil('the campaign waits', async () =>
    (await site.campaigns()).some(({ state }) => state === 'waiting'),
  );
  duringSilence = { ...factsOf(SECOND), breakers: await site.openBreakers() };
  mendedAt = Date.now();
  setHostFault(FIRST, 'wake');

  await waitUntil('operators get the all-clear', () => site.operatorMails(cutAt).includes('all-clear'));
  await waitUntil(`${SECOND} is rebooting`, () => timeOf(site, SECOND, 'reboot', 'done') > 0);
  await campaignOn(site, SECOND);
  await waitForReports(site, [SECOND]);
});
afterAll(async () => {
  setHostFault(FIRST, 'wake');
  await site?.close();
});

it('the kernel is stopped during the silence', () => {
  expect(duringSilence).toMatchObject({
    kernel: OLD_KERNEL,
    installations: 0,
    boots: 0,
    breakers: [`kernel ${NEW_KERNEL}`],
  });
});

it('the other machine is patched after the silence, and without a command', async () => {
  expect(timeOf(site, SECOND, 'reboot', 'begins')).toBeGreaterThan(mendedAt);
  expect(factsOf(SECOND)).toMatchObject({ kernel: NEW_KERNEL, installations: 1, boots: 1 });
  expect([await disabled(), await site.openBreakers(), await site.needs()]).toEqual([{}, [], []]);
});

it('the silent machine and its guest keep running, and nobody hears of harm', () => {
  expect([factsOf(FIRST).boots, domainsOn(FIRST).running]).toEqual([1, [web]]);
  expect(site.mailsTo(ALICE.email)).toEqual([]);
  expect(site.operatorMails(cutAt).filter((kind) => kind !== 'report')).toEqual(['silence', 'all-clear']);
});
