/** The list of all signs of life, with where each is read. Only the option `monitor` sends anything to a guest. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Clients } from '../../../../../core/context.ts';
import { type CommandResult, HIGHEST_ORDINARY_EXIT } from '../../../../../core/hosts/host.ts';
import {
  isAnyTunnelUp,
  listConnectedPorts,
  SWITCH_PROBE,
  showsOvn,
} from '../../../machine/probes/open-vswitch.ts';
import { runSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import type { MonitorRules } from '../../../options/monitor-options.ts';
import { fillCommand } from '../../../options/site-command.ts';
import type { Sign } from '../../../tables/signs-of-life.ts';
import type { SignReading } from '../judge-signs.ts';

/** A guest that lacks its `response` is lost, and not only suspected, so no check stores that sign. */
export type AnySign = Sign | 'response';

export interface ObservedGuest {
  readonly id: string;
  readonly hypervisor: string;
  /** How the site wants it to be probed. */
  readonly monitor?: MonitorRules & { readonly address: string };
}

interface SignSource {
  readonly signs: readonly AnySign[];
  /** The site has asked for this source, so its failure is an error. */
  readonly isRequired?: true;
  read(clients: Clients, guest: ObservedGuest, signal: AbortSignal): Promise<SignReading>;
}

const PROBE_MS = 15_000;
const NOT_RUNNING = 409;

export const SIGN_SOURCES: readonly SignSource[] = [
  { signs: ['heartbeat', 'packets'], read: askNova },
  { signs: ['ports'], read: askNeutron },
  { signs: ['tunnels'], read: askOpenVswitch },
  { signs: ['response'], read: askGuest, isRequired: true },
];

async function askNova({ cloud }: Clients, { id }: ObservedGuest): Promise<SignReading> {
  try {
    return { ...(await cloud.diagnostics(id)), isRunning: true };
  } catch (error) {
    if (error instanceof Error && 'status' in error && error.status === NOT_RUNNING)
      return { isRunning: false };
    throw error;
  }
}

/** Neutron can miss that OVN has moved a port, which then stays DOWN although it works. So the hypervisor is asked too. */
async function askNeutron(clients: Clients, guest: ObservedGuest, signal: AbortSignal): Promise<SignReading> {
  const inactive = await clients.cloud.inactivePorts(guest.id);
  if (inactive === undefined) return {};
  if (inactive.length === 0) return { arePortsActive: true };
  const answer = await probeSwitch(clients, guest, signal).catch(() => undefined);
  signal.throwIfAborted();
  if (answer === undefined || !showsOvn(answer)) return { arePortsActive: false, isPortUnconfirmed: true };
  const connected = listConnectedPorts(answer);
  return { arePortsActive: inactive.every((id) => connected.includes(id)) };
}

async function askOpenVswitch(
  clients: Clients,
  guest: ObservedGuest,
  signal: AbortSignal,
): Promise<SignReading> {
  return { isAnyTunnelUp: isAnyTunnelUp(await probeSwitch(clients, guest, signal)) };
}

async function probeSwitch(
  clients: Clients,
  { hypervisor }: ObservedGuest,
  signal: AbortSignal,
): Promise<CommandResult> {
  return clients.host(hypervisor).run(SWITCH_PROBE, { timeoutMs: PROBE_MS, signal });
}

async function askGuest(
  clients: Clients,
  { id, monitor }: ObservedGuest,
  signal: AbortSignal,
): Promise<SignReading> {
  if (monitor === undefined) return {};
  const command = fillCommand(monitor, { address: monitor.address, id });
  const { exit, stderr } = await runSiteCommand(clients, command, { timeoutMs: PROBE_MS, signal });
  if (exit <= HIGHEST_ORDINARY_EXIT) return { responds: exit === 0 };
  throw new PermanentError(
    `the probe of option monitor cannot run on ${monitor.on} (exit ${exit}): ${stderr.trim()}`,
  );
}
