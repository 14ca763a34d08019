/** The guest probe and its parser, in a real shell with real processes. A failing libvirt never looks like an empty host. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import {
  COUNT_GUESTS,
  guestsProbe,
  type HostGuests,
  parseHostGuests,
} from '../../../../../src/modules/hypervisors/machine/probes/host-guests.ts';

const UNIT = 'etc/systemd/system/kolla-nova_libvirt-container.service';
/** Answers like sudo 1.9.13 to a user who has rules, but none for the command. */
const SUDO_REFUSES = `[ "$2" = -l ] || { echo 'sudo: a password is required' >&2; echo incident >> "$HOME/incidents"; }; exit 1`;
/** Answers like sudo 1.9.13 if the rule for the command lacks NOPASSWD. */
const SUDO_WANTS_PASSWORD = `[ "$2" = -l ] && exit 0; echo 'sudo: a password is required' >&2; exit 1`;
const SUDO_ALLOWS = '[ "$2" = -l ] && exit 0; shift; exec "$@"';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'guests-'));
  // Only these programs are real, so that the probe cannot reach a libvirt or a container engine of this machine.
  await Promise.all(
    ['sh', 'cat', 'grep', 'sed', 'sort', 'tr'].map((name) =>
      put(
        `bin/${name}`,
        `PATH=/usr/bin:/bin; program=$(command -v ${name}); PATH=${root}/bin; exec $program "$@"`,
      ),
    ),
  );
  await put('bin/id', 'echo 1000');
  await put('bin/sudo', SUDO_ALLOWS);
});
afterEach(() => rm(root, { recursive: true }));

describe('the output of the guest probe', () => {
  // Recorded on Debian 12 with libvirt 9.0, `set_process_name = 1` and one paused domain.
  const PROCESS =
    'processes=1\nprocess:72 /proc/72/cmdline:guest=handmade,process=qemu:handmade,debug-threads=on\n';
  const NO_SOCKET =
    "error: Failed to connect socket to '/var/run/libvirt/libvirt-sock': No such file or directory";

  it.each([
    {
      what: 'a host where libvirt responds',
      stdout: `libvirt=host\ndomains_exit=0\ndomain:handmade\n${PROCESS}`,
      stderr: '',
      guests: { known: true, place: 'host', domains: ['handmade'], processes: 1 },
    },
    {
      what: 'a host without virsh',
      stdout: `libvirt=none\ndomains_exit=127\n${PROCESS}`,
      stderr: '',
      guests: {
        known: true,
        domains: [],
        processes: 1,
        unlisted: ['handmade (PID 72)'],
        notAsked: 'libvirt was not found',
      },
    },
    {
      what: 'a host where sudo refuses',
      stdout: `libvirt=host\ndomains_exit=1\n${PROCESS}`,
      stderr: 'sudo: a password is required\n',
      guests: {
        known: false,
        place: 'host',
        needsSudoRule: true,
        why: 'libvirt failed to list its domains (exit 1): sudo: a password is required',
      },
    },
    {
      what: 'a host where libvirt is not running',
      stdout: 'libvirt=host\ndomains_exit=1\nprocesses=0\n',
      stderr: `error: failed to connect to the hypervisor\n${NO_SOCKET}\n`,
      guests: {
        known: false,
        place: 'host',
        why: `libvirt failed to list its domains (exit 1): ${NO_SOCKET}`,
      },
    },
  ])('parses the list of guests for $what', ({ stdout, stderr, guests }) => {
    expect(parseHostGuests({ exit: 0, stdout, stderr })).toEqual(guests);
  });

  it.each([
    { what: 'does not list the processes', stdout: 'domains_exit=0\n' },
    { what: 'is empty', stdout: '' },
  ])('reports the guests as unknown if the output of the probe $what', ({ stdout }) => {
    expect(parseHostGuests({ exit: 0, stdout, stderr: '' })).toMatchObject({ known: false });
  });
});

describe('a custom listDomains command', () => {
  it('lists the libvirt domains with a custom command', async () => {
    const guests = await probe("printf 'instance-0001\\ninstance 2\\n\\n'");

    expect(guests).toMatchObject({ known: true, domains: ['instance-0001', 'instance 2'] });
  });

  it.each([
    ['fails', 'echo instance-0001; echo no connection >&2; exit 1', /\(exit 1\): no connection$/],
    ['does not exist', 'vrish list --name', /\(exit 127\): .*vrish.*not found$/],
  ])('reports the guests as unknown if the custom command %s', async (_, command, why) => {
    expect(await probe(command)).toEqual({ known: false, why: expect.stringMatching(why) });
  });
});

