/** A Debian machine with a real systemd, in a container without a network. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type ContainerEngine, outputOf } from './container-engine.ts';
import { CHECKOUT, PATIENTLY, sharedFolder } from './deployment.ts';

const DEBIAN = 'localhost/nightshift-debian:12';
const PACKAGES = 'systemd,systemd-sysv,dbus,sudo,adduser,redis-server,ca-certificates,libatomic1,rpm';

/** A Debian 12 with systemd, Redis and rpm, and without Node. Takes minutes, so it is kept in var/. */
async function importDebian({ docker }: ContainerEngine): Promise<void> {
  const archive = join(CHECKOUT, `var/containers/debian-${hash('sha256', PACKAGES).slice(0, 8)}.tar`);
  if (!existsSync(archive)) {
    const root = join(sharedFolder(), 'debian');
    await outputOf(join(CHECKOUT, 'src/setup/apt-install'), 'debootstrap');
    await outputOf('debootstrap', '--variant=minbase', `--include=${PACKAGES}`, 'bookworm', root);
    mkdirSync(dirname(archive), { recursive: true });
    await outputOf('tar', '-C', root, '--exclude=./var/cache/apt/*', '-cf', `${archive}.part`, '.');
    renameSync(`${archive}.part`, archive);
  }
  await docker('import', archive, DEBIAN);
}

/** Boots the machine for the current test. Each volume is `SOURCE:TARGET:MODE`. */
export async function bootDebian(engine: ContainerEngine, volumes: readonly string[]) {
  const { docker } = engine;
  await importDebian(engine);
  const options = [
    '--detach',
    '--systemd=always',
    '--network=none',
    ...volumes.map((one) => `--volume=${one}`),
  ];
  const id = await docker('run', ...options, DEBIAN, '/sbin/init');
  const sh = (script: string) => docker('exec', id, 'sh', '-ec', script);
  const hasBooted = () =>
    expect.poll(() => sh('systemctl is-active multi-user.target'), PATIENTLY).toBe('active');
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(await sh('journalctl --unit=nightshift'));
    await docker('rm', '--force', '--time=0', id);
  });
  await hasBooted();
  return {
    id,
    sh,
    unit: (property: string) => sh(`systemctl show --value --property=${property} nightshift`),
    async reboot(this: void) {
      await docker('restart', '--time=120', id);
      await hasBooted();
    },
  };
}
