/** `check-config --connect` says which hosts could not go back from a bad kernel. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Clients } from '../../../../src/core/context.ts';
import { checkWayBack } from '../../../../src/modules/hypervisors/clients/check-way-back.ts';
import { openFleetSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { HostSetup } from '../../../../src/simulation/cloud/state.ts';
import { smallFleet } from '../../../support/campaigns/patch-site.ts';

const MANUAL = readFileSync(new URL('../../../../docs/guides/bad-kernel.md', import.meta.url), 'utf8');

function check(setups: readonly HostSetup[]) {
  const { world, inProcess } = openFleetSimulator(smallFleet({ hypervisors: setups.length, each: 0 }), {
    seed: 1,
    at: 0,
  });
  const hypervisors = setups.map((setup, i) => Object.assign(world.named(`hv${i + 1}`), { setup }).name);
  return checkWayBack({ host: (name) => inProcess.host(name) } as Clients, { hypervisors, controllers: [] });
}

it('needs no more than the sudo rules of the manual', async () => {
  const [debian = [], redHat = []] = Array.from(MANUAL.matchAll(/`(\/usr\/.*)` \|$/gm), ([, rules]) =>
    rules!.split(', '),
  );

  expect(
    await check([
      { sudoRules: debian },
      { grubby: 'followed', sudoRules: [...redHat, '/usr/sbin/grubby --default-kernel'] },
    ]),
  ).toMatchObject([{ result: 'ok' }]);
});

it('groups the other hosts by their reasons, and does not fail', async () => {
  expect(await check([{ sudoRules: [] }, {}, { sudoRules: [] }, { grubby: 'ignored' }])).toMatchObject([
    { result: 'skipped', detail: expect.stringMatching(/^hv1 and hv3 could not.*update-grub/) },
    {
      result: 'skipped',
      detail: expect.stringMatching(/^hv4 could not.*GRUB_DEFAULT=saved/),
      fix: expect.stringContaining('grub2-mkconfig'),
    },
  ]);
});

it('names a whole menu on the EFI partition with its cure, unless the partition cannot be read', async () => {
  const setup = { grubby: 'followed', hasEfiMenu: true } as const;

  expect(await check([setup, { ...setup, sudoRules: ['/usr/sbin/grubby'] }])).toMatchObject([
    {
      detail: expect.stringMatching(/^hv1 could not.*\/boot\/efi\/EFI\/almalinux\/grub.cfg/),
      fix: expect.stringMatching(
        /one empty host first.*software RAID.*--root-dev-only.*reinstall grub2-common/,
      ),
    },
  ]);
});
