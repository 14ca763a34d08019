/** Sends the commands of this tick with one system call, which costs more than a command itself. */
import type { Redis } from 'ioredis';

export function batchWrites({ status, stream }: Redis): void {
  if (status !== 'ready' || stream.writableCorked > 0) return;
  stream.cork();
  process.nextTick(() => stream.uncork());
}
