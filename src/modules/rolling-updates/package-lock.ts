/**
 * Whether a machine is installing packages. A package counts as installed before the services that it updates are
 * restarted: by needrestart, or by RPM at the end of a transaction.
 */
import { asRoot } from '../../core/hosts/as-root.ts';

/** Prints the lock file of dpkg or RPM that a process has locked. An inode number alone may be that of another file. */
const LOCK_PROBE = `
for file in /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock /var/lib/rpm/.rpm.lock /usr/lib/sysimage/rpm/.rpm.lock; do
  inode=$(stat -L -c %i "$file" 2>/dev/null) || continue
  while read -r _ _ _ _ pid place _; do
    [ "\${place##*:}" = "$inode" ] || continue
    if ls -l "/proc/$pid/fd" 2>/dev/null | grep -q " -> $file$"; then echo "$file"; break; fi
  done </proc/locks
done`;

export function packageLockCommand(): readonly string[] {
  return asRoot(['sh', '-c', LOCK_PROBE, 'package-lock']);
}
