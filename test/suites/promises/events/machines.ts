/** What happens to hypervisors and guests, whatever Nightshift does. */
import { crashGuest, crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { powerOn } from '../../../../src/simulation/cloud/power.ts';
import { pick } from '../../../../src/simulation/cloud/random.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import { addHypervisor } from '../site/new-hypervisor.ts';
import { chooseFrom, type EventKind } from './event-kind.ts';

export const MACHINE_EVENTS = {
  'host freezes': {
    hours: [4, 100],
    begin({ world, hosts }, { dice }) {
      const host = chooseFrom(dice, hosts())!;
      if (host.power !== 'on') return undefined;
      crashHost(world, host, 'freezes');
      return { subject: host.name, end: () => powerOn(world, host) };
    },
  },
  'host reboots by itself': {
    begin({ world, hosts }, { dice }) {
      const host = chooseFrom(dice, hosts())!;
      if (host.power !== 'on') return undefined;
      crashHost(world, host, 'reboots');
      return { subject: host.name };
    },
  },
  'reboot fails': {
    hours: [48, 150],
    begin({ world, hosts }, { dice }) {
      const host = chooseFrom(dice, hosts())!;
      const { reboots } = world.state.faults;
      reboots[host.name] = pick(dice, ['never back', 'failed unit', 'no devices'] as const);
      return {
        subject: host.name,
        end() {
          delete reboots[host.name];
          host.boot = { ...host.boot, fault: undefined };
          powerOn(world, host);
        },
      };
    },
  },
  'guest dies': {
    begin({ world, servers }, { dice }) {
      const server = chooseFrom(dice, servers());
      if (!server?.domain?.running || server.task !== null) return undefined;
      crashGuest(world, server);
      return { subject: server.id };
    },
  },
  'migrations of a server fail': {
    hours: [48, 400],
    begin({ world, servers }, { dice }) {
      const server = chooseFrom(dice, servers());
      if (server === undefined) return undefined;
      const { migrations } = world.state.faults;
      migrations[server.id] = pick(dice, ['fail', 'never converges', 'refuse'] as const);
      return { subject: server.id, end: () => delete migrations[server.id] };
    },
  },
  'host added': {
    begin: (site) => ({ subject: addHypervisor(site).name }),
  },
  'host retired': {
    begin({ world, hosts, options }, { dice }) {
      const host = chooseFrom(dice, hosts())!;
      const servers = world.listedOn(host.host);
      const isInUse = servers.some(({ id, locked }) => locked || id === options.self);
      const hasOtherAllocations = world.bookings(host.host).length > servers.length;
      if (hosts().length <= 4 || host.power !== 'on' || isInUse || hasOtherAllocations) return undefined;
      for (const { id } of servers) purgeServer(world, id);
      world.retireHypervisor(host);
      return { subject: host.name };
    },
  },
} satisfies Record<string, EventKind>;
