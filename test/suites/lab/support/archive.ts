/** A security archive with tiny stand-ins for Debian's kernels, which the lab's hosts install with the real apt. */
import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { note } from './diary.ts';
import { fileOf, HAS_NAMESPACES, kernelOf, labDir, NEW_KERNEL, OLD_KERNEL, serviceHost } from './lab.ts';

const FOLDER = join(labDir, 'archive');
const META = 'linux-image-amd64';

export interface Offer {
  /** As `uname -r` prints it. */
  readonly kernel: string;
  readonly kernelVersion: string;
  readonly publishedAt: number;
}

/** Turns hosts of a lab that was just reset into Debian hosts that run the newest kernel of the returned archive. */
export async function installDebian(hypervisors: readonly [string, ...string[]]) {
  if (!HAS_NAMESPACES) throw new Error('This lab has no namespaces, so apt would change the machine itself.');
  const initramfs = readFileSync(fileOf(hypervisors[0], `boot/initrd.img-${OLD_KERNEL}`));
  rmSync(FOLDER, { recursive: true, force: true });
  mkdirSync(FOLDER);
  let kernels = '';

  function publish(kernel: string): Offer {
    const kernelVersion = `6.1.${kernel.split('-')[1]}-1`;
    const fields = `Source: linux-signed-amd64\nVersion: ${kernelVersion}`;
    kernels += addPackage(`linux-image-${kernel}`, fields, {
      [`boot/vmlinuz-${kernel}`]: kernel,
      [`boot/initrd.img-${kernel}`]: initramfs,
      [`usr/lib/modules/${kernel}/modules.dep`]: 'kernel/net/ipv6/ipv6.ko:\n',
      'DEBIAN/postinst': `#!/bin/sh\nexec ${labDir}/hostbin/update-grub\n`,
    });
    // Debian's archive keeps only the newest metapackage.
    writeIndexes(
      kernels + addPackage(META, `${fields}\nDepends: linux-image-${kernel} (= ${kernelVersion})`),
    );
    note(`the archive offers ${kernel}`);
    return { kernel, kernelVersion, publishedAt: Date.now() };
  }

  publish(OLD_KERNEL);
  const script = `set -e; rm -r /boot/*${NEW_KERNEL} /lib/modules/${NEW_KERNEL}
    echo 'deb [trusted=yes] copy:${FOLDER} ./' >/etc/apt/sources.list
    echo 'APT::Sandbox::User "root";' >/etc/apt/apt.conf.d/lab
    apt-get -qq update; apt-get -qq install ${META}; rm /var/log/apt/history.log`;
  const login = ['-F', join(labDir, 'ssh/config')];
  await Promise.all(
    hypervisors.map((name) => promisify(execFile)('ssh', [...login, serviceHost(name), script])),
  );
  return { publish };
}

/** What a host runs, and what has happened to it since `installDebian`. */
export function factsOf(hypervisor: string) {
  const read = (file: string): string =>
    existsSync(fileOf(hypervisor, file)) ? readFileSync(fileOf(hypervisor, file), 'utf8') : '';
  return {
    kernel: kernelOf(hypervisor),
    installedKernels: read('dpkg/status').match(/(?<=^Package: linux-image-)\d.*/gm),
    installations: read('var-log/apt/history.log').match(/^Start-Date/gm)?.length ?? 0,
    boots: read('var-log/boots').split('\n').length - 1,
  };
}

/** Builds a package, and returns its paragraph for the index. */
function addPackage(name: string, fields: string, files: Record<string, string | Buffer> = {}): string {
  const control = `Package: ${name}\n${fields}\nArchitecture: amd64\nMaintainer: nobody\nSection: kernel\nDescription: kernel\n`;
  const tree = mkdtempSync(join(labDir, 'package-'));
  for (const [path, content] of Object.entries({ ...files, 'DEBIAN/control': control })) {
    mkdirSync(dirname(join(tree, path)), { recursive: true, mode: 0o755 });
    writeFileSync(join(tree, path), content, { mode: path.endsWith('postinst') ? 0o755 : 0o644 });
  }
  const file = join(FOLDER, `${name}.deb`);
  execFileSync('dpkg-deb', ['-Znone', '--build', tree, file]);
  rmSync(tree, { recursive: true });
  const bytes = readFileSync(file);
  return `${control}Filename: ${name}.deb\nSize: ${bytes.length}\nSHA256: ${sha256(bytes)}\n\n`;
}

function writeIndexes(packages: string): void {
  const sum = `${sha256(packages)} ${packages.length} Packages`;
  writeFileSync(join(FOLDER, 'Packages'), packages);
  writeFileSync(
    join(FOLDER, 'Release'),
    `Origin: Debian\nLabel: Debian-Security\nDate: ${new Date().toUTCString()}\nSHA256:\n ${sum}\n`,
  );
}

function sha256(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('hex');
}
