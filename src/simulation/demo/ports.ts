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

/** Returns this port, or any free one if it is taken. */
export async function choosePort(wanted: number): Promise<number> {
  return (await listenOnce(wanted)) ?? (await listenOnce(0)) ?? 0;
}

/** Opens something on this port, or on any free one if it is taken. */
export async function onFreePort<T>(wanted: number, open: (port: number) => Promise<T>): Promise<T> {
  try {
    return await open(await choosePort(wanted));
  } catch (error) {
    // Another process may have taken the port between the check and the opening.
    if (!messageOf(error).includes('EADDRINUSE')) throw error;
    return open(await choosePort(0));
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

/** Listens on the port for a moment. Returns its number; undefined if it is taken. */
async function listenOnce(port: number): Promise<number | undefined> {
  const probe = net.createServer();
  try {
    await once(probe.listen(port, '127.0.0.1'), 'listening');
    return (probe.address() as net.AddressInfo).port;
  } catch {
    return undefined;
  } finally {
    await new Promise<void>((closed) => probe.close(() => closed()));
  }
}
