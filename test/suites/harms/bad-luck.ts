/** The innocent events that a good update meets. None may need a command, or cost more than one night. */
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { powerOffGuest } from '../../../src/simulation/cloud/crashes.ts';
import type { GuestFault } from '../../../src/simulation/cloud/faults.ts';
import { afflictGuest } from '../../../src/simulation/cloud/guest-life.ts';
import { beginShutdown } from '../../../src/simulation/cloud/power.ts';
import type { SimulatedHypervisor, SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import { migrateAsOperator, resizeAsOwner } from '../../support/campaigns/moves-by-people.ts';
import { actAsOwner } from '../../support/campaigns/owner-actions.ts';
import type { Agenda } from '../promises/agenda.ts';
import type { Site } from '../promises/site/site.ts';
import { doLater, isPatched } from './small-site.ts';

interface Place {
  readonly site: Site;
  readonly agenda: Agenda;
  readonly host: SimulatedHypervisor;
  /** The guest that has just begun to run there, unless the event comes with the drain. */
  readonly server: SimulatedServer | undefined;
}

export interface Mishap {
  readonly comesWith: 'the drain' | 'a moved guest' | 'a restarted guest';
  /** Its owner may hear of a guest that has really stopped, or fallen silent. */
  readonly concernsOwner?: true | undefined;
  /** A host with OVN confirms the fault, so operators rightly get an alarm. It must still end by itself. */
  readonly isConfirmedByOvn?: true;
  /** That host cannot get a new kernel until an operator has mended it. It must stay in service meanwhile. */
  readonly keepsOldKernel?: true;
  happen(place: Place): void;
}

const LATER_MS = 6 * HOUR_MS;

export const MISHAPS = {
  'a guest hangs': later(({ site: { world }, agenda, server }) => {
    afflictGuest(world, server!, { what: 'guests hang' });
    agenda.add({ at: world.now + 28 * HOUR_MS, take: () => actAsOwner(world, server!.id, 'reboot') });
  }),
  // It lasts long enough to be seen by an hourly reading.
  'a guest reboots slowly': later(afflict({ what: 'guests hang', forSeconds: 75 * 60 })),
  'a guest powers off': later(({ site, server }) => powerOffGuest(site.world, server)),
  // From outside, that is a hang which never ends.
  'a guest unloads its balloon': later(afflict({ what: 'guests hang' })),
  'a stale port': {
    comesWith: 'a moved guest',
    happen({ server }) {
      server!.domain!.hasStalePortStatus = true;
    },
  },
  'a late port': {
    isConfirmedByOvn: true,
    comesWith: 'a moved guest',
    happen: afflict({ what: 'guests lose port', forSeconds: 180 }),
  },
  'a slow GPU guest': {
    comesWith: 'a restarted guest',
    happen({ site, server }) {
      site.world.state.faults.guests = { [server!.id]: { what: 'guests hang', forSeconds: 20 * 60 } };
    },
  },
  'an old default kernel': {
    comesWith: 'the drain',
    keepsOldKernel: true,
    happen({ host }) {
      host.packages = { ...host.packages, fault: 'default kernel kept' };
    },
  },
  'a short outage': {
    comesWith: 'a moved guest',
    happen({ site: { world }, agenda }) {
      const turn = { dice: { chance: 1 }, until: world.now + 20 * MINUTE_MS };
      for (const what of ['SSH away', 'message bus away'] as const)
        agenda.add({ at: world.now, take: () => agenda.begin(what, turn) });
    },
  },
  'an operator reboots a host': onPurpose(({ site, agenda, host }) => {
    const { world } = site;
    const guests = [...world.aboard(host.host)];
    beginShutdown(world, host);
    doLater(site, agenda, 25 * MINUTE_MS, () => {
      for (const { id } of guests) actAsOwner(world, id, 'start');
    });
  }),
  'an operator reboots an empty host': onPurpose(({ site }) => {
    const { world } = site;
    const empty = site
      .hosts()
      .find(({ name, host }) => isPatched(site, name) && world.aboard(host).length === 0);
    beginShutdown(world, empty!);
  }),
  'an operator migrates a guest': onPurpose(({ site, server }) => migrateAsOperator(site.world, server!)),
  'an owner deletes a guest': onPurpose(({ site, server }) => actAsOwner(site.world, server!.id, 'delete')),
  'an owner resizes a guest': onPurpose(({ site, server }) => resizeAsOwner(site.world, server!)),
} satisfies Record<string, Mishap>;

function afflict(fault: GuestFault): Mishap['happen'] {
  return ({ site, server }) => afflictGuest(site.world, server!, fault);
}

/** Somebody acts hours after the move, which is no news for any owner. */
function onPurpose(act: Mishap['happen']): Mishap {
  return { ...later(act), concernsOwner: undefined };
}

/** The guest has worked for hours after its move. */
function later(happen: Mishap['happen']): Mishap {
  return {
    comesWith: 'a moved guest',
    concernsOwner: true,
    happen: (place) => doLater(place.site, place.agenda, LATER_MS, () => happen(place)),
  };
}
