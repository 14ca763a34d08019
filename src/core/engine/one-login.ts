/**
 * Lets the commands of a run, or of another piece of work, use one login for each host. A command must behave as it would
 * after a new login. So the transport uses a kept login only if the host still answers on it, and only if the host finds
 * that nothing has changed which counts at login, such as the user's groups. See `LoginCheck`.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

/** This bounds how long it takes to notice a revoked key, or a change that the host's own check does not see. */
const MAX_AGE_MS = 60_000;
/** In the whole process. A run may visit thousands of hosts, and each login keeps a socket or a process of ssh. */
export const MAX_IDLE_LOGINS = 128;

interface Connection {
  end(): void;
}

export interface Login<C extends Connection> {
  readonly connection: C;
  /** By `performance.now()`. */
  readonly openedAt: number;
  /** See `LoginCheck`. */
  readonly checksum: string | undefined;
}

interface IdleLogin {
  readonly work: Logins;
  readonly transport: object;
  readonly route: string;
  readonly login: Login<Connection>;
  readonly expiry: NodeJS.Timeout;
}

const current = new AsyncLocalStorage<Logins>();
/** The one that has been idle for the longest time is first. */
const idleLogins = new Set<IdleLogin>();

/** The logins of one piece of work. No other work ever gets them. */
export class Logins {
  #isOpen = false;

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Closes all logins when `act` ends. A later call lets work that `act` has left suspended keep logins again. */
  async during<T>(act: () => Promise<T>): Promise<T> {
    this.#isOpen = true;
    try {
      return await current.run(this, act);
    } finally {
      this.#isOpen = false;
      endWhere(({ work }) => work === this);
    }
  }
}

/** Every run has this already. Within a run, it closes the logins of `act` early, which suits a look at many hosts. */
export function withOneLogin<T>(act: () => Promise<T>): Promise<T> {
  return new Logins().during(act);
}

/** Makes the next commands of this work log in again. Whoever waits for a host wants to know whether a login succeeds. */
export function endIdleLogins(): void {
  const logins = current.getStore();
  endWhere(({ work }) => work === logins);
}

/** The logins that a transport keeps between two commands. Each serves one command at a time. */
export class IdleLogins<C extends Connection> {
  /** Whether a later command could use a connection that is opened now. */
  get mayKeep(): boolean {
    return current.getStore()?.isOpen === true;
  }

  /** The caller must end the connection, or hand it to `keep`. */
  take(route: string): Login<C> | undefined {
    const idle = this.#find(route);
    if (idle !== undefined) remove(idle);
    return idle?.login as Login<C> | undefined;
  }

  /** Ends the connection if no later command can use it. */
  keep(route: string, login: Login<C>): void {
    const work = current.getStore();
    const leftMs = login.openedAt + MAX_AGE_MS - performance.now();
    const isUsable = login.checksum !== undefined && leftMs > 0;
    if (!work?.isOpen || !isUsable || this.#find(route) !== undefined) return login.connection.end();
    const expiry = setTimeout(() => endWhere((idle) => idle.login === login), leftMs);
    idleLogins.add({ work, transport: this, route, login, expiry });
    endWhere(() => idleLogins.size > MAX_IDLE_LOGINS);
  }

  endAll(): void {
    endWhere(({ transport }) => transport === this);
  }

  #find(route: string): IdleLogin | undefined {
    const work = current.getStore();
    return idleLogins
      .values()
      .find((idle) => idle.work === work && idle.transport === this && idle.route === route);
  }
}

function endWhere(mustEnd: (idle: IdleLogin) => boolean): void {
  for (const idle of idleLogins) {
    if (!mustEnd(idle)) continue;
    remove(idle);
    idle.login.connection.end();
  }
}

function remove(idle: IdleLogin): void {
  clearTimeout(idle.expiry);
  idleLogins.delete(idle);
}
