/** Safety of the lab, on which all other tests here rely: a hypervisor's shell cannot harm the test machine. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { stripBanner } from '../../support/banner.ts';
import { HYPERVISORS, labDir, serviceHost } from './support/lab.ts';

/** Output lines of a command in a hypervisor's shell. */
function shell(host: string, command: string): string[] {
  const output = execFileSync('ssh', ['-F', join(labDir, 'ssh/config'), host, command], { encoding: 'utf8' });
  return stripBanner(output).split('\n');
}

describe.each(HYPERVISORS.map(serviceHost))('the lab hypervisor %s', (host) => {
  it("uses the lab hypervisor's own commands instead of those of the test machine", () => {
    const commands = ['reboot', 'shutdown', 'poweroff', 'systemctl', 'timedatectl', 'uname', 'virsh'];

    const found = shell(host, `for name in ${commands.join(' ')}; do command -v $name; done`);

    expect(found).toEqual(commands.map((command) => join(labDir, 'hostbin', command)));
  });

  it('gives the lab hypervisor its own host name, boot ID and processes', () => {
    const machine = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

    const [name, boot, processes] = shell(
      host,
      'uname -n; cat /proc/sys/kernel/random/boot_id; ls -d /proc/[0-9]* | wc -l',
    );

    expect(name).toBe(host);
    expect(boot).not.toBe(machine);
    expect(Number(processes)).toBeLessThan(20);
  });

  it('gives the lab hypervisor its own kernels and PCI devices', () => {
    const kernels = ['6.1.0-18-amd64', '6.1.0-28-amd64'];

    expect(shell(host, 'ls /boot; ls /lib/modules')).toEqual([
      'grub',
      ...kernels.map((kernel) => `initrd.img-${kernel}`),
      ...kernels.map((kernel) => `vmlinuz-${kernel}`),
      ...kernels,
    ]);
    expect(shell(host, 'ls /sys/bus/pci/devices | grep -v "^0000:4[12]:00.0$" || true')).toEqual(['']);
  });

  it('does not let the lab hypervisor reach the init process of the test machine', () => {
    expect(shell(host, 'ls -A /run/systemd /run/dbus 2>/dev/null | grep -v : | xargs')).toEqual(['']);
  });
});
