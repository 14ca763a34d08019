/** What operators can do about the servers that an outage may not shut down. Previews, mails and pages share these words. */

import type { MoveBan } from '../../names/outage-plan.ts';

/** Nova refuses to stop a server that is paused or being rescued, and cannot stop one whose hypervisor is down. */
function adviseOnLeft(ban: MoveBan, count: number): string {
  const [it, them, crashes] = count === 1 ? ['it', 'it', 'crashes'] : ['they', 'them', 'crash'];
  if (ban === 'host-down') return `If the hypervisor is dead, power it off and evacuate ${them}.`;
  if (ban === 'not-active') return `Unless somebody returns ${them} to the status ACTIVE, ${it} ${crashes}.`;
  return `Unless somebody stops ${them}, ${it} ${crashes}.`;
}

/** Continues the names of the servers. */
export function describeLeftServers(ban: MoveBan, count: number): string {
  const state = BAN_STATES[ban] ?? [
    'may not be shut down by Nightshift',
    'may not be shut down by Nightshift',
  ];
  return `${state[count === 1 ? 0 : 1]}. ${adviseOnLeft(ban, count)}`;
}

/** Each continues the name of one server, and the names of several. */
export const BAN_STATES: Partial<Record<MoveBan, readonly [string, string]>> = {
  'policy-never': ['has the drain policy never', 'have the drain policy never'],
  locked: ['is locked', 'are locked'],
  'not-active': [
    'is paused, being rescued or resized, or in ERROR',
    'are paused, being rescued or resized, or in ERROR',
  ],
  'needs-secret': ['has a vTPM', 'have a vTPM'],
  'encrypted-volume': ['may have an encrypted volume', 'may have encrypted volumes'],
  'runs-nightshift': ['is needed by Nightshift itself', 'are needed by Nightshift itself'],
  'host-down': ['is on a hypervisor that is down', 'are on a hypervisor that is down'],
};
