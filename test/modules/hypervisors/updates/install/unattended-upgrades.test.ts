/** Which settings let unattended-upgrades remove a kernel, as the real apt-config reads them. */

import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Clients } from '../../../../../src/core/context.ts';
import { checkWayBack } from '../../../../../src/modules/hypervisors/clients/check-way-back.ts';
import { LaidOutHost } from '../../../../support/laid-out-host.ts';

const DAILY = 'APT::Periodic::Unattended-Upgrade "1";';
const KERNELS = 'Unattended-Upgrade::Remove-Unused-Kernel-Packages';
const NEWLY_UNUSED = 'Unattended-Upgrade::Remove-New-Unused-Dependencies';
const UNUSED = 'Unattended-Upgrade::Remove-Unused-Dependencies';
const CURED = `${DAILY} ${KERNELS} "false"; ${NEWLY_UNUSED} "no";`;

it.skipIf(!existsSync('/usr/bin/apt-config')).each([
  ['its defaults', { settings: DAILY }, `${KERNELS} and ${NEWLY_UNUSED}`],
  ['only the setting for kernels', { settings: `${DAILY} ${KERNELS} "false";` }, NEWLY_UNUSED],
  ['a general removal', { settings: `${CURED} ${UNUSED} "1";` }, UNUSED],
  ['the advised settings', { settings: CURED }, undefined],
  ['no schedule', { settings: '' }, undefined],
  ['no periodic work', { settings: `${DAILY} APT::Periodic::Enable "0";` }, undefined],
  ['a masked timer', { settings: DAILY, timer: 'masked' }, undefined],
  ['only its settings left', { settings: DAILY, isRemoved: true }, undefined],
])('judges unattended-upgrades with %s', async (_, state, named) => {
  const { settings, timer, isRemoved } = { timer: 'enabled', isRemoved: false, ...state };
  using host = new LaidOutHost('6.8.0-90-generic');
  host.install('6.8.0-90-generic');
  host.put('/etc/apt/apt.conf.d/20auto-upgrades', `${settings}\n`);
  host.put('/apt.conf', `Dir::Etc "${host.path('/etc/apt')}";\n`);
  host.program('apt-config', `APT_CONFIG=${host.path('/apt.conf')} PATH=/usr/bin exec apt-config "$@"`);
  host.program('systemctl', `echo ${timer}`);
  if (!isRemoved) host.program('unattended-upgrade', 'exit 1');

  const checks = await checkWayBack({ host: () => host } as unknown as Clients, {
    hypervisors: [host.name],
    controllers: [],
  });

  const warning = checks.find(({ detail }) => detail.startsWith('hv01 may lose the kernel to go back to'));
  expect(/^Set (.*) to "false"/.exec(warning?.fix ?? '')?.[1]).toBe(named);
});
