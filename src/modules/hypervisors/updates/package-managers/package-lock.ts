/** Detects a running installation by the lock on the package database, which every user can see in /proc/locks. */
import { linesAfter } from '../../machine/probes/host-boot.ts';

/** Shell code that prints what `isLocked` needs. It takes no lock itself. */
export function lockProbe(files: string): string {
  return `stat -c 'lock_file:%d %i' ${files} 2>/dev/null
cat /proc/locks 2>/dev/null | grep ' WRITE ' | sed 's/^/lock:/'`;
}

/**
 * A lock reads `1: POSIX  ADVISORY  WRITE 20092 fe:00:402116 0 EOF`, with the device and the inode of its file. The
 * device's minor number is ignored, because file systems with layers or subvolumes report another one to stat.
 */
export function isLocked(stdout: string): boolean {
  const locks = linesAfter('lock:', stdout).map((line) => {
    const [, major = '', inode] = / (\w+):\w+:(\d+) /.exec(line) ?? [];
    return { major: Number.parseInt(major, 16), inode };
  });
  return linesAfter('lock_file:', stdout).some((file) => {
    const [device, inode] = file.split(' ');
    const major = (Number(device) >> 8) & 0xfff;
    return locks.some((lock) => lock.major === major && lock.inode === inode);
  });
}
