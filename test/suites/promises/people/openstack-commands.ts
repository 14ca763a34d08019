/** The `openstack` commands that a text suggests, as a person would run them against the simulated cloud. */
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { startServer } from '../../../../src/simulation/cloud/servers.ts';
import type { SimulatedHypervisor, User } from '../../../../src/simulation/cloud/state.ts';
import type { Site } from '../site/site.ts';

const SERVER_ACTIONS: Readonly<Record<string, string>> = {
  unlock: 'unlock',
  unpause: 'unpause',
  start: 'os-start',
  stop: 'os-stop',
  'resize confirm': 'confirmResize',
};
const ON_SERVERS = /openstack server (unlock|unpause|start|stop|resize confirm)((?: vm-\d+)+)/g;
const HARD_REBOOT = /openstack server reboot --hard (vm-\d+)/g;
const RESET_STATE = /openstack server set --state active (vm-\d+)/g;
const SET_POLICY = /openstack server set --property nightshift:drain=(\w+) (vm-\d+)/g;
const ENABLE = /openstack compute service set --enable "\$\(openstack hypervisor show (\S+)/g;

/** Nova refuses a command that no longer fits the state of its server. */
export async function runServerCommands(site: Site, user: User, text: string): Promise<void> {
  for (const [, policy = '', id = ''] of text.matchAll(SET_POLICY)) {
    const server = site.world.server(id);
    if (server === undefined || server.metadata['nightshift:drain'] === policy) continue;
    server.metadata['nightshift:drain'] = policy;
    server.updatedAt = site.world.now;
    site.note('advised drain policy', id);
  }
  // The simulated API has neither resets of a state nor reboots.
  for (const [, id = ''] of text.matchAll(RESET_STATE)) {
    const server = site.world.server(id);
    if (server?.vmState !== 'error') continue;
    Object.assign(server, { vmState: 'active', updatedAt: site.world.now });
    site.note('advised reset of the state', id);
  }
  for (const [, id = ''] of text.matchAll(HARD_REBOOT)) {
    const server = site.world.server(id);
    if (server?.vmState !== 'error' || server.task !== null) continue;
    startServer(site.world, server);
    site.note('advised hard reboot', id);
  }
  for (const [, verb = '', servers = ''] of text.matchAll(ON_SERVERS))
    for (const server of servers.trim().split(' ')) {
      if (!(await site.nova.act(user, server, { [SERVER_ACTIONS[verb]!]: null }))) continue;
      site.note(`advised ${verb}`, server);
    }
}

export function runServiceCommands(site: Site, text: string): void {
  for (const [, name] of text.matchAll(ENABLE)) {
    const host = site.hosts().find((one) => one.name === name);
    if (host !== undefined) enableHost(site, host);
  }
}

export function enableHost({ world, note }: Site, host: SimulatedHypervisor): void {
  if (!host.disabled || host.power !== 'on') return;
  const { masakari } = world.state;
  if (masakari !== undefined)
    masakari.onMaintenance = masakari.onMaintenance.filter((one) => one !== host.host);
  uncordon(world, host);
  note('advised enable', host.name);
}
