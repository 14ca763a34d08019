/** Ports that belong to this test process, so that no test depends on what else runs on the machine. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';

/**
 * A port for a server that cannot choose its own, or for a connection that must be refused. It stays free: it is below
 * those that the kernel assigns, and an abstract socket reserves it against other tests until this process ends.
 */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(10_000, 15_000);
    try {
      await once(net.createServer().listen(`\0nightshift-test-port-${port}`).unref(), 'listening');
      const probe = net.createServer().listen(port, '127.0.0.1');
      await once(probe, 'listening');
      await once(probe.close(), 'close');
      return port;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    }
  }
}

/** An address at which nothing listens. */
export async function closedAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}
