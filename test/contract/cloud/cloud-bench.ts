/** The part of the contract's fixture that needs only the `Cloud` interface, so that `FakeCloud` can provide it too. */
import { expect } from 'vitest';
import type { Cloud, Migration, Server, ServerGroup } from '../../../src/modules/openstack/fleet/cloud.ts';
import type { Side } from './side.ts';

interface Wish {
  readonly on: string;
  /** Behaviour of its live migrations: seconds, `stuck`, `fail`, `refuse` or `prefail`. */
  readonly migrates?: string;
  readonly flavor?: string;
  /** Id of a server group. */
  readonly group?: string;
}

interface Observers {
  until<T>(look: () => T | Promise<T>): Promise<T>;
  /** Waits until the latest migration has this status. */
  migrating(server: string, status: string): Promise<Migration>;
  /** Waits until the latest migration has ended and the server has no task. */
  ended(server: string): Promise<Migration>;
  serverOf(id: string): Promise<Server>;
}

export interface CloudBench extends Observers {
  readonly side: Pick<Side, 'image' | 'newestMinor' | 'agents' | 'crash' | 'backdateHeartbeat' | 'start'>;
  readonly cloud: Cloud;
  /** Hypervisor hostnames. */
  readonly hv: Side['hypervisors'];
  /** `hv01` of `hv01.example`. */
  hostOf(hypervisor: string): string;
  /** Deletes all allocations of a consumer in Placement, and returns the HTTP status. */
  dropAllocations(consumer: string): Promise<number>;
  /** Creates a running server on the given hypervisor and returns its id. */
  create(name: string, wish: Wish): Promise<string>;
  /** Creates a group, by default with anti-affinity, that is deleted on close, and returns its id. */
  group(name: string, policy?: ServerGroup['policy']): Promise<string>;
  /** Stops the server and waits until it has stopped. */
  stop(server: string): Promise<void>;
}

const FINAL = /^(completed|error|failed|cancelled)$/;

export function observe(cloud: Cloud, until: Observers['until']): Observers {
  async function serverOf(id: string): Promise<Server> {
    const server = await cloud.server(id);
    if (server === undefined) throw new Error(`there is no server ${id}`);
    return server;
  }

  return {
    until,
    serverOf,

    migrating: (server, status) =>
      until(async () => {
        const [newest] = await cloud.migrations(server);
        expect(newest?.status).toBe(status);
        return newest as Migration;
      }),

    ended: (server) =>
      until(async () => {
        expect(await serverOf(server)).not.toHaveProperty('task');
        const [newest] = await cloud.migrations(server);
        expect(newest?.status).toMatch(FINAL);
        return newest as Migration;
      }),
  };
}
