/** A guest that stays paused is moved in two rounds. Without the brief unpause, QEMU would crash in the second. */
import { expect, it } from 'vitest';
import { OWNER_NOTICES } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { act, cloud, setMetadata } from '../lab/support/cloud.ts';
import { until } from '../lab/support/lab.ts';
import { createGuest, domainsOf, migrationsOf } from './support/guests.ts';
import { COMPUTES, requireReboot } from './support/hosts.ts';
import { campaign, openSite } from './support/operator.ts';

const OWNER = 'silent@example.org';

it('moves a paused guest in two rounds, and leaves it paused', async () => {
  const owners = { ask: true, otherwise: 'restart', noticeHours: 0 };
  const site = await openSite({ owners });
  const guest = await createGuest('forgotten', { on: 'kv1' });
  await setMetadata(guest, { 'nightshift:owner': OWNER });
  await act(guest, 'pause', 'PAUSED');
  await requireReboot('kv1');
  await campaign(site, ['kv1'], '--go');
  const moved = await cloud.server(guest);
  expect(moved).toMatchObject({ wasMovedWhilePaused: true, isPausedByOwner: true });

  const second = COMPUTES.find((host) => host === moved?.hypervisor)!;
  await requireReboot(second);
  await campaign(site, [second], '--option', 'by=7d', '--go');
  await until(() => expect(site.mailsTo(OWNER)).toMatchObject([{ text: expect.stringContaining(guest) }]));
  expect(await site.row(OWNER_NOTICES, guest)).toMatchObject({ entry: { kind: 'unpause' } });
  const { exit, out } = await campaign(site, [second], '--option', 'by=7d', '--go');

  expect({ exit }, out).toEqual({ exit: 0 });
  expect(await migrationsOf(guest)).toEqual([
    expect.stringMatching(/^completed/),
    expect.stringMatching(/^completed/),
  ]);
  expect(await domainsOf(guest)).toEqual([expect.stringMatching(/^paused on/)]);
  expect(site.handback()).toEqual([]);
});
