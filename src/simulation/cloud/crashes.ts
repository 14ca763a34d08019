/** Crashes of hypervisors and guests, and guests that power themselves off. Nobody has asked Nova for any of these. */
import { domainName } from './api/nova-rows.ts';
import { reportDeadGuest } from './masakari.ts';
import { cutPower, powerOn } from './power.ts';
import type { Event, SimulatedHypervisor, SimulatedServer } from './state.ts';
import type { Handlers, World } from './world.ts';

/** Nova's libvirt driver holds back the event of a stopped domain for this long, in case it is a reboot. */
const STOP_EVENT_MS = 15_000;

/**
 * The machine and its guests die at once. Nova leaves the servers ACTIVE, and reports the service as down once its
 * heartbeats are overdue. A machine that `freezes` stays down until `powerOn`.
 */
export function crashHost(world: World, hypervisor: SimulatedHypervisor, how: 'freezes' | 'reboots'): void {
  if (hypervisor.power !== 'on') return;
  world.record({ what: 'crashed', hypervisor: hypervisor.name, kernel: hypervisor.boot.kernel });
  cutPower(world, hypervisor);
  if (how === 'reboots') powerOn(world, hypervisor);
}

/** The guest's QEMU dies, while its hypervisor stays up. */
export function crashGuest(world: World, server: SimulatedServer | undefined): void {
  if (!server?.domain?.running) return;
  const { host } = server.domain;
  endDomain(world, server, [`${libvirtTime(world)}: shutting down, reason=crashed`]);
  world.record({ what: 'guest died', server: server.id, hypervisor: world.nameOf(host) });
  reportDeadGuest(world, server, host);
}

/** Somebody types `poweroff` in the guest. Nova shows the same as after a crash, and only libvirt's log differs. */
export function powerOffGuest(world: World, server: SimulatedServer | undefined): void {
  if (!server?.domain?.running) return;
  const qemuTime = new Date(world.now).toISOString().replace('Z', '000Z');
  endDomain(world, server, [
    `${qemuTime} qemu-system-x86_64: terminating on signal 15 from pid 1187 (/usr/sbin/libvirtd)`,
    `${libvirtTime(world)}: shutting down, reason=shutdown`,
  ]);
  world.record({
    what: 'guest powered off',
    server: server.id,
    hypervisor: world.nameOf(server.domain.host),
  });
}

/** The lines have the form of libvirt 9.0 and QEMU 7.2. */
function endDomain(world: World, server: SimulatedServer, lines: readonly string[]): void {
  const domain = server.domain!;
  domain.running = false;
  const logs = (world.hypervisor(domain.host).qemuLogs ??= {});
  const path = `/var/log/libvirt/qemu/${domainName(server)}.log`;
  logs[path] = [...(logs[path] ?? []), `-uuid ${server.id} \\`, ...lines];
  world.plan(STOP_EVENT_MS, 'host notice', domain.host);
}

function libvirtTime({ now }: World): string {
  return new Date(now).toISOString().replace('T', ' ').replace('Z', '+0000');
}

/** The events of a kernel name the boot in which they were scheduled, and end with it. */
export const crashHandlers = {
  'live crash': (world, { of }) => crashGuest(world, world.server(of)),
  'kernel host freezes': (world, event) => crashInSameBoot(world, event, 'freezes'),
  'kernel host reboots': (world, event) => crashInSameBoot(world, event, 'reboots'),
  'kernel kills guest': (world, { of, with: bootId }) => {
    const server = world.server(of);
    if (server?.domain && world.hypervisor(server.domain.host).boot.id === bootId) crashGuest(world, server);
  },
} satisfies Partial<Handlers>;

function crashInSameBoot(world: World, { of, with: bootId }: Event, how: 'freezes' | 'reboots'): void {
  const hypervisor = world.hypervisor(of);
  if (hypervisor.boot.id === bootId) crashHost(world, hypervisor, how);
}
