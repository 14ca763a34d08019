/** What goes on inside a running guest. Nova's status shows none of it. The counts are those of real, idle Linux guests. */
import type { GuestFault } from './faults.ts';
import type { Ailment, SimulatedServer } from './state.ts';
import type { World } from './world.ts';

const PACKETS_OF_BOOT = 13;
/** QEMU announces a migrated guest to the network in its name, even if the guest is dead. */
const PACKETS_OF_QEMU = 5;
const PACKETS_OF_ARRIVAL = 20;
/** GRUB notes the attempt in its environment block. */
const BYTES_OF_BOOT_LOADER = 1024;
const BYTES_OF_BOOT = 2 ** 20;

/** A guest that is already ailing stays as it is, and a migrated one does not have to boot. */
export function afflictGuest(world: World, server: SimulatedServer, fault: GuestFault): void {
  const { what, seconds = 0, forSeconds } = fault;
  const { domain } = server;
  if (!domain?.running || ailmentOf(world, server) !== undefined) return;
  if (what === 'guests do not boot' && domain.isMigrated) return;
  const from = world.now + seconds * 1000;
  domain.ailment = { what, from, until: forSeconds === undefined ? undefined : from + forSeconds * 1000 };
  world.changed();
}

/** What the guest is suffering from now. */
function ailmentOf({ now }: World, { domain }: SimulatedServer): Ailment | undefined {
  const ailment = domain?.running ? domain.ailment : undefined;
  return ailment && ailment.from <= now && now < (ailment.until ?? Infinity) ? ailment : undefined;
}

/** A live migration binds the ports anew, but does not revive a guest. */
export function ailmentAfterMigration(world: World, server: SimulatedServer): Ailment | undefined {
  const ailment = ailmentOf(world, server);
  return ailment?.what === 'guests lose port' ? undefined : ailment;
}

/**
 * When the balloon last reported, in seconds by the clock of its host, or 0 if it never has on this host. It also reports
 * from an initramfs. By default, Nova asks for that as often as its services send their own heartbeats.
 */
export function lastBalloonUpdate(world: World, server: SimulatedServer): number {
  if (server.lacksBalloon || server.domain === null) return 0;
  const { host, startedAt = 0 } = server.domain;
  const { heartbeatMs } = world.state.pace;
  const ailment = ailmentOf(world, server);
  const aliveUntil = ailment?.what === 'guests hang' ? ailment.from : world.now;
  const beats = Math.floor((aliveUntil - startedAt) / heartbeatMs);
  const offsetMs = world.hypervisor(host).setup?.clockOffsetMs ?? 0;
  return beats < 1 ? 0 : Math.floor((startedAt + beats * heartbeatMs + offsetMs) / 1000);
}

/** The count begins anew on each host. A guest takes as long to reach its network as a host takes to start its agents. */
export function countSentPackets(world: World, server: SimulatedServer): number {
  const { startedAt = 0, isMigrated } = server.domain ?? {};
  const ailment = ailmentOf(world, server);
  const activeUntil = ailment === undefined || ailment.what === 'guests lose port' ? world.now : ailment.from;
  if (isMigrated) return activeUntil > startedAt ? PACKETS_OF_ARRIVAL : PACKETS_OF_QEMU;
  return activeUntil - startedAt >= world.state.pace.agentMs ? PACKETS_OF_BOOT : 0;
}

/** The count begins anew on each host. A guest that gets as far as its network has also mounted its disk. */
export function countWrittenBytes(world: World, server: SimulatedServer): number {
  if (server.domain?.isMigrated) return 0;
  if (waitsForMetadata(server)) return BYTES_OF_BOOT_LOADER;
  return countSentPackets(world, server) > 0 ? BYTES_OF_BOOT : BYTES_OF_BOOT_LOADER;
}

/** Ignition stays in the initramfs until it finds a metadata service or a config drive. */
function waitsForMetadata({ source, lacksNetwork, hasConfigDrive }: SimulatedServer): boolean {
  return source?.properties['os_distro'] === 'fedora-coreos' && lacksNetwork === true && !hasConfigDrive;
}

export function isPortActive(world: World, server: SimulatedServer): boolean {
  return isPortConnected(world, server) && !server.domain?.hasStalePortStatus;
}

export function isPortConnected(world: World, server: SimulatedServer): boolean {
  return server.domain?.running === true && ailmentOf(world, server)?.what !== 'guests lose port';
}
