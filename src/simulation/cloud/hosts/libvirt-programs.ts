/** virsh on a simulated hypervisor, and the programs through which it is reached in a container, a snap or a pod. */
import type { HostSetup } from '../state.ts';
import { rejectArguments, type ShellProgram, type ShellSession, writeOut } from './program.ts';
import { grepQemuLogs, unlines } from './text-programs.ts';

export const SNAP_VIRSH = '/snap/bin/openstack-hypervisor.virsh';
const KOLLA_CONTAINERS = [
  'nova_compute',
  'nova_libvirt',
  'nova_ssh',
  'openvswitch_vswitchd',
  'openvswitch_db',
  'cron',
  'kolla_toolbox',
  'fluentd',
];
const POD_CONTAINER = '4dccb216c4adb7f1a3c5e0d9b8a7f6e5d4c3b2a1908f7e6d5c4b3a2918f7e6d5';

const PROGRAMS_BY_PLACE: Record<NonNullable<HostSetup['libvirt']>, Readonly<Record<string, ShellProgram>>> = {
  host: { virsh },
  docker: { docker: (session) => runInKolla('docker', session) },
  podman: { podman: (session) => runInKolla('podman', session) },
  snap: { [SNAP_VIRSH]: virsh },
  pod: { crictl },
};

/** A host has only the programs of its own deployment tool. */
export function libvirtPrograms({
  libvirt = 'host',
}: HostSetup = {}): Readonly<Record<string, ShellProgram>> {
  return PROGRAMS_BY_PLACE[libvirt];
}

/** libvirt shows users other than root only their own domains, and they have none. */
function virsh({ args, user, machine, streams }: ShellSession): number {
  if (args[0] !== 'list') return rejectArguments(streams, 'virsh', args);
  if (user.id === 0 && machine.service('libvirtd') === 'inactive') {
    streams.err('error: failed to connect to the hypervisor\n');
    streams.err(
      "error: Failed to connect socket to '/var/run/libvirt/libvirt-sock': No such file or directory\n",
    );
    return 1;
  }
  const domains = user.id === 0 ? machine.domains() : [];
  const shown = domains.filter(({ running }) => running || args.includes('--all'));
  if (args.includes('--name')) return writeOut(streams, `${unlines(shown.map(({ name }) => name))}\n`);
  if (args.includes('--uuid')) return writeOut(streams, `${unlines(shown.map(({ id }) => id))}\n`);
  const rows = shown.map(
    ({ name, running }, index) => ` ${index + 1}    ${name}   ${running ? 'running' : 'shut off'}`,
  );
  return writeOut(streams, unlines([' Id   Name   State', '---', ...rows, '']));
}

export function isKolla({ libvirt }: HostSetup = {}): boolean {
  return libvirt === 'docker' || libvirt === 'podman';
}

/** Kolla also keeps Open vSwitch in a container. */
function runInKolla(engine: string, session: ShellSession): ReturnType<ShellProgram> {
  const { args, machine, user, streams } = session;
  if (user.id === 0 && args.join(' ') === 'ps --all --format {{.Names}}')
    return writeOut(streams, unlines([...KOLLA_CONTAINERS, ...(machine.setup?.containers ?? [])]));
  return machine.ovsVsctl && args.slice(0, 3).join(' ') === 'exec openvswitch_vswitchd ovs-vsctl'
    ? machine.ovsVsctl({ ...session, args: args.slice(3) })
    : runIn(engine, 'nova_libvirt', session);
}

/** `ENGINE exec CONTAINER PROGRAM …`, which only root may run. */
function runIn(engine: string, container: string, session: ShellSession): number {
  const { args, user, machine, streams } = session;
  const [verb, name, program, ...rest] = args;
  if (user.id !== 0 || verb !== 'exec' || name !== container) return rejectArguments(streams, engine, args);
  if (program === 'virsh') return virsh({ ...session, args: rest });
  if (program === 'grep') return grepQemuLogs({ ...session, args: rest });
  if (program === 'cat' && rest[0] === '/etc/os-release')
    return writeOut(streams, machine.files().get(rest[0]) ?? '');
  if (program !== (machine.packages.usesRpm ? 'rpm' : 'dpkg-query'))
    return rejectArguments(streams, engine, args);
  const asked = Object.entries(machine.packages.inContainer()).filter(([one]) => rest.includes(one));
  return writeOut(streams, asked.map(([one, version]) => `${one} ${version} 1;`).join(''));
}

function crictl(session: ShellSession): number {
  const isLookup = session.user.id === 0 && session.args.join(' ') === 'ps -q --name ^libvirt$';
  return isLookup ? writeOut(session.streams, `${POD_CONTAINER}\n`) : runIn('crictl', POD_CONTAINER, session);
}