describe('the search for libvirt', () => {
  const inContainer = lists('exec nova_libvirt virsh list --name');
  const installs = {
    podman: async () => {
      await put(UNIT, 'ExecStart=/usr/bin/podman start -a nova_libvirt');
      await put('bin/podman', inContainer);
    },
    docker: async () => {
      await put(UNIT, 'ExecStart=/usr/bin/docker start -a nova_libvirt');
      await put('bin/docker', inContainer);
    },
    snap: () => put('snap/bin/openstack-hypervisor.virsh', lists('list --name')),
    pod: async () => {
      await startProcess({ name: 'libvirtd' });
      const lookup = `[ "$*" = 'ps -q --name ^libvirt$' ] && echo 4dccb216c4adb && exit`;
      await put('bin/crictl', `${lookup}\n${lists('exec 4dccb216c4adb virsh list --name')}`);
    },
  };

  describe.each(['podman', 'docker', 'snap', 'pod'] as const)('libvirt in %s', (place) => {
    beforeEach(async () => {
      await installs[place]();
    });

    it('lists the libvirt domains with sudo, or without sudo as root', async () => {
      const found = { known: true, place, domains: ['instance-0001'] };
      expect(await probe()).toMatchObject(found);

      await put('bin/id', 'echo 0');
      await put('bin/sudo', SUDO_REFUSES);
      expect(await probe()).toMatchObject(found);
    });

    it.each([
      ['has no rule', SUDO_REFUSES],
      ['asks for a password', SUDO_WANTS_PASSWORD],
    ])('counts QEMU processes instead of libvirt domains if sudo %s', async (_, sudo) => {
      await put('bin/sudo', sudo);

      expect(await probe()).toMatchObject({ known: true, place, needsSudoRule: true, domains: [] });
      expect(existsSync(join(root, 'incidents'))).toBe(false);
    });
  });

  it("prefers the host's own virsh, and requires its sudo rule", async () => {
    await installs.docker();
    await put('bin/virsh', lists('list --name'));
    expect(await probe()).toMatchObject({ known: true, place: 'host', domains: ['instance-0001'] });

    await put('bin/sudo', SUDO_REFUSES);
    expect(await probe()).toMatchObject({ known: false, place: 'host', needsSudoRule: true });
  });

  it('does not treat a stopped libvirt container as having no guests', async () => {
    await installs.docker();
    await put('bin/docker', 'echo container is not running >&2; exit 1');

    expect(await probe()).toMatchObject({ known: false, why: expect.stringContaining('is not running') });
  });

  it('reports that libvirt was not queried if it is not installed', async () => {
    expect(await probe()).toMatchObject({ known: true, domains: [], notAsked: 'libvirt was not found' });
  });
});

describe('processes', () => {
  it.each([
    { name: 'qemu-system-x86' },
    { name: 'qemu-kvm' },
    { name: 'kvm', program: '/usr/bin/kvm' },
    { name: 'qemu:handmade' },
    { name: 'renamed', program: '/usr/bin/qemu-system-aarch64' },
    { name: 'renamed', program: '/usr/libexec/qemu-kvm' },
  ])('counts a process started as %o as a guest', async (started) => {
    const pid = await startProcess(started);

    expect(await probe('true')).toMatchObject({ unlisted: expect.arrayContaining([`PID ${pid}`]) });
  });

  it.each([
    { name: 'qemu-img', program: '/usr/bin/qemu-img' },
    { name: 'qemu-ga', program: '/usr/sbin/qemu-ga' },
    { name: 'dnf', args: ['update', 'qemu-kvm'] },
  ])('does not count a process named $name as a guest', async (started) => {
    const pid = await startProcess(started);

    expect(unlistedIn(await probe('true'))).not.toContain(`PID ${pid}`);
  });

  it('does not count a thread of the kernel that is named kvm', async () => {
    const processes = { 1: ['systemd', '/sbin/init\0'], 70: ['kvm', 'kvm\0-S\0'], 71: ['kvm', ''] };
    for (const [pid, [comm, cmdline = '']] of Object.entries(processes)) {
      await mkdir(join(root, 'proc', pid), { recursive: true });
      await writeFile(join(root, 'proc', pid, 'comm'), `${comm}\n`);
      await writeFile(join(root, 'proc', pid, 'cmdline'), cmdline);
    }
    // Relative to `root`, the same script reads the laid-out processes.
    const script = COUNT_GUESTS.replaceAll('/proc/', 'proc/').replace('^.proc', '^proc');

    expect((await promisify(execFile)('/bin/sh', ['-c', script], { cwd: root })).stdout).toBe('1\n');
  });

  it('names a QEMU process after its guest if libvirt does not list that guest', async () => {
    const args = ['-name', 'guest=hand,,made,process=qemu:hand,,made,debug-threads=on'];
    const pid = await startProcess({ name: 'qemu:hand,made', args });

    expect(unlistedIn(await probe('true'))).toContain(`hand,made (PID ${pid})`);
    expect(unlistedIn(await probe('echo hand,made')).join()).not.toMatch(new RegExp(`PID ${pid}\\b`));
  });
});

function lists(args: string): string {
  return `[ "$*" = '${args}' ] || exit 2; printf 'instance-0001\\n\\n'`;
}

function unlistedIn(guests: HostGuests): readonly string[] {
  if (!guests.known) throw new Error(guests.why);
  return guests.unlisted ?? [];
}

async function put(file: string, script: string): Promise<void> {
  await mkdir(dirname(join(root, file)), { recursive: true });
  await writeFile(join(root, file), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

/** Starts a process that shows this name and command line in /proc, and resolves with its id. */
async function startProcess({
  name,
  program = 'bash',
  args = [],
}: {
  name: string;
  program?: string;
  args?: string[];
}) {
  const script = `printf '${name}' > /proc/self/comm; echo ready; read -r _`;
  const child = spawn('bash', ['-c', script, ...args], { argv0: program });
  onTestFinished(async () => {
    child.stdin.end();
    await once(child, 'exit');
  });
  await once(child.stdout, 'data');
  return child.pid;
}

/** Runs the real script, with its paths below /etc and /snap moved to `root`. */
async function probe(listDomains?: string): Promise<HostGuests> {
  const [, flag = '', script = '', ...args] = guestsProbe(listDomains);
  const moved = script.replaceAll(/(?<= )\/(?=(etc|snap)\/)/g, `${root}/`);
  const env = { PATH: join(root, 'bin'), HOME: root };
  const { stdout, stderr } = await promisify(execFile)('/bin/sh', [flag, moved, ...args], { env });
  return parseHostGuests({ exit: 0, stdout, stderr });
}
