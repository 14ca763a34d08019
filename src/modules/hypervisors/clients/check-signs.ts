/** For `check-config --connect`: which signs of life can be read of a guest on one hypervisor. None of them is required. */

import { messageOf } from '../../../common/errors.ts';
import { type Connection, skipped } from '../../../core/connections/check.ts';
import type { Cloud, Server } from '../../openstack/fleet/cloud.ts';
import { isGuestRunning } from '../../openstack/fleet/running-guest.ts';
import { NO_SUDO_RULE } from '../machine/probes/libvirt-places.ts';
import { findSwitchCommand, isAnyTunnelUp, SWITCH_PROBE } from '../machine/probes/open-vswitch.ts';
import { askSudo } from '../updates/install/steps/ask-rights.ts';
import { type HypervisorLogin, howToAllow } from './check-access.ts';

const NAME = 'signs of life';
const COMMAND_MS = 30_000;

/** Why signs cannot be read. */
type Gap = { readonly why: string; readonly fix?: string };

/** Never rejects. */
export async function checkSigns(cloud: Cloud, login: HypervisorLogin): Promise<Connection> {
  if (login.options.monitor === false) return skipped(NAME, 'the option monitor is false');
  try {
    const listed = (await cloud.occupancy(login.name)).servers.find(({ status }) => status === 'ACTIVE');
    const guest = listed && (await cloud.server(listed.id));
    if (!isGuestRunning(guest))
      return skipped(
        NAME,
        `no running guest was found on ${login.name}; choose another with --hypervisor NAME`,
      );
    const found = [await tryDiagnostics(cloud, guest), await tryPorts(cloud, guest), await tryTunnels(login)];
    const gaps = found.filter((gap) => gap !== undefined);
    const others =
      gaps.length === 0 ? `all signs of ${guest.name} can be read` : 'the other signs can be read';
    const isAnyReadable = gaps.length < found.length;
    const fix = gaps.flatMap((gap) => gap.fix ?? []).join(' ');
    const detail = [...gaps.map(({ why }) => why), ...(isAnyReadable ? [others] : [])].join('; ');
    return { name: NAME, result: isAnyReadable ? 'ok' : 'skipped', detail, ...(fix && { fix }) };
  } catch (error) {
    return skipped(NAME, messageOf(error));
  }
}

async function tryDiagnostics(cloud: Cloud, { id, name }: Server): Promise<Gap | undefined> {
  try {
    const { heartbeatSeconds, hasSentPackets } = await cloud.diagnostics(id);
    const absent = [
      ...(heartbeatSeconds ? [] : ['heartbeat']),
      ...(hasSentPackets === undefined ? ['packet counters'] : []),
    ];
    return absent.length === 0 ? undefined : { why: `Nova shows no ${absent.join(' or ')} of ${name}` };
  } catch (error) {
    return {
      why: `heartbeats and sent packets cannot be read (${messageOf(error)})`,
      fix: "Allow os_compute_api:os-server-diagnostics in Nova's policy, as config/policy/nova.yaml does.",
    };
  }
}

async function tryPorts(cloud: Cloud, { id, name }: Server): Promise<Gap | undefined> {
  if ((await cloud.inactivePorts(id).catch(() => undefined)) !== undefined) return undefined;
  return {
    why: `Neutron shows no port of ${name}`,
    fix: `If ${name} has a port, allow get_port in Neutron's policy, as config/policy/neutron-drainer.yaml does.`,
  };
}

async function tryTunnels(login: HypervisorLogin): Promise<Gap | undefined> {
  const { name, host } = login;
  const signal = AbortSignal.timeout(2 * COMMAND_MS);
  const answer = await host.run(SWITCH_PROBE, { signal, timeoutMs: COMMAND_MS });
  if (isAnyTunnelUp(answer) !== undefined) return undefined;
  const cannot = 'tunnels cannot be read, because';
  const command = findSwitchCommand(answer);
  if (command === undefined) return { why: `${cannot} ${name} has no ovs-vsctl` };
  if (answer.exit !== NO_SUDO_RULE) return { why: `${cannot} ovs-vsctl shows none with BFD` };
  const sudo = await askSudo(host, command, signal);
  return {
    why: `${cannot} sudo does not allow it`,
    fix: howToAllow(login, [{ ...sudo, rule: sudo.rule.replaceAll('=', '\\=') }]),
  };
}
