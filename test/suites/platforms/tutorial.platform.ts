/** The commands of the manual, pasted in order on a Debian machine, end with a service that survives a reboot. */
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { isMapping } from '../../../src/common/is-mapping.ts';
import { once } from '../../../src/common/once.ts';
import { outputOf, useContainerEngine } from '../containers/support/container-engine.ts';
import { bootDebian } from '../containers/support/debian.ts';
import { CHECKOUT, PATIENTLY, sharedFolder } from '../containers/support/deployment.ts';

const TUTORIAL = 'docs/getting-started.md';
const CONFIG = '/etc/nightshift/nightshift.yaml';
/** The machine has no network, so the package is built outside. The simulated cloud already has the aggregate. */
const DONE_FOR_THE_READER = /^(config\/deploy\/build-deb|sudo apt install git|openstack)\b/;

const engine = await useContainerEngine();
const packages = mkdtempSync(join(tmpdir(), 'ns-package-'));
afterAll(() => rmSync(packages, { recursive: true }));
const buildPackage = once(() => outputOf(join(CHECKOUT, 'config/deploy/build-deb'), packages));

/** The commands and settings between two headings of a page. */
function blocksOf(page: string, from: string, to: string) {
  const text = readFileSync(join(CHECKOUT, page), 'utf8');
  const part = text.slice(text.indexOf(from), text.indexOf(to));
  const blocks = [...part.matchAll(/```(sh|yaml)\n(.*?)\n```/gs)].map(([, kind, body = '']) => ({
    kind,
    body,
  }));
  expect(blocks).not.toEqual([]);
  return blocks;
}

function merge(settings: unknown, changes: unknown): unknown {
  if (!isMapping(settings) || !isMapping(changes)) return changes;
  const changed = Object.entries(changes).map(([key, value]) => [key, merge(settings[key], value)]);
  return { ...settings, ...Object.fromEntries(changed) };
}

/** The relay of this site has a certificate of its own. */
function withPrivateCa(settings: Record<string, unknown>): unknown {
  return 'mail' in settings ? merge(settings, { mail: { ca: '/mnt/shared/relay.pem' } }) : settings;
}

/** A machine on which the user `ops` has sudo, the package in the home folder, and the clouds.yaml of a simulated cloud. */
async function openMachine() {
  const shared = sharedFolder();
  copyFileSync(await buildPackage(), join(shared, 'nightshift_test.deb'));
  const machine = await bootDebian(engine, [
    `${shared}:/mnt/shared:rw`,
    `${CHECKOUT}:/mnt/checkout:ro`,
    `${process.execPath}:/mnt/node:ro`,
  ]);
  const { id, sh } = machine;
  await sh(`adduser --disabled-password --gecos '' ops
    echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops
    echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/fast
    echo '127.0.0.1 relay.example.org' >>/etc/hosts
    systemd-run /mnt/node /mnt/checkout/test/suites/platforms/support/tutorial-cloud.ts /mnt/shared`);
  await expect.poll(() => existsSync(join(shared, 'ssh.json')), PATIENTLY).toBe(true);
  await sh(`cd /home/ops; cp /mnt/shared/*.deb .
    install -D -m 600 /mnt/shared/clouds.yaml .config/openstack/clouds.yaml
    chown -R ops: .`);

  /** On a terminal, on which the reader answers "yes". Rejects unless the command succeeds. */
  async function type(line: string): Promise<string> {
    const onTerminal =
      'echo yes | script -qec "$0" /dev/null >/tmp/typed || { cat /tmp/typed >&2; exit 1; }; cat /tmp/typed';
    return engine.docker('exec', '--user=ops', '--workdir=/home/ops', id, 'sh', '-c', onTerminal, line);
  }
  async function edit(changes: unknown, file = CONFIG): Promise<void> {
    writeFileSync(join(shared, 'edited'), stringify(merge(parse(await sh(`cat ${file}`)), changes)));
    await sh(`cat /mnt/shared/edited >${file}`);
  }
  async function follow(page: string, from: string, to: string): Promise<string> {
    let printed = '';
    for (const { kind, body } of blocksOf(page, from, to))
      if (kind === 'yaml') await edit(withPrivateCa(parse(body)));
      else
        for (const line of body.split('\n').filter((one) => !DONE_FOR_THE_READER.test(one)))
          printed += await type(line);
    return printed;
  }
  const ssh: unknown = JSON.parse(readFileSync(join(shared, 'ssh.json'), 'utf8'));
  return { ...machine, type, edit, follow, ssh };
}

describe.skipIf(engine.missing)('on a Debian machine with systemd', { timeout: 1_800_000 }, () => {
  it('the tutorial patches one hypervisor, and ends with a service that is running again after a reboot', async () => {
    const { sh, type, edit, follow, reboot, ssh } = await openMachine();

    await follow(TUTORIAL, '## 1.', '## 3.');
    expect(await sh('stat -c "%U:%G %a" /var/lib/nightshift')).toBe('nightshift:nightshift 700');
    // The simulated hosts are not in DNS, and accept only their own user and key.
    await edit({ ssh });
    await sh('cat /mnt/shared/ssh-key >/etc/nightshift/id_ed25519');
    expect(await follow(TUTORIAL, '## 3.', '## 6.')).toContain('hv01 is patched');
    expect(await follow(TUTORIAL, '## 6.', '## 7.')).toContain('is ready');
    await reboot();

    await expect.poll(() => type('sudo nightshift health'), PATIENTLY).toContain('is ready');
    expect(await type('sudo nightshift why hv01')).toContain('hv01 is patched');
    expect(await type('sudo nightshift schedule')).toContain('reboot-hypervisors');
  });

  it('an installation from a home folder becomes the service, with its host keys and its deadlines', async () => {
    const { sh, type, edit, follow, ssh } = await openMachine();
    const deadlines = async (sudo: string) =>
      (await type(`${sudo} nightshift --json hypervisors`)).match(/"unpatchedSince": ?"[^"]+"/g);
    // This gives the program alone, as npm does, without the service's user and folders.
    await sh('dpkg --unpack /home/ops/nightshift_test.deb');
    await sh(
      'install -D -o ops -m 600 /mnt/shared/ssh-key /home/ops/.ssh/id_ed25519; chown ops /home/ops/.ssh',
    );
    await type('nightshift init');
    await edit({ ssh }, '/home/ops/.config/nightshift/nightshift.yaml');
    await type('nightshift hosts --trust');
    await type('nightshift run reboot-hypervisors');
    const before = await deadlines('');

    await follow(TUTORIAL, '## 1.', '## 2.');
    await follow('docs/guides/deploy.md', '### Move an installation', '## Other distributions');
    const checked = await follow(TUTORIAL, '## 3.', '## 5.');
    await follow(TUTORIAL, '## 6.', '## 7.');

    expect(checked).not.toContain('unknown key');
    expect(before).not.toBeNull();
    expect(await deadlines('sudo')).toEqual(before);
  });
});
