/**
 * Keeps the temporary files of a test run in memory. Redis syncs each write, and a disk that apt is filling can keep it
 * waiting until the daemon reports an outage.
 */
import { existsSync, readFileSync, statfsSync } from 'node:fs';

const IN_MEMORY = '/dev/shm';
const NEEDED_BYTES = 4 * 2 ** 30;

/** Applies to every program that this process starts later. A TMPDIR that is set stays. */
export function keepTemporaryFilesInMemory() {
  if (process.env.TMPDIR || !existsSync(IN_MEMORY)) return;
  const { bavail, bsize } = statfsSync(IN_MEMORY);
  if (canHoldTests(readFileSync('/proc/mounts', 'utf8'), bavail * bsize)) process.env.TMPDIR = IN_MEMORY;
}

/**
 * In a container, the folder is usually small, and the scripts that tests put there could not be executed.
 *
 * @param {string} mounts as in /proc/mounts
 * @param {number} freeBytes
 */
export function canHoldTests(mounts, freeBytes) {
  const mount = mounts.split('\n').findLast((line) => line.includes(` ${IN_MEMORY} tmpfs `));
  return mount !== undefined && !mount.includes('noexec') && freeBytes >= NEEDED_BYTES;
}
