/**
 * The requests for a reboot on a host, with the probe in a real shell. `reboot-hypervisors` and `update-edpm` must read
 * them alike. The texts are those of dnf 4.14.
 */
import { utimesSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parseRebootNeed } from '../../../../../src/modules/edpm/reboots.ts';
import { needProbe } from '../../../../../src/modules/hypervisors/machine/probes/reboot-need.ts';
import { LaidOutHost } from '../../../../support/laid-out-host.ts';

const KERNEL = '5.14.0-570.el9.x86_64';
const CURRENT = {
  stdout: 'No core libraries or services have been updated since boot-up.\nReboot should not be necessary.\n',
};
const OUTDATED = {
  exit: 1,
  stdout:
    'Core libraries or services have been updated since boot-up:\n  * glibc\n  * systemd\n\nReboot is required to fully utilize these updates.\n',
};
const CONFIG_ERROR = `Config error: Parsing file "/etc/dnf/dnf.conf" failed: Parsing file '/etc/dnf/dnf.conf' failed: IniParser: Missing '=' at line 2`;
const BROKEN = { exit: 1, stderr: `${CONFIG_ERROR}\n` };
const REQUEST = '/var/lib/openstack/reboot_required/edpm_kernel';

let host: LaidOutHost;
beforeEach(() => {
  host = new LaidOutHost(KERNEL);
  host.install(KERNEL);
});
afterEach(() => host[Symbol.dispose]());

const forEdpm = async () => parseRebootNeed(await host.run(needProbe('auto')));

it.each(
  ['needs-restarting -r', 'dnf needs-restarting -r'].flatMap((command) => [
    { command, answer: CURRENT, need: 'no', edpm: 'no', why: expect.any(String) },
    {
      command,
      answer: OUTDATED,
      need: 'yes',
      edpm: 'yes',
      why: 'needs-restarting reports that a reboot is required: glibc, systemd',
    },
    {
      command,
      answer: BROKEN,
      need: 'unclear',
      edpm: 'unknown',
      why: `needs-restarting failed (exit 1): ${CONFIG_ERROR}`,
    },
  ]),
)(
  'the reboot job and the EDPM job both interpret the output of $command correctly (reboot needed: $need)',
  async ({ command, answer, need, edpm, why }) => {
    host.replay(command, answer);

    expect(await host.need()).toMatchObject({ need, why });
    expect(await forEdpm()).toEqual({ need: edpm, why });
  },
);

it('dnf without its plugins does not block a hypervisor, but makes the state of an EDPM node unknown', async () => {
  const stderr = 'No such command: needs-restarting. Please use /usr/bin/dnf --help\n';
  host.replay('dnf needs-restarting -r', { exit: 1, stderr });

  expect(await host.need()).toMatchObject({ need: 'no' });
  expect(await forEdpm()).toEqual({ need: 'unknown', why: 'needs-restarting is not installed' });
});

it('a reboot request from EDPM counts for the reboot job and the EDPM job, even if needs-restarting fails', async () => {
  host.replay('needs-restarting -r', BROKEN);
  host.put(REQUEST, '');

  expect(await host.need()).toMatchObject({ need: 'yes', why: 'requested by edpm_kernel' });
  expect(await forEdpm()).toEqual({ need: 'yes', why: 'requested by edpm_kernel' });
});

it('a reboot request from EDPM is ignored if it is older than the last boot', async () => {
  host.replay('needs-restarting -r', CURRENT);
  host.put(REQUEST, '');
  utimesSync(host.path(REQUEST), new Date('2020-01-01'), new Date('2020-01-01'));

  expect([(await host.need()).need, (await forEdpm()).need]).toEqual(['no', 'no']);
});

it('update-edpm needs no sudo rule for grubby', async () => {
  host.program('grubby', 'exit 1');
  host.replay('needs-restarting -r', CURRENT);

  expect(await forEdpm()).toEqual({ need: 'no', why: '' });
});

it('the packages in /run/reboot-required.pkgs are listed once each', async () => {
  host.put('/run/reboot-required', '*** System restart required ***\n');
  host.put('/run/reboot-required.pkgs', 'libc6\ndbus\nlibc6\n');

  expect(await host.need()).toMatchObject({ need: 'yes', why: '/run/reboot-required: dbus libc6' });
});
