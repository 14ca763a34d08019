/** What looks like harm from outside, but harms nothing and ends by itself. */
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import {
  networkAgents,
  startNetworkAgent,
  stopNetworkAgent,
} from '../../../../src/simulation/cloud/api/network-agents.ts';
import { powerOffGuest } from '../../../../src/simulation/cloud/crashes.ts';
import { answers, startAgent, stopAgent } from '../../../../src/simulation/cloud/power.ts';
import { drawInt } from '../../../../src/simulation/cloud/random.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';
import type { Site } from '../site/site.ts';
import { type Begun, chooseFrom, type EventKind } from './event-kind.ts';

const FIVE_MINUTES_TO_TWO_HOURS = [5 / 60, 2] as const;
export const PASSES = { isAtNight: true, passes: true, hours: FIVE_MINUTES_TO_TWO_HOURS } as const;

export const PASSING_EVENTS = {
  'SSH away': { ...PASSES, begin: (site) => ({ end: site.ssh.cut(site.machines()) }) },
  'message bus away': { ...PASSES, begin: (site) => ({ end: cutBus(site, site.hosts()) }) },
  'management network away': {
    ...PASSES,
    begin(site, { dice }) {
      // The switch of all hosts, or that of a third of them.
      const [all, third] = [site.hosts(), drawInt(dice, 6)];
      const hosts = third < 3 ? all.filter((_, i) => Math.floor((3 * i) / all.length) === third) : all;
      const ends = [site.ssh.cut(hosts), cutBus(site, hosts)];
      return {
        end() {
          for (const end of ends) end();
        },
      };
    },
  },
  'slow boot': { ...PASSES, begin: (site, { until }) => delayBoot(site, until) },
  'guest powers off': {
    hours: [1, 72],
    begin({ world, servers, options }, { dice }) {
      const server = chooseFrom(dice, servers());
      if (!server?.domain?.running || server.task !== null || server.id === options.self) return undefined;
      powerOffGuest(world, server);
      return { subject: server.id, end: () => actAsOwner(world, server.id, 'start') };
    },
  },
} satisfies Record<string, EventKind>;

/** The events during which a healthy host does not answer. */
export const SILENCES = ['SSH away', 'message bus away', 'management network away', 'slow boot'] as const;

/** Nova and Neutron hear nothing from these hosts, even if they boot meanwhile. Returns the end. */
export function cutBus({ world }: Site, hosts: readonly SimulatedHypervisor[]): () => void {
  /** The boot in which the agents of a host were last running. */
  const silenced = new Map<SimulatedHypervisor, string>();
  let isCut = true;
  function silence(): void {
    for (const host of isCut ? hosts : []) {
      if (answers(host)) {
        silenced.set(host, host.boot.id);
        stopAgent(world, host);
      }
      for (const agent of networkAgents(host)) if (agent.since !== null) stopNetworkAgent(world, agent);
    }
  }
  silence();
  world.watch(silence);
  return () => {
    isCut = false;
    for (const [host, bootId] of silenced) {
      if (host.power === 'off' || host.boot.id !== bootId) continue;
      startAgent(world, host);
      for (const agent of networkAgents(host)) startNetworkAgent(world, agent);
    }
  };
}

/**
 * The first host that would come up before `until` comes up only then. The minutes for which it has been down already
 * count towards the two hours, because a later boot does not pass by itself: it waits for a person.
 */
function delayBoot({ world, trace }: Site, until: number): Begun {
  let isOver = false;
  function delay(): void {
    const { events } = world.state;
    const boot = isOver ? undefined : events.find(({ what, at }) => what === 'host boot' && at < until);
    if (boot === undefined) return;
    isOver = true;
    events.splice(events.indexOf(boot), 1);
    const name = world.nameOf(boot.of);
    const wentDown = world.log.findLast((event) => event.what === 'went down' && event.hypervisor === name);
    const latest = (wentDown?.at ?? world.now) + 2 * HOUR_MS - MINUTE_MS;
    world.plan(Math.max(boot.at, Math.min(until, latest)) - world.now, boot.what, boot.of);
    trace(`${name} boots slowly`);
  }
  delay();
  world.watch(delay);
  return { end: () => (isOver = true) };
}
