/** The list of all signs of life, with where each is read. Only the option `monitor` sends anything to a guest. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Clients } from '../../../../../core/context.ts';
import { HIGHEST_ORDINARY_EXIT } from '../../../machine/probes/reboot-need.ts';
import { runSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import { isAnyTunnelUp, TUNNELS_PROBE } from '../../../machine/probes/tunnels.ts';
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

async function askNeutron({ cloud }: Clients, { id }: ObservedGuest): Promise<SignReading> {
  return { arePortsActive: await cloud.arePortsActive(id) };
}

async function askOpenVswitch(
  clients: Clients,
  guest: ObservedGuest,
  signal: AbortSignal,
): Promise<SignReading> {
  const answer = await clients.host(guest.hypervisor).run(TUNNELS_PROBE, { timeoutMs: PROBE_MS, signal });
  return { isAnyTunnelUp: isAnyTunnelUp(answer) };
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
