/** Real OpenSSH servers whose account has another login shell, or a tiny disk. They mount in a namespace of their own, as root. */
import { type Sshd, startSshd } from './sshd.ts';

export const MAY_MOUNT = process.getuid?.() === 0;

/** `$dir` is the server's folder, which is also the home directory of its sessions. */
function startWith(preparation: string): Promise<Sshd> {
  const script = `for config; do :; done; dir=\${config%/*}; ${preparation}; exec "$@"`;
  return startSshd({
    wrapper: ['unshare', '--mount', 'sh', '-ec', script, 'sh'],
    config: ['MaxStartups 200'],
  });
}

export function startWithLoginShell(shell: string): Promise<Sshd> {
  return startWith(
    `sed "/^root:/s|[^:]*$|$(command -v ${shell})|" /etc/passwd >$dir/passwd; mount --bind $dir/passwd /etc/passwd`,
  );
}

/** `~/.nightshift` and the temporary folder are on one small disk. */
export function startWithDisk(kib: number, { isFull = false } = {}): Promise<Sshd> {
  return startWith(
    [
      `mkdir $dir/.nightshift; mount -t tmpfs -o size=${kib}k none $dir/.nightshift`,
      'sed -i "s|^SetEnv |SetEnv TMPDIR=$dir/.nightshift |" $config',
      ...(isFull ? [`head -c ${kib}k /dev/zero >$dir/.nightshift/ballast`] : []),
    ].join('; '),
  );
}

export function startWithReadOnlyHome(): Promise<Sshd> {
  return startWith('mount --bind -o ro $dir $dir');
}

/** Also lets in an ordinary user of that name. */
export function startWithUser(name: string, { sudo = false } = {}): Promise<Sshd> {
  return startWith(addUser(name, sudo).join('; '));
}

/** Dropbear takes the place of OpenSSH, with the same keys and port. It lets in only that user, who may use sudo. */
export function startDropbear(name: string): Promise<Sshd> {
  return startWith(
    [
      ...addUser(name, true),
      'mkdir -m 755 $dir/.ssh; install -m 644 $dir/user.pub $dir/.ssh/authorized_keys',
      'dropbearconvert openssh dropbear $dir/host_ed25519 $dir/host_dropbear',
      'address=$(sed -n "s/^ListenAddress //p" $config)',
      '/usr/sbin/dropbear -F -s -r $dir/host_dropbear -P $dir/pid -p $address & until [ -s $dir/pid ]; do kill -0 $!; sleep 0.05; done',
      'echo Server listening >&2; wait; exit',
    ].join('; '),
  );
}

function addUser(name: string, sudo: boolean): string[] {
  return [
    'mkdir $dir/etc; mount -t tmpfs -o mode=755 none $dir/etc; mkdir $dir/etc/upper $dir/etc/work',
    'mount -t overlay -o lowerdir=/etc,upperdir=$dir/etc/upper,workdir=$dir/etc/work none /etc',
    `echo "${name}:*:4711:4711::$dir:/bin/sh" >>/etc/passwd; chown 4711 $dir`,
    ...(sudo ? [`echo '${name} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/${name}`] : []),
  ];
}
