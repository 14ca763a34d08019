/** The management network of a simulated cloud. Hosts that lose it keep running, and so do their guests. */

import { CallError } from '../../../src/common/errors.ts';
import type { Host } from '../../../src/core/hosts/host.ts';
import {
  networkAgents,
  startNetworkAgent,
  stopNetworkAgent,
} from '../../../src/simulation/cloud/api/network-agents.ts';
import { startAgent, stopAgent } from '../../../src/simulation/cloud/power.ts';
import type { InProcessSimulator } from '../../../src/simulation/cloud/simulator.ts';
import { wordsSent } from '../detached-requests.ts';

/** Each cut returns the function that ends it. Without names, it affects all hypervisors. */
export function openNetwork({ world, inProcess }: InProcessSimulator) {
  const withoutSsh = new Set<string>();
  let isLost = (_name: string, _words: readonly string[]): boolean => false;
  let afterCommand = (): void => {};
  const everyHost = () => Object.values(world.state.hypervisors).map(({ name }) => name);

  function cutSsh(names = everyHost()): () => void {
    for (const name of names) withoutSsh.add(name);
    return () => {
      for (const name of names) withoutSsh.delete(name);
    };
  }

  function cutBus(names = everyHost()): () => void {
    const hosts = names.map((name) => world.named(name));
    for (const host of hosts) {
      stopAgent(world, host);
      for (const agent of networkAgents(host)) stopNetworkAgent(world, agent);
    }
    return () => {
      for (const host of hosts.filter(({ power }) => power === 'on')) {
        startAgent(world, host);
        for (const agent of networkAgents(host)) startNetworkAgent(world, agent);
      }
    };
  }

  return {
    cutSsh,
    cutBus,
    cut(names = everyHost()): () => void {
      const ends = [cutSsh(names), cutBus(names)];
      return () => {
        for (const end of ends) end();
      };
    },
    /** The host is cut off as the first request that fits leaves, and never gets that. */
    loseRequest(name: string, fits: (words: readonly string[]) => boolean): () => void {
      isLost = (to, words) => {
        if (to !== name || !fits(words)) return false;
        isLost = () => false;
        cutSsh([name]);
        return true;
      };
      return () => void withoutSsh.delete(name);
    },
    /** Calls `act` once, after the command that makes `isDue` true, and before its answer is sent. */
    beforeAnswer(isDue: () => boolean, act: () => void): void {
      afterCommand = () => {
        if (!isDue()) return;
        afterCommand = () => {};
        act();
      };
    },
    host: (name: string): Host => ({
      async run(argv, options) {
        const why = 'connect ETIMEDOUT';
        if (withoutSsh.has(name))
          throw new CallError(`${name} cannot be reached: ${why}`, { retryable: true, sent: false, why });
        if (isLost(name, wordsSent(argv, options)))
          throw new CallError(`the connection to ${name} was lost`, { retryable: true, sent: true, why });
        const result = await inProcess.host(name).run(argv, options);
        afterCommand();
        if (!withoutSsh.has(name)) return result;
        throw new CallError(`the connection to ${name} was lost`, { retryable: true, sent: true, why });
      },
    }),
  };
}
