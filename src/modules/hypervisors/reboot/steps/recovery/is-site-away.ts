/** Looks for an outage of the site that would explain why a hypervisor does not answer. */

import { type EpochMs, parseInstants } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { probeMachines, unlessCloudIsAway } from '../../../machine/probes/steps/probe-machines.ts';
import { chooseWitnesses, isSilenceShared } from '../../site-outage.ts';

/** An error that is no outage excuses nothing, and must not keep a failure from being recorded. */
export async function isSiteAway(
  clients: Clients,
  name: string,
  now: EpochMs,
  signal: AbortSignal = new AbortController().signal,
): Promise<boolean> {
  const { cloud } = clients;
  try {
    const states = await unlessCloudIsAway(async () => {
      // The checks of a host need Neutron too.
      await cloud.agents(name);
      return cloud.serviceStates(await cloud.hypervisorNames());
    });
    if (states === undefined) return true;
    const services = new Map(
      [...states].map(([host, state]) => [host, parseInstants(state, { heardAt: true })]),
    );
    const witnesses = chooseWitnesses(name, services, now);
    return isSilenceShared(
      name,
      services,
      await probeMachines(clients, witnesses, { services: states, signal }),
    );
  } catch {
    signal.throwIfAborted();
    return false;
  }
}
