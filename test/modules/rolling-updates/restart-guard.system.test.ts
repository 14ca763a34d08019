/** Debian's package scripts cannot stop or restart a guarded unit, and the guard leaves nothing behind. */
import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { packageLockCommand } from '../../../src/modules/rolling-updates/package-lock.ts';
import { endGuardRequest, guardRequest } from '../../../src/modules/rolling-updates/restart-guard.ts';

/** Answers like systemd about mariadb.service, which is also called mysql, and notes what it is told to do. */
const SYSTEMCTL = `#!/bin/sh
dropin=/run/systemd/system/mariadb.service.d/nightshift-guard.conf
case "$*" in
  'show --value -p Id '*) echo mariadb.service ;;
  'show --value -p RefuseManualStop '*) [ -e $dropin ] && echo yes ;;
  'show -p DropInPaths '*mariadb* | 'show -p DropInPaths '*mysql*) [ -e $dropin ] && echo DropInPaths=$dropin ;;
  show* | is-* | *is-active* | set-property* | daemon-reload) ;;
  *) echo "systemctl $*" >>/run/told ;;
esac`;

/** A view of this machine's files, for one process, in which it runs systemd and has no policy for packages. */
const PREPARE = `
mount -t tmpfs none /run && mkdir -p /run/systemd/system /run/up /run/work /run/bin &&
mount -t overlay -o lowerdir=/usr/sbin,upperdir=/run/up,workdir=/run/work none /usr/sbin || exit
rm -f /usr/sbin/policy-rc.d
printf '%s\\n' "$SYSTEMCTL" >/run/bin/systemctl && chmod 755 /run/bin/systemctl
PATH=/run/bin:/usr/sbin:/usr/bin:/sbin:/bin
`;

function inView(script: string, args: readonly string[] = []) {
  const argv = ['--mount', 'sh', '-c', `${PREPARE}${script}`, 'view', ...args];
  return spawnSync('unshare', argv, { encoding: 'utf8', env: { ...process.env, SYSTEMCTL } });
}

/** What Debian's package of MariaDB calls when it is updated. */
const UPDATE = `
deb-systemd-invoke stop mariadb.service
invoke-rc.d mariadb stop; invoke-rc.d mysql stop
deb-systemd-invoke restart mariadb.service`;
const guard = guardRequest(['mariadb'], 10);
const quote = (argv: readonly string[]) => argv.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');
const CAN_VIEW = inView('test -x /usr/bin/deb-systemd-invoke').status === 0;

describe.skipIf(!CAN_VIEW)('a systemd unit with a restart guard', () => {
  it('prevents Debian package scripts from stopping or restarting a guarded unit under any of its names', () => {
    const { stdout, stderr, status } = inView(`"$@" || exit; : >/run/told; ${UPDATE}; cat /run/told`, guard);

    expect({ stdout, status }).toEqual({ stdout: '', status: 0 });
    expect(stderr).toContain('denied execution of stop');
  });

  it('lets a systemd unit restart again after its restarts are unblocked, and leaves no files behind', () => {
    const { stdout } = inView(
      `"$@" || exit; ${quote(endGuardRequest())}; : >/run/told; find /run/systemd /usr/sbin/policy-rc.d -type f; ${UPDATE}; cat /run/told`,
      guard,
    );

    expect(stdout.split('\n')).toEqual(expect.arrayContaining(['systemctl stop mariadb.service']));
    expect(stdout).not.toContain('/run/');
    expect(stdout).not.toContain('policy-rc.d');
  });

  it('blocking the restarts of one systemd unit does not keep other units from being stopped', () => {
    const { stdout } = inView(
      `"$@" || exit; : >/run/told; deb-systemd-invoke stop ssh.service; cat /run/told`,
      guard,
    );

    expect(stdout).toBe('systemctl stop ssh.service\n');
  });

  it.each([
    [
      'allows restarts cannot be set up',
      0,
      1,
      'its /usr/sbin/policy-rc.d lets packages stop mariadb.service\n',
    ],
    ['denies restarts relies on that policy', 101, 0, ''],
  ])(
    'blocks the restarts of a systemd unit on a machine whose existing policy-rc.d %s',
    (_, policy, status, stderr) => {
      const file = '/usr/sbin/policy-rc.d';
      const script = `printf '#!/bin/sh\\nexit ${policy}\\n' >${file}; chmod 755 ${file}; "$@"; exit=$?; cat ${file}; exit $exit`;

      expect(inView(script, guard)).toMatchObject({ status, stderr, stdout: `#!/bin/sh\nexit ${policy}\n` });
    },
  );
});

/** Locks a file as dpkg does, then runs the command in its arguments. */
const LOCKED = `perl -MFcntl -e '
  open(my $file, ">>", shift) or die $!;
  my $lock = pack("s s x![l!] l! l! i", F_WRLCK, 0, 0, 0, 0);
  fcntl($file, F_SETLK, $lock) or die $!;
  system(@ARGV)'`;

describe.skipIf(!CAN_VIEW)('the probe for a running package manager', () => {
  it.each([
    [
      'detects an installation while dpkg holds its lock',
      `${LOCKED} /var/lib/dpkg/lock "$@"`,
      '/var/lib/dpkg/lock\n',
    ],
    ['detects no installation while the lock is free', '"$@"', ''],
  ])('checks whether a package manager is running (%s)', (_, script, stdout) => {
    const prepare = 'mount -t tmpfs none /var/lib/dpkg; : >/var/lib/dpkg/lock; ';

    expect(inView(`${prepare}${script}`, packageLockCommand())).toMatchObject({ stdout, stderr: '' });
  });
});
