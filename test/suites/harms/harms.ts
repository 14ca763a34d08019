/** What a kernel, or bad luck, can do to a host or its guests, and what that should stop. */
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { crashGuest, crashHost } from '../../../src/simulation/cloud/crashes.ts';
import type { GuestFault, RebootFault } from '../../../src/simulation/cloud/faults.ts';
import { afflictGuest } from '../../../src/simulation/cloud/guest-life.ts';
import type { SimulatedHypervisor, SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import type { Agenda } from '../promises/agenda.ts';
import { cutBus } from '../promises/events/passing.ts';
import type { Site } from '../promises/site/site.ts';

interface Victim {
  readonly site: Site;
  readonly agenda: Agenda;
  readonly host: SimulatedHypervisor;
  /** The guest that has just begun to run there, unless the harm comes with the reboot. */
  readonly server: SimulatedServer | undefined;
  /** Call it at the moment of the harm. */
  readonly count: () => void;
}

/** `migrations` are those to the one host. */
type Stop = 'kernel' | 'migrations' | 'site';

export interface Harm {
  readonly comesWith: 'the reboot' | 'the first guest' | 'each guest' | 'each restarted guest';
  strike(victim: Victim): void;
  /** So many hosts may have to be harmed before the kernel is stopped. */
  readonly showsOn: 1 | 2;
  /** From the harm until Nightshift must know of it. */
  readonly showsAfterMs: number;
  /** The breakers that one case opens for good, on a kernel that is tried but not proven. */
  readonly aloneStops: readonly Stop[];
  readonly afterRestartStops?: readonly Stop[];
}

const LOOK_MS = 9 * MINUTE_MS;
const CRASHES_AFTER_MS = 6 * HOUR_MS;
const STALLS_EVERY_MS = 3 * HOUR_MS;
const STALL_MS = 20 * MINUTE_MS;
const STALLS = 3;

export const HARMS = {
  'no boot': failedBoot('never back'),
  'a lost device': failedBoot('no devices'),
  'a late crash': {
    comesWith: 'the first guest',
    strike({ site: { world }, agenda, host, count }) {
      agenda.add({
        at: world.now + CRASHES_AFTER_MS,
        take() {
          count();
          crashHost(world, host, 'freezes');
        },
      });
    },
    showsOn: 1,
    showsAfterMs: LOOK_MS,
    aloneStops: ['kernel'],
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
    showsOn: 1,
    showsAfterMs: STALLS_EVERY_MS + LOOK_MS,
    aloneStops: [],
  },
  'guests die': {
    comesWith: 'each guest',
    strike({ site: { world }, server, count }) {
      count();
      void world.sleep(5000).then(() => crashGuest(world, server));
    },
    showsOn: 1,
    showsAfterMs: MINUTE_MS,
    aloneStops: ['kernel', 'site'],
  },
  'guests hang': unseenByNova('guests hang'),
  'guests lose their port': unseenByNova('guests lose port'),
  'guests do not boot': {
    ...unseenByNova('guests do not boot'),
    comesWith: 'each restarted guest',
    showsOn: 2,
  },
} satisfies Record<string, Harm>;

function failedBoot(fault: RebootFault): Harm {
  return {
    comesWith: 'the reboot',
    strike({ site, host, count }) {
      count();
      site.world.state.faults.reboots[host.name] = fault;
    },
    showsOn: 2,
    showsAfterMs: 0,
    aloneStops: [],
  };
}

function unseenByNova(what: GuestFault['what']): Harm {
  return {
    comesWith: 'each guest',
    strike({ site: { world }, server, count }) {
      count();
      // The simulator logs a start before it creates the domain.
      (world.state.faults.guests ??= {})[server!.id] = { what };
      afflictGuest(world, server!, { what });
    },
    showsOn: 1,
    showsAfterMs: 10 * MINUTE_MS + LOOK_MS,
    aloneStops: ['migrations'],
    // The host is stopped only after a move. What goes wrong in one restart may be the owner's doing.
    afterRestartStops: [],
  };
}
