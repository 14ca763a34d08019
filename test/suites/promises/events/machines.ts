/** What happens to hypervisors and guests, whatever Nightshift does. */

import type { RandomState } from '../../../../src/common/random.ts';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { crashGuest, crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { afflictGuest } from '../../../../src/simulation/cloud/guest-life.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { pick } from '../../../../src/simulation/cloud/random.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import { FIRST_KERNEL, kernelRelease } from '../site/layout.ts';
import { addHypervisor } from '../site/new-machines.ts';
import type { Site } from '../site/site.ts';
import { chooseFrom, chooseHost, type EventKind, typedTime } from './event-kind.ts';

export const MACHINE_EVENTS = {
  'host freezes': {
    hours: [4, 100],
    begin({ world, machines }, { dice }) {
      const host = chooseFrom(dice, machines())!;
      if (host.power !== 'on') return undefined;
      crashHost(world, host, 'freezes');
      return { subject: host.name, end: () => powerOn(world, host) };
    },
  },
  'host reboots by itself': {
    begin({ world, machines }, { dice }) {
      const host = chooseFrom(dice, machines())!;
      if (host.power !== 'on') return undefined;
      crashHost(world, host, 'reboots');
      return { subject: host.name };
    },
  },
  'reboot fails': {
    hours: [48, 150],
    begin({ world, machines }, turn) {
      const host = chooseHost(turn, machines());
      const { reboots } = world.state.faults;
      reboots[host.name] = turn.hosts
        ? 'failed unit'
        : pick(turn.dice, ['never back', 'failed unit', 'no devices'] as const);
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
  'guest hangs': {
    hours: [4, 72],
    begin({ world, servers, options }, { dice }) {
      const running = servers().filter(
        ({ id, vmState, task }) => vmState === 'active' && task === null && id !== options.self,
      );
      const server = chooseFrom(dice, running);
      if (server === undefined) return undefined;
      afflictGuest(world, server, { what: 'guests hang' });
      return { subject: server.id, end: () => actAsOwner(world, server.id, 'reboot') };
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
  'host reinstalled': {
    hours: [4, 48],
    needsDaemon: true,
    async begin(site, { dice, until }) {
      const { world, archive } = site;
      const host = emptyHost(site, dice);
      if (host === undefined) return undefined;
      await site.ask('PUT', `/claims/${host.name}`, {
        until: typedTime(until + HOUR_MS),
        reason: 'new disks',
      });
      cutPower(world, host);
      return {
        subject: host.name,
        end() {
          Object.assign(host, {
            kernels: [kernelRelease(FIRST_KERNEL)],
            packages: {},
            truncatedInitramfs: undefined,
          });
          archive.serve(host);
          powerOn(world, host);
        },
      };
    },
  },
  'host retired': {
    begin(site, { dice }) {
      const host = site.hosts().length > 4 ? emptyHost(site, dice) : undefined;
      if (host !== undefined) site.world.retireHypervisor(host);
      return host && { subject: host.name };
    },
  },
} satisfies Record<string, EventKind>;

/** Chooses a host, and has its servers deleted. Undefined if it cannot be spared. */
function emptyHost(
  { world, hosts, options, history }: Site,
  dice: RandomState,
): SimulatedHypervisor | undefined {
  const host = chooseFrom(dice, hosts())!;
  const servers = world.listedOn(host.host);
  const isInUse = servers.some(({ id, locked }) => locked || id === options.self);
  const hasOtherAllocations = world.bookings(host.host).length > servers.length;
  const hasFault = history.all.some(({ subject, until }) => subject === host.name && until > world.now);
  if (host.power !== 'on' || isInUse || hasOtherAllocations || hasFault) return undefined;
  for (const { id } of servers) purgeServer(world, id);
  return host;
}
