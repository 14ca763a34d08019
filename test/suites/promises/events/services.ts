/** What happens to the services that Nightshift depends on, and to its own daemon. */
import type { ApiFault } from '../../../../src/simulation/cloud/faults.ts';
import type { Site } from '../site/site.ts';
import type { Begun, EventKind } from './event-kind.ts';
import { PASSES } from './passing.ts';

export const SERVICE_EVENTS = {
  'relay down': { hours: [6, 120], begin: ({ relay }) => addFault(relay.faults, 'down') },
  'relay down during the work': {
    ...PASSES,
    begin: ({ relay }) => addFault(relay.faults, 'down'),
  },
  'relay refuses': { hours: [6, 120], begin: ({ relay }) => addFault(relay.faults, 'refuses') },
  'mailbox of the sender full': {
    hours: [6, 120],
    begin: ({ relay }) => addFault(relay.faults, 'mailbox full'),
  },
  'credential expires': {
    hours: [24, 650],
    begin: ({ nova }) => addFault(nova.faults, 'credential expired'),
  },
  'Nova away': {
    ...PASSES,
    hours: [0.05, 3],
    begin({ world }) {
      const fault: ApiFault = { service: 'compute', answer: 503 };
      world.state.faults.api.push(fault);
      return { end: () => Object.assign(fault, { times: 0 }) };
    },
  },
  'daemon killed': {
    isAtNight: true,
    needsDaemon: true,
    begin({ daemon }) {
      daemon!.engine.abandonRuns();
      return {};
    },
  },
  'daemon off': { hours: [12, 130], needsDaemon: true, begin: switchOff },
  'daemon off during the work': { isAtNight: true, hours: [0.1, 30], needsDaemon: true, begin: switchOff },
} satisfies Record<string, EventKind>;

function addFault<Fault>(faults: Set<Fault>, fault: Fault): Begun {
  faults.add(fault);
  return { end: () => faults.delete(fault) };
}

async function switchOff({ stop, start }: Site): Promise<Begun> {
  await stop();
  return { end: start };
}
