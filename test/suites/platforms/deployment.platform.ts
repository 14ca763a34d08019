/** The image, the systemd unit and both packages, upgraded from an earlier release to HEAD during a run. */
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { composeProject, DAEMONS } from '../containers/support/compose.ts';
import { outputOf, useContainerEngine } from '../containers/support/container-engine.ts';
import { bootDebian } from '../containers/support/debian.ts';
import { CHECKOUT, Deployment, PATIENTLY, sharedFolder } from '../containers/support/deployment.ts';

const FIRST_RELEASE = '15c17ac';
/** The RPM lists the shell completions, which the first release lacks. */
const RELEASE_0_8 = 'd286de29c';
/** Its scripts build the package of any commit up to itself, with the Node.js of that release. */
const RELEASE_0_10 = 'd44e16793';
const RELEASE_0_11 = 'e2779087e';
/** What the first release and HEAD log. */
const READY = /nightshift (works|is ready)/;

const engine = await useContainerEngine();
const { docker } = engine;

async function sourcesOf(commit: string): Promise<string> {
  const dir = sharedFolder();
  await outputOf('sh', '-c', 'git -C "$0" archive "$1" | tar -x -C "$2"', CHECKOUT, commit, dir);
  return dir;
}

/** Builds the packages of an earlier release and of HEAD in a new folder, and returns their names. */
async function buildPackages(script: 'build-deb' | 'build-rpm', commit: string) {
  const [dir, clone] = [sharedFolder(), sharedFolder()];
  await outputOf('git', 'clone', '--shared', '--no-checkout', CHECKOUT, clone);
  // From 0.11.0 on, the scripts build only the commit that is checked out.
  const wanted = commit === RELEASE_0_11 ? [commit] : [RELEASE_0_10, '--', 'config/deploy'];
  await outputOf('git', '-C', clone, 'checkout', ...wanted);
  const earlier = basename(await outputOf(join(clone, 'config/deploy', script), dir, commit));
  const current = basename(await outputOf(join(CHECKOUT, 'config/deploy', script), dir));
  return { dir, earlier, current };
}

/** Boots Debian with the job of the deployment, and with folders of this machine at the given paths. */
async function boot(deployment: Deployment, folders: Record<string, string>) {
  const { id, sh, unit } = await bootDebian(engine, [
    ...deployment.jobMounts.map(({ source, target, mode }) => `${source}:${target}:${mode}`),
    ...Object.entries({ ...folders, '/mnt/site': deployment.dir }).map(([path, dir]) => `${dir}:${path}:ro`),
  ]);

  /** Starts the service and a run, and runs the script while that is in a step which must not be repeated. */
  async function expectRunToSurvive(upgrade: string): Promise<void> {
    await sh('cp /mnt/site/etc/nightshift.yaml /etc/nightshift/ && systemctl enable --now nightshift');
    await expect.poll(() => sh('journalctl --unit=nightshift'), PATIENTLY).toMatch(READY);
    const run = await deployment.startRun(
      docker.bind(null, 'exec', id, 'sudo', '-u', 'nightshift', 'nightshift'),
    );

    const stopping = expect.poll(() => unit('ActiveState'), PATIENTLY).toBe('deactivating');
    await Promise.all([sh(upgrade), stopping.then(() => deployment.release('slow'))]);

    await expect.poll(() => sh('nightshift health'), PATIENTLY).toContain('is ready');
    await deployment.expectRunToFinish(docker.bind(null, 'exec', id, 'nightshift'), run);
  }
  return { sh, unit, expectRunToSurvive };
}

