/** The one probe of whether machines answer. Campaigns, the inspection for harm and the daemon's watches all use it. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { CallError, codeOf, isRetryable } from '../../../../../common/errors.ts';
import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { ServiceState } from '../../../../openstack/fleet/cloud.ts';
import { CREDENTIAL_REFUSED } from '../../../../openstack/fleet/no-cloud.ts';
import { parseBootTime } from '../host-boot.ts';
import type { BootAnswer, MachineReading, Readings } from '../reach.ts';
import { readBoot } from './ask-host.ts';

const AT_ONCE = 32;

/** Asks Nova about the hypervisors, and each of them over SSH. */
export async function probeHypervisors(
  clients: Clients,
  names: readonly string[],
  signal: AbortSignal = new AbortController().signal,
): Promise<Readings> {
  const services = await unlessCloudIsAway(async () => {
    // Without names, the next question would not reach Nova.
    if (names.length === 0) await clients.cloud.disableReasons();
    return clients.cloud.serviceStates(names);
  });
  return services && probeMachines(clients, names, { services, signal });
}

/** For a caller that has already asked Nova, and for controllers, which Nova does not know. */
export async function probeMachines(
  clients: Clients,
  names: readonly string[],
  {
    services,
    signal,
  }: { readonly services?: ReadonlyMap<string, ServiceState>; readonly signal: AbortSignal },
): Promise<Map<string, MachineReading>> {
  const readings = await mapWithLimit(names, AT_ONCE, async (name): Promise<[string, MachineReading]> => {
    const service = services?.get(name);
    const answer = await askOverSsh(clients, name, signal);
    return [name, { answer, service: service && parseInstants(service, { heardAt: true }) }];
  });
  return new Map(readings);
}

/** Undefined if OpenStack does not answer, or refuses our credential. */
export async function unlessCloudIsAway<T>(ask: () => Promise<T>): Promise<T | undefined> {
  try {
    return await ask();
  } catch (error) {
    if (isRetryable(error) || codeOf(error) === CREDENTIAL_REFUSED) return undefined;
    throw error;
  }
}

async function askOverSsh(clients: Clients, name: string, signal: AbortSignal): Promise<BootAnswer> {
  try {
    const boot = await readBoot(clients, name, signal);
    return boot === undefined
      ? { kind: 'unknown' }
      : { kind: 'answered', boot, bootedAt: parseBootTime(boot) };
  } catch (error) {
    signal.throwIfAborted();
    // A refused login or a wrong host key is not retryable.
    return { kind: error instanceof CallError && error.retryable ? 'silent' : 'unknown' };
  }
}
