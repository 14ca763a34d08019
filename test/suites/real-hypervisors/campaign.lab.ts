/** A campaign with default options: a running and a paused guest leave a libvirt host, and the machine boots a pinned kernel. */
import { expect, it } from 'vitest';
import { hostsBySection } from '../lab/support/campaign.ts';
import { act, disabled } from '../lab/support/cloud.ts';
import { kindOf } from '../lab/support/mail-kinds.ts';
import { installedKernels, pinKernel, runningKernel } from './support/grub.ts';
import { createGuest, domainsOf, migrationsOf } from './support/guests.ts';
import { bootIdOf, MACHINE, requireReboot } from './support/hosts.ts';
import { campaign, openSite } from './support/operator.ts';

const COMPLETED = expect.stringMatching(/^completed to kv[23]$/);

it('drains a libvirt host and reboots it into the default GRUB kernel', async () => {
  const site = await openSite();
  const [, pinned = ''] = await installedKernels();
  await pinKernel(pinned);
  await requireReboot('kv1');
  const running = await createGuest('web', { on: 'kv1', writes: 8 });
  const paused = await createGuest('paused', { on: 'kv1' });
  await act(paused, 'pause', 'PAUSED');
  const boot = await bootIdOf('kv1');

  const { exit, out, err, run } = await campaign(site, ['kv1', MACHINE], '--go');

  expect({ exit, err }, out).toEqual({ exit: 0, err: '' });
  expect(await runningKernel()).toBe(pinned);
  expect(await bootIdOf('kv1')).not.toBe(boot);
  expect(await domainsOf(running)).toEqual([expect.stringMatching(/^running on kv[23]$/)]);
  expect(await domainsOf(paused)).toEqual([expect.stringMatching(/^paused on kv[23]$/)]);
  expect([await migrationsOf(running), await migrationsOf(paused)]).toEqual([[COMPLETED], [COMPLETED]]);
  expect(await disabled()).toEqual({});
  expect(site.handback()).toEqual([]);
  expect(hostsBySection(run).rebooted).toEqual(['kv1', MACHINE].toSorted());
  expect(site.mails().map(kindOf)).toEqual(['report']);
});