describe.skipIf(engine.missing)('a run is completed across an upgrade', { timeout: 1_800_000 }, () => {
  it('completes a run while the container image is upgraded, and the first new daemon waits for the old one', async () => {
    const [earlier, current] = ['localhost/nightshift:earlier', 'localhost/nightshift:test'];
    await docker('pull', 'valkey/valkey:9');
    await docker('pull', 'docker.io/library/node:24-slim'); // the base of the earlier image
    await docker('build', '--tag', earlier, await sourcesOf(FIRST_RELEASE));
    await docker('build', '--tag', current, await sourcesOf('HEAD'));
    const deployment = new Deployment();
    deployment.configure({ stateDir: '/state' });
    const { compose, up, logs, nightshiftOn } = await composeProject(engine, deployment);
    await up(earlier, 'daemon-1');
    await logs('daemon-1', 'nightshift works');
    const run = await deployment.startRun(compose.bind(null, 'exec', '-T', 'daemon-1', 'src/nightshift.js'));

    await up(current, 'daemon-2');
    await logs('daemon-2', 'once you have stopped the older Nightshift');
    await Promise.all([
      up(current, 'daemon-1'),
      logs('daemon-1', 'hands over').then(() => deployment.release('slow')),
    ]);
    for (const name of DAEMONS) await logs(name, 'nightshift is ready');

    await deployment.expectRunToFinish(nightshiftOn('daemon-2'), run);
  });

  it('under systemd, a run survives the upgrade of a Git checkout, and the daemon is restarted after a crash but not after a configuration error', async () => {
    const [earlier, current] = [await sourcesOf(FIRST_RELEASE), await sourcesOf('HEAD')];
    for (const dir of [earlier, current])
      await outputOf('npm', 'ci', '--omit=dev', '--omit=optional', '--prefix', dir);
    const { sh, unit, expectRunToSurvive } = await boot(new Deployment(), {
      '/mnt/earlier': earlier,
      '/mnt/current': current,
      '/usr/local/bin/node': process.execPath,
    });
    const install = (folder: string) => `
      ln -sfn ${folder} /opt/nightshift
      cp /opt/nightshift/config/deploy/nightshift.service /etc/systemd/system/
      systemctl daemon-reload`;
    await sh(`${install('/mnt/earlier')}
      ln -s /opt/nightshift/src/nightshift.js /usr/local/bin/nightshift
      ln -s /opt/nightshift/node_modules /app/
      adduser --system --group --home /var/lib/nightshift nightshift
      install -d -g nightshift -m 2750 /etc/nightshift`);

    await expectRunToSurvive(
      `systemctl stop nightshift; ${install('/mnt/current')}; systemctl start nightshift`,
    );

    await sh('systemctl kill --signal=KILL nightshift');
    await expect.poll(() => sh('nightshift health'), PATIENTLY).toContain('is ready');
    const pid = await unit('MainPID');
    await sh('systemctl reload nightshift');
    await sh(`sed -i 's/dryRun/dryRn/' /etc/nightshift/nightshift.yaml`);
    await expect(sh('systemctl reload nightshift')).rejects.toThrow('failed');
    expect(await unit('MainPID')).toBe(pid);

    await sh('systemctl restart nightshift');
    await expect.poll(() => unit('ActiveState'), PATIENTLY).toBe('failed');
    expect([await unit('ExecMainStatus'), await unit('NRestarts')]).toEqual(['78', '0']);
  });

  it.each([
    ['the first release', FIRST_RELEASE],
    ['0.10.0', RELEASE_0_10],
    ['0.11.0', RELEASE_0_11],
  ])(
    'completes a run while the Debian package of %s is upgraded, and keeps the state when the package is removed',
    async (_, commit) => {
      const { dir, earlier, current } = await buildPackages('build-deb', commit);
      const { sh, unit, expectRunToSurvive } = await boot(new Deployment(), { '/mnt/packages': dir });
      const install = (file: string) =>
        `apt-get install --yes -o Dpkg::Options::=--force-unsafe-io /mnt/packages/${file}`;
      await sh(`${install(earlier)}; ln -s /usr/lib/nightshift/node_modules /app/`);
      expect(await unit('ActiveState')).toBe('inactive');

      await expectRunToSurvive(install(current));

      expect(await sh('dpkg --verify nightshift')).toBe('');
      expect(await sh('nightshift check-config')).toContain(
        `${process.versions.node}, the copy that came with`,
      );
      expect(await sh('cat /usr/share/bash-completion/completions/nightshift')).toContain('complete');
      await sh('rm /etc/nightshift/nightshift.yaml; nightshift init; systemctl restart nightshift');
      await expect.poll(() => sh('nightshift health'), PATIENTLY).toContain('is ready');

      await sh(
        'apt-get purge --yes nightshift; test ! -e /usr/lib/nightshift; test -d /var/lib/nightshift/redis',
      );
      expect(await unit('ActiveState')).toBe('inactive');
    },
  );

  it("completes a run while the RPM is upgraded, prefers the system's Node.js, and keeps configuration and data when the RPM is removed", async () => {
    const { dir, earlier, current } = await buildPackages('build-rpm', RELEASE_0_8);
    const { sh, unit, expectRunToSurvive } = await boot(new Deployment(), {
      '/mnt/packages': dir,
      '/mnt/node': process.execPath,
    });
    // rpm does not know what dpkg has installed.
    const install = (file: string) => `rpm --upgrade --nodeps /mnt/packages/${file}`;
    const nodeAfterRestart = async () => {
      await sh('systemctl restart nightshift');
      await expect.poll(() => sh('nightshift health'), PATIENTLY).toContain('is ready');
      return sh(`cut -d '' -f 1 /proc/${await unit('MainPID')}/cmdline`);
    };
    expect(await sh(install(earlier))).toContain('sudo nightshift init');
    await sh('ln -s /usr/lib/nightshift/node_modules /app/');
    expect(await unit('ActiveState')).toBe('inactive');
    expect(await sh('stat -c "%U:%G %a" /etc/nightshift')).toBe('root:nightshift 2750');

    await expectRunToSurvive(install(current));

    expect(await sh('rpm --verify --nodeps nightshift; rpm --query nightshift')).toBe(
      basename(current, '.rpm'),
    );
    expect(await unit('UnitFileState')).toBe('enabled');
    expect(await sh('cat /usr/share/zsh/site-functions/_nightshift')).toContain('compdef');

    await sh(
      `printf '#!/bin/sh\\nexec /mnt/node --no-strip-types "$@"' | install /dev/stdin /usr/bin/node-26`,
    );
    expect(await nodeAfterRestart()).toContain('/usr/lib/nightshift/');
    expect(await sh('nightshift check-config')).toContain('the copy that came with Nightshift');
    await sh('cp /mnt/node /usr/bin/node');
    expect(await sh('nightshift check-config 2>&1')).toMatch(
      /restart the daemon.*system's updates patch it/s,
    );
    expect(await nodeAfterRestart()).toBe('/usr/bin/node');
    await sh('systemctl reload nightshift');

    await sh('rpm --erase nightshift; test ! -e /usr/lib/nightshift; test ! -e /usr/bin/nightshift');
    expect(await unit('ActiveState')).toBe('inactive');
    await sh(`${install(current)}; cmp /mnt/site/etc/nightshift.yaml /etc/nightshift/nightshift.yaml`);
    expect([await unit('ActiveState'), await unit('UnitFileState')]).toEqual(['inactive', 'disabled']);
    expect(JSON.parse(await sh('nightshift --json show four-steps'))).toMatchObject({ state: 'succeeded' });
  });
});
