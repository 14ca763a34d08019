/** What a bad update, or a fault of one host, can do to a host or its guests, and what that should stop. */
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { crashGuest, crashHost } from '../../../src/simulation/cloud/crashes.ts';
import type { GuestFault, KernelFault, RebootFault } from '../../../src/simulation/cloud/faults.ts';
import { afflictGuest } from '../../../src/simulation/cloud/guest-life.ts';
import type { SimulatedHypervisor, SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import type { Agenda } from '../promises/agenda.ts';
import { cutBus } from '../promises/events/passing.ts';
import { qemuVersion } from '../promises/site/archive.ts';
import { kernelRelease } from '../promises/site/layout.ts';
import type { Site } from '../promises/site/site.ts';
import { isRequested, listen, type Update } from './small-site.ts';

interface Victim {
  readonly site: Site;
  readonly agenda: Agenda;
  readonly update: Update;
  readonly host: SimulatedHypervisor;
  /** The guest that has begun to run there, unless the harm comes with the reboot. */
  readonly server: SimulatedServer | undefined;
  /** Call it at the moment of the harm. By default, that counts `server`, or else all guests of the host. */
  readonly count: (guest?: string) => void;
}

/** `migrations` are those to the one host. */
type Stop = 'update' | 'migrations' | 'site';

interface Circumstances {
  readonly isLate: boolean;
  /** It comes so late that the trial of the first hosts is over. */
  readonly outlastsTrial: boolean;
  readonly isRestart: boolean;
  readonly hasOvn: boolean;
}

export interface Expectation {
  /** So many hosts, and so many guests, may have to be harmed before the update is stopped. */
  readonly hosts: 1 | 2;
  readonly guests?: 2 | 3;
  /** From then until Nightshift must know of it. */
  readonly showsAfterMs: number;
  /** What one case stops for good, if the update is tried but not proven. */
  readonly aloneStops: readonly Stop[];
  /** The same if the update is still on trial, as it stays at a small site without rings. Default: `aloneStops`. */
  readonly aloneStopsOnTrial?: readonly Stop[];
}

export interface Harm {
  readonly comesWith: 'the reboot' | 'the first guest' | 'each guest' | 'each restarted guest';
  /** It needs servers that migrate, or servers that are restarted. */
  readonly onlyOn?: 'zen' | 'gpu';
  /** It shows only beside like hosts without the update. Those must have room, and a fleet check must have seen their kind. */
  readonly needsLikeHosts?: true;
  strike(victim: Victim): void;
  expect(circumstances: Circumstances): Expectation;
}

const LATE_MS = 6 * HOUR_MS;
/** The time from the arrival of a guest to its harm. */
export const ONSETS = { 'at once': 0, 'after six hours': LATE_MS, 'after 30 hours': 30 * HOUR_MS };
const LOOK_MS = 9 * MINUTE_MS;
const SIGN_MS = 10 * MINUTE_MS + LOOK_MS;
const SIGN_WITH_GPU_MS = 30 * MINUTE_MS + LOOK_MS;
const NEXT_READING_MS = HOUR_MS + SIGN_MS;
const STALLS_EVERY_MS = 3 * HOUR_MS;
const STALL_MS = 20 * MINUTE_MS;
const STALLS = 3;
const FAILED_BOOT: Expectation = { hosts: 2, showsAfterMs: 0, aloneStops: [] };

export const HARMS = {
  'no boot': failedBoot('never back'),
  'a lost device': failedBoot('no devices'),
  'a lost CPU feature': {
    comesWith: 'the reboot',
    strike(victim) {
      victim.count();
      // Nova shows the one only in `cpu_info`, and Placement has the other.
      const feature = victim.update === 'a kernel' ? 'rdseed' : 'HW_CPU_X86_AVX2';
      spoilUpdate(victim, { what: 'loses CPU feature', feature });
    },
    expect: () => FAILED_BOOT,
  },
  'a late crash': {
    comesWith: 'the first guest',
    strike({ site: { world }, agenda, host, count }) {
      agenda.add({
        at: world.now + LATE_MS,
        take() {
          count();
          crashHost(world, host, 'freezes');
        },
      });
    },
    expect: () => ({ hosts: 1, showsAfterMs: LOOK_MS, aloneStops: ['update'] }),
  },
  stalls: {
    comesWith: 'the first guest',
    strike({ site, agenda, host, count }) {
      function stall(): void {
        count();
        for (const take of [site.ssh.cut([host]), cutBus(site, [host])])
          agenda.add({ at: site.world.now + STALL_MS, take });
      }
      for (let nth = 1; nth <= STALLS; nth += 1)
        agenda.add({ at: site.world.now + nth * STALLS_EVERY_MS, take: stall });
    },
    expect: () => ({
      hosts: 1,
      showsAfterMs: STALLS_EVERY_MS + LOOK_MS,
      aloneStops: [],
      aloneStopsOnTrial: ['update'],
    }),
  },
  'guests die': {
    comesWith: 'each guest',
    strike({ site: { world }, server, count }) {
      count();
      void world.sleep(5000).then(() => crashGuest(world, server));
    },
    expect: ({ isLate, outlastsTrial }) =>
      isLate
        ? {
            hosts: 1,
            ...(outlastsTrial && { guests: 2 }),
            showsAfterMs: NEXT_READING_MS,
            aloneStops: [],
            aloneStopsOnTrial: ['update'],
          }
        : { hosts: 1, showsAfterMs: MINUTE_MS, aloneStops: ['site', 'update'] },
  },
  'guests hang': {
    comesWith: 'each guest',
    strike: afflict('guests hang'),
    expect: (circumstances) => expectMissingSign(circumstances, { isDoubt: circumstances.isLate }),
  },
  'guests lose their port': {
    comesWith: 'each guest',
    strike: afflict('guests lose port'),
    expect: (circumstances) => ({
      ...expectMissingSign(circumstances, { isDoubt: circumstances.isLate || !circumstances.hasOvn }),
      ...(circumstances.hasOvn && { aloneStopsOnTrial: ['migrations', 'update'] }),
      // After the trial, it takes three ports in a day if only Neutron calls them down.
      ...(!circumstances.hasOvn && circumstances.outlastsTrial && { guests: 3 }),
    }),
  },
  'guests do not boot': {
    comesWith: 'each restarted guest',
    onlyOn: 'gpu',
    strike: afflict('guests do not boot'),
    expect: () => ({ hosts: 2, showsAfterMs: SIGN_WITH_GPU_MS, aloneStops: [] }),
  },
  'guests cannot migrate': {
    comesWith: 'the reboot',
    onlyOn: 'zen',
    needsLikeHosts: true,
    strike(victim) {
      const { site, host, count } = victim;
      spoilUpdate(victim, { what: 'guests cannot arrive' });
      listen(site, (event) => {
        if (event.what !== 'migration ended' || event.status !== 'failed') return;
        if (site.world.migrationsOf(event.server).at(-1)?.to === host.host) count(event.server);
      });
    },
    expect: () => ({ hosts: 2, guests: 3, showsAfterMs: SIGN_MS, aloneStops: [] }),
  },
} satisfies Record<string, Harm>;

function failedBoot(fault: RebootFault): Harm {
  return {
    comesWith: 'the reboot',
    strike({ site, host, count }) {
      count();
      site.world.state.faults.reboots[host.name] = fault;
    },
    expect: () => FAILED_BOOT,
  };
}

/** Adds the host to those on which the update has this fault. */
function spoilUpdate({ site: { world, archive }, update, host }: Victim, fault: KernelFault): void {
  const { faults } = world.state;
  const [byVersion, version] =
    update === 'a kernel' || isRequested(update)
      ? [(faults.kernels ??= {}), kernelRelease(archive.newest.kernel)]
      : [(faults.qemus ??= {}), qemuVersion(archive.newest.qemu)];
  byVersion[version] = { ...fault, hosts: [...(byVersion[version]?.hosts ?? []), host.name] };
}

function afflict(what: GuestFault['what']): Harm['strike'] {
  return ({ site: { world }, server, count }) => {
    count();
    // The simulator logs a start before it creates the domain.
    if (!server!.domain?.running) (world.state.faults.guests ??= {})[server!.id] = { what };
    afflictGuest(world, server!, { what });
  };
}

function expectMissingSign(
  { isLate, isRestart }: Circumstances,
  { isDoubt }: { isDoubt: boolean },
): Expectation {
  const signMs = isRestart ? SIGN_WITH_GPU_MS : SIGN_MS;
  const showsAfterMs = isLate ? NEXT_READING_MS : signMs;
  if (isDoubt) return { hosts: 1, guests: 2, showsAfterMs, aloneStops: [] };
  // The host is stopped only after a move. What goes wrong in one restart may be the owner's doing.
  if (isRestart) return { hosts: 1, showsAfterMs, aloneStops: [] };
  return { hosts: 1, showsAfterMs, aloneStops: ['migrations'], aloneStopsOnTrial: ['migrations', 'update'] };
}
