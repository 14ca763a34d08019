/** The loopback ports of the demo. */
import { once } from 'node:events';
import type http from 'node:http';
import net from 'node:net';
import { messageOf } from '../../common/errors.ts';
import type { Folder } from './folder.ts';

/** Ports of the first demo; further demos use higher ones. */
const PORTS = { api: 7460, cloud: 7461 };
const PORT_STEP = 10;

export function usualPort(of: keyof typeof PORTS, { number }: Folder): number {
  return PORTS[of] + PORT_STEP * (number - 1);
}

/** A port that no other process can take until it is released. */
export interface HeldPort {
  readonly port: number;
  release(): Promise<void>;
}

/** Holds this port, or any free one if it is taken. It does not keep the process alive. */
export async function holdPort(wanted: number): Promise<HeldPort> {
  const holder = net.createServer((socket) => socket.destroy()).unref();
  const listen = (port: number) => once(holder.listen(port, '127.0.0.1'), 'listening');
  await listen(wanted).catch(() => listen(0));
  return {
    port: (holder.address() as net.AddressInfo).port,
    release: () => new Promise((closed) => holder.close(() => closed())),
  };
}

/** Opens something on the held port. `open` releases it just before it listens. */
export async function onHeldPort<T>(held: HeldPort, open: (held: HeldPort) => Promise<T>): Promise<T> {
  try {
    return await open(held);
  } catch (error) {
    // Another process may have taken the port between its release and the opening.
    if (!messageOf(error).includes('EADDRINUSE')) throw error;
    return open(await holdPort(0));
  }
}

/** Lets the server listen on any port until the result is disposed of. */
export async function listenLocally(server: http.Server): Promise<{ readonly port: number } & Disposable> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    port: (server.address() as net.AddressInfo).port,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
