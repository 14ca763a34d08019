/** What `check-config --connect` says about libvirt and sudo on simulated hypervisors. */
import { expect, it } from 'vitest';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { checkAccess } from '../../../../src/modules/hypervisors/clients/check-access.ts';
import { NEED_PROBE } from '../../../../src/modules/hypervisors/machine/probes/reboot-need.ts';
import { readSiteRules } from '../../../../src/modules/hypervisors/options/site-rules.ts';
import { openInProcessSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { HostSetup } from '../../../../src/simulation/cloud/state.ts';

const REBOOT = '/usr/bin/systemctl reboot';

/** `kernelAnswer` replaces what the probe for the next kernel prints. */
async function check(setup: HostSetup, options = {}, kernelAnswer?: string) {
  const { world, inProcess } = openInProcessSimulator({ seed: 7, at: 0, hypervisors: 1, servers: 0 });
  world.named('hv01').setup = setup;
  const simulated = inProcess.host('hv01');
  const host: Host = {
    ...simulated,
    run: async (argv, how) =>
      kernelAnswer !== undefined && argv[2] === NEED_PROBE
        ? { exit: 0, stdout: kernelAnswer, stderr: '' }
        : simulated.run(argv, how),
  };
  const checks = await checkAccess({
    name: 'hv01',
    user: 'nightshift',
    host,
    options: readSiteRules({ optionsOf: () => options }),
  });
  expect(world.named('hv01').power).toBe('on');
  return checks;
}

it.each([
  ['host', 'on the host'],
  ['docker', 'in the Docker container nova_libvirt'],
  ['podman', 'in the Podman container nova_libvirt'],
  ['snap', 'in the snap openstack-hypervisor'],
  ['pod', 'in a Kubernetes pod'],
] as const)(
  'the connection check lists the missing sudo rules for libvirt in %s, and passes once those rules are added',
  async (libvirt, where) => {
    const missing = await check({ libvirt, sudoRules: [] });
    const sudoRules = missing.flatMap(({ fix }) => fix?.split('NOPASSWD: ')[1]?.split(', ') ?? []);

    expect(missing.at(-1)).toMatchObject({ name: 'right to reboot', result: 'failed' });
    expect(await check({ libvirt, sudoRules })).toEqual([
      { name: 'guests', result: 'ok', detail: 'hv01 is running no guests' },
      { name: 'libvirt', result: 'ok', detail: `responds ${where}` },
      {
        name: 'next kernel',
        result: 'ok',
        detail: expect.stringMatching(/^hv01 will boot kernel 6\.1\.\S+ next$/),
      },
      {
        name: 'right to reboot',
        result: 'ok',
        detail: 'nightshift is allowed to reboot hv01; no reboot was requested',
      },
    ]);
  },
);

it('the connection check requires a sudo rule for virsh on the host, but not for virsh in a container', async () => {
  expect(await check({ sudoRules: [REBOOT] })).toMatchObject([
    { result: 'failed' },
    { result: 'ok' },
    { result: 'ok' },
  ]);
  expect(await check({ libvirt: 'docker', sudoRules: [REBOOT] })).toMatchObject([
    { result: 'ok' },
    { name: 'libvirt', result: 'skipped', detail: expect.stringContaining('by their QEMU processes only') },
    { result: 'ok' },
    { result: 'ok' },
  ]);
});

it("the connection check names the sudo rule for libvirt's logs, but does not require it", async () => {
  const checks = await check({ sudoRules: [REBOOT, '/usr/bin/virsh list *'] });

  expect(checks[1]).toMatchObject({
    name: 'libvirt',
    result: 'ok',
    fix: expect.stringMatching(/NOPASSWD: \S+grep -r .*qemu$/),
  });
});

it('the connection check names the sudo rule or the option with which stopped domains are listed', async () => {
  const [, withOldRules] = await check({ sudoRules: [REBOOT, '/usr/bin/virsh list --name'] });
  const [, withOwnCommand] = await check({}, { listDomains: 'sudo virsh list --name' });

  expect(withOldRules).toMatchObject({
    result: 'ok',
    fix: expect.stringContaining('NOPASSWD: /usr/bin/virsh list --all --name, '),
  });
  expect(withOwnCommand).toMatchObject({ result: 'ok', fix: expect.stringContaining('listAllDomains') });
});

it('the connection check skips a custom reboot command', async () => {
  const checks = await check({ sudoRules: [] }, { reboot: 'sudo /usr/local/sbin/kexec-reboot' });

  expect(checks.at(-1)).toMatchObject({ name: 'right to reboot', result: 'skipped' });
});

it.each([
  ['grubby --default-kernel', 'failed', 'next_failed=1\nnext=\n'],
  ['ostree admin status', 'failed', 'loader=ostree\n'],
  [
    'cat /boot/grub/grub.cfg',
    'ok',
    'loader=grub\ngrub_config=/boot/grub/grub.cfg\ninstalled:/boot/vmlinuz-6.1.0-28\n',
  ],
])(
  'the connection check names the missing sudo rule for "%s", and has the result "%s"',
  async (command, result, answer) => {
    const checks = await check({ sudoRules: [REBOOT] }, {}, answer);

    expect(checks.find(({ name }) => name === 'next kernel')).toMatchObject({
      result,
      fix: expect.stringMatching(new RegExp(`NOPASSWD: /\\S+/${command}$`)),
    });
  },
);

it('the connection check names the sudo rule for the option install, and passes only with all of it', async () => {
  const checkInstall = async (...sudoRules: string[]) =>
    (await check({ sudoRules }, { install: 'needed' })).at(-1);

  const missing = await checkInstall('/usr/bin/apt-get');

  expect(missing).toMatchObject({ name: 'right to install', result: 'failed' });
  expect(await checkInstall(missing?.fix?.split('NOPASSWD: ')[1] ?? '')).toMatchObject({ result: 'ok' });
});
