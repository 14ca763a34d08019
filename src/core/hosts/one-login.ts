/** Lets the commands of one piece of work use the same login, where each would otherwise log in by itself. */
import { AsyncLocalStorage } from 'node:async_hooks';

interface Connection {
  end(): void;
}

interface Work {
  hasEnded: boolean;
  /** The idle connections of each transport that the work has used. */
  readonly pools: ReadonlyMap<string, Connection>[];
}

const current = new AsyncLocalStorage<Work>();

/**
 * Within `act`, a command on a host uses the connection of the command before it. All connections are closed when `act`
 * ends, and no other work ever gets them. `act` must neither reboot a host nor wait for long, because a connection that
 * has died meanwhile leaves the outcome of the next command unknown.
 */
export async function withOneLogin<T>(act: () => Promise<T>): Promise<T> {
  const work: Work = { hasEnded: false, pools: [] };
  try {
    return await current.run(work, act);
  } finally {
    work.hasEnded = true;
    for (const pool of work.pools) for (const connection of pool.values()) connection.end();
  }
}

/** The connections that a transport keeps between two commands of `withOneLogin`. Each serves one command at a time. */
export class IdleConnections<C extends Connection> {
  readonly #byWork = new WeakMap<Work, Map<string, C>>();

  /** Whether a later command could use a connection that is opened now. */
  get mayKeep(): boolean {
    return this.#ofCurrentWork() !== undefined;
  }

  /** The caller must end the connection, or hand it to `keep`. */
  take(route: string): C | undefined {
    const idle = this.#ofCurrentWork();
    const connection = idle?.get(route);
    idle?.delete(route);
    return connection;
  }

  /** Ends the connection if no later command can use it. */
  keep(route: string, connection: C): void {
    const idle = this.#ofCurrentWork();
    if (idle === undefined || idle.has(route)) connection.end();
    else idle.set(route, connection);
  }

  #ofCurrentWork(): Map<string, C> | undefined {
    const work = current.getStore();
    if (work === undefined || work.hasEnded) return undefined;
    if (!this.#byWork.has(work)) {
      const idle = new Map<string, C>();
      this.#byWork.set(work, idle);
      work.pools.push(idle);
    }
    return this.#byWork.get(work);
  }
}
