/**
 * A connection to a server on a unix socket that a test can interrupt without either side noticing, as a
 * network can.
 */
import net from 'node:net';

export interface Wire {
  /** Leads to the server. */
  readonly socket: string;
  /** Stops all traffic without closing any connection. */
  cut(): void;
  close(): Promise<void>;
}

export async function wireTo(server: string): Promise<Wire> {
  const socket = `${server}.wire`;
  const ends = new Set<net.Socket>();
  let isCut = false;
  const listener = net.createServer((near) => {
    const far = net.connect(server);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      ends.add(from);
      from.on('error', () => {});
      from.on('data', (bytes) => {
        if (!isCut) to.write(bytes);
      });
      from.on('close', () => {
        if (!isCut) to.destroy();
      });
    }
  });
  await new Promise<void>((listens) => listener.listen(socket, listens));
  return {
    socket,
    cut: () => {
      isCut = true;
    },
    close: async () => {
      const closed = new Promise((done) => listener.close(done));
      for (const end of ends) end.destroy();
      await closed;
    },
  };
}
