/**
 * Hosts whose packages are managed by the real apt or the real dnf, in a root directory and with a repository of their
 * own. The packages are empty. Only the kernel's view of the host (uname, /proc) is made up.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { DAY_MS } from '../../src/common/time/duration.ts';
import type { CommandResult, Host } from '../../src/core/hosts/host.ts';
import type { Distribution } from './package-contract.ts';

const FIXED_PATH = /(?<=[ "])\/(?=(?:boot|etc|proc|run|snap|var)\b)/g;

export interface Published {
  readonly name: string;
  readonly version: string;
  readonly source?: string;
}

export interface Built extends Published {
  readonly depends?: string;
  /** Only for apt: further lines of its entry in the archive's index. */
  readonly indexed?: string;
  /** The shell command that runs at the end of its installation. */
  readonly postinst?: string;
  /** Only for apt: the shell command that runs after its removal. */
  readonly postrm?: string;
}

export interface Archive {
  readonly suite: string;
  /** Lines of its Release file, such as `NotAutomatic: yes`. */
  readonly release?: string;
  readonly daysOld?: number;
}

abstract class PackageRoot implements Host, Disposable {
  readonly root = mkdtempSync(join(tmpdir(), 'nightshift-packages-'));
  readonly repository = this.path('/srv/repository');
  #boots = 0;

  protected constructor() {
    mkdirSync(this.repository, { recursive: true });
    this.program('sudo', 'shift; exec env "$@"');
  }

  /** Adds packages to the repository. The name `kernel` stands for the kernel with that release. */
  abstract publish(...packages: readonly Published[]): void;
  /** As an administrator would. */
  abstract install(...names: readonly string[]): void;
  abstract refresh(): void;
  abstract hold(name: string): void;
  protected abstract build(release: string): string;

  /** Times of installation are whole seconds, so the boot is put at the start of the next second, once that has come. */
  boot(release: string): void {
    const at = Math.floor(Date.now() / 1000) + 1;
    this.shell(`until [ $(date +%s) -ge ${at} ]; do sleep 0.1; done`);
    this.#boots += 1;
    this.program('uname', `if [ "$1" = -r ]; then echo '${release}'; else echo '${this.build(release)}'; fi`);
    this.put('/proc/sys/kernel/random/boot_id', `boot-${this.#boots}\n`);
    this.put('/proc/stat', `btime ${at}\n`);
  }

  breakMirror(): void {
    rmSync(this.repository, { recursive: true });
  }

  async run([program = '', flag = '', script = '', ...args]: readonly string[]): Promise<CommandResult> {
    const argv = [flag, script.replaceAll(FIXED_PATH, `${this.root}/`), ...args];
    const { status, stdout, stderr } = spawnSync(program, argv, { env: this.#env, encoding: 'utf8' });
    return { exit: status ?? 128, stdout, stderr };
  }

  shell(script: string): string {
    return execFileSync('sh', ['-ec', script], {
      env: this.#env,
      cwd: this.root,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  }

  get #env() {
    return { PATH: `${this.path('/bin')}:/usr/sbin:/usr/bin:/sbin:/bin`, HOME: '/root' };
  }

  path(file: string): string {
    return join(this.root, file);
  }

  put(file: string, content: string, mode = 0o644): void {
    mkdirSync(dirname(this.path(file)), { recursive: true });
    writeFileSync(this.path(file), content, { mode });
  }

  protected program(name: string, script: string): void {
    this.put(`/bin/${name}`, `#!/bin/sh\n${script}\n`, 0o755);
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true });
  }
}

export class AptRoot extends PackageRoot {
  readonly #kernels = new Map<string, string>();

  constructor() {
    super();
    const { root } = this;
    this.put('/etc/os-release', 'VERSION_ID="12"\nID=debian\n');
    this.put('/etc/debian_version', '12.15\n');
    this.put('/etc/apt/sources.list', `deb [trusted=yes] copy:${this.repository} ./\n`);
    this.put('/var/lib/dpkg/status', '');
    this.shell('mkdir -p var/lib/dpkg/info var/lib/dpkg/updates var/log/apt var/cache/apt/archives/partial');
    this.shell('mkdir -p var/lib/apt/lists/partial etc/apt/preferences.d etc/apt/apt.conf.d');
    const dpkg = `"--root=${root}"; "--log=/dev/null"; "--force-not-root"; "--force-script-chrootless"; "--force-unsafe-io";`;
    this.put(
      '/etc/apt/root.conf',
      `Dir "${root}";\nDPkg::Options { ${dpkg} };\nAPT::Sandbox::User "root";\n`,
    );
    for (const name of ['apt-get', 'apt-cache', 'apt-mark'])
      this.program(name, `APT_CONFIG=${root}/etc/apt/root.conf exec /usr/bin/${name} "$@"`);
    this.program('dpkg-query', `exec /usr/bin/dpkg-query --admindir=${root}/var/lib/dpkg "$@"`);
  }

  /** For the kernel, `source` is its release. */
  publish(...packages: readonly Built[]): void {
    for (const { name, version, source = name, depends = '', postinst, postrm } of packages) {
      if (name !== 'kernel')
        this.#pack(name, version, `Source: ${source}\n${depends && `Depends: ${depends}\n`}`, {
          postinst,
          postrm,
        });
      else {
        this.#kernels.set(source, version);
        this.#pack(`linux-image-${source}`, version, 'Recommends: firmware-linux-free\n', { postinst });
        this.#pack('linux-image-amd64', version, `Depends: linux-image-${source} (= ${version})\n`);
      }
    }
    this.shell(`cd ${this.repository}
      for deb in *.deb; do
        dpkg-deb --field $deb; printf 'Filename: %s\\nSize: %s\\nSHA256: %s\\n\\n' $deb $(stat -c %s $deb) $(sha256sum <$deb | cut -c-64)
      done >Packages
      printf 'Label: Debian-Security\\nSuite: oldstable-security\\nDate: %s\\nSHA256:\\n %s %s Packages\\n' \\
        "$(LC_ALL=C date -uR)" $(sha256sum <Packages | cut -c-64) $(stat -c %s Packages) >Release`);
  }

  /** Replaces the content of a suite, and makes it one of the host's sources. */
  publishIn({ suite, release = '', daysOld = 0 }: Archive, ...packages: readonly Built[]): void {
    this.put('/etc/apt/sources.list', '');
    this.put(
      `/etc/apt/sources.list.d/${suite}.list`,
      `deb [trusted=yes] copy:${this.repository} ${suite} main\n`,
    );
    const entries = packages.map(({ name, version, source = name, depends, indexed = '' }) => {
      this.#kernels.set(name.replace('linux-image-', ''), version);
      this.#pack(name, version, `Source: ${source}\n${depends ? `Depends: ${depends}\n` : ''}`);
      const deb = `${name}_${version.replace(/^\d+:/, '')}_all.deb`;
      return `dpkg-deb --field ${deb}; printf '${indexed}Filename: %s\\nSize: %s\\nSHA256: %s\\n\\n' ${deb} $(stat -c %s ${deb}) $(sha256sum <${deb} | cut -c-64)`;
    });
    const date = new Date(Date.now() - daysOld * DAY_MS).toUTCString();
    this.shell(`cd ${this.repository}; index=main/binary-$(dpkg --print-architecture)/Packages
      mkdir -p $(dirname dists/${suite}/$index); { ${[':', ...entries].join('\n')}; } >dists/${suite}/$index; cd dists/${suite}
      printf '${release}Suite: ${suite}\\nDate: ${date}\\nSHA256:\\n %s %s %s\\n' $(sha256sum <$index | cut -c-64) $(stat -c %s $index) $index >Release`);
  }

  #pack(
    name: string,
    version: string,
    fields: string,
    scripts: Pick<Built, 'postinst' | 'postrm'> = {},
  ): void {
    const folder = `/srv/build/${name}-${readdirSync(this.repository).length}`;
    const control = `Package: ${name}\nVersion: ${version}\nArchitecture: all\nMaintainer: nobody\n${fields}Description: empty\n`;
    this.put(`${folder}/DEBIAN/control`, control);
    for (const [file, script] of Object.entries(scripts))
      if (script !== undefined) this.put(`${folder}/DEBIAN/${file}`, `#!/bin/sh\n${script}\n`, 0o755);
    this.shell(`dpkg-deb -Znone --build .${folder} ${this.repository}`);
  }

  install(...names: readonly string[]): void {
    this.shell(
      `apt-get install -y ${names.map((name) => (name === 'kernel' ? 'linux-image-amd64' : name)).join(' ')}`,
    );
  }

  refresh(): void {
    this.shell('apt-get update');
  }

  hold(name: string): void {
    this.shell(`apt-mark hold ${name === 'kernel' ? 'linux-image-amd64' : name}`);
  }

  protected build(release: string): string {
    return `#1 SMP PREEMPT_DYNAMIC Debian ${this.#kernels.get(release)} (2026-07-16)`;
  }
}

export class DnfRoot extends PackageRoot {
  static readonly isInstalled = ['dnf', 'rpmbuild', 'createrepo_c'].every((name) =>
    existsSync(`/usr/bin/${name}`),
  );
  #isSigning = false;

  constructor() {
    super();
    const { root } = this;
    this.put('/etc/os-release', 'ID="almalinux"\nVERSION_ID="9.8"\n');
    this.put(
      '/etc/yum.repos.d/base.repo',
      `[baseos]\nname=BaseOS\nbaseurl=file://${this.repository}\ngpgcheck=0\n`,
    );
    this.put(
      '/etc/dnf/dnf.conf',
      `[main]\nskip_if_unavailable=True\npluginconfpath=${root}/etc/dnf/plugins\n`,
    );
    this.put('/etc/dnf/plugins/versionlock.conf', `[main]\nenabled=1\nlocklist=${root}/etc/dnf/locks\n`);
    this.put('/etc/dnf/locks', '');
    this.program('dnf', `exec /usr/bin/dnf --installroot=${root} --releasever=9 "$@"`);
    this.program('rpm', `exec /usr/bin/rpm --root ${root} "$@"`);
  }

  /** The packages that are published from now on are signed with a new key, which the host trusts. */
  signPackages(): void {
    this.#isSigning = true;
    this.shell(`mkdir -m 700 gnupg; export GNUPGHOME=$PWD/gnupg
      gpg --batch --passphrase '' --quick-generate-key packager rsa2048 sign
      gpg --armor --export >key; rpm --import $PWD/key; gpgconf --kill all`);
  }

  publish(...packages: readonly Built[]): void {
    this.#publishAt(this.repository, packages);
  }

  /** Adds packages to a repository of that name beside BaseOS. */
  publishIn(name: string, ...packages: readonly Built[]): void {
    const folder = this.path(`/srv/${name}`);
    this.put(
      `/etc/yum.repos.d/${basename(name)}.repo`,
      `[${basename(name)}]\nname=${name}\nbaseurl=file://${folder}\ngpgcheck=0\n`,
    );
    this.#publishAt(folder, packages);
  }

  #publishAt(repository: string, packages: readonly Built[]): void {
    for (const { name, version, source = name, depends, postinst } of packages) {
      const [, epoch, upstream, release] = /^(?:(\d+):)?(.+)-(.+)$/.exec(version) ?? [];
      const isKernel = name === 'kernel';
      const binary = isKernel ? 'kernel-core' : name;
      const spec = [
        `Name: ${isKernel ? name : source}\nVersion: ${upstream}\nRelease: ${release}\nSummary: empty\nLicense: MIT`,
        epoch === undefined ? '' : `Epoch: ${epoch}`,
        source === binary ? '' : `%description\nempty\n%package -n ${binary}\nSummary: empty`,
        depends === undefined ? '' : `Requires: ${depends}`,
        /^kernel.*-core$/.test(binary) ? 'Provides: installonlypkg(kernel)' : '',
        source === binary
          ? '%description\nempty\n%files'
          : `%description -n ${binary}\nempty\n%files -n ${binary}`,
        postinst === undefined ? '' : `%posttrans -n ${binary} -p <lua>\nassert(os.execute('${postinst}'))`,
      ];
      this.put('/srv/build/package.spec', `${spec.join('\n')}\n`);
      const folders = `--define '_topdir ${this.root}/srv/build' --define '_rpmdir ${repository}'`;
      this.shell(
        `rpmbuild -bb --target x86_64 ${folders} --dbpath ${this.root}/srv/build/db srv/build/package.spec`,
      );
    }
    if (this.#isSigning)
      this.shell(`export GNUPGHOME=$PWD/gnupg
        rpmsign --define '__gpg /usr/bin/gpg' --define '_gpg_name packager' --addsign ${repository}/*/*.rpm; gpgconf --kill all`);
    this.shell(`createrepo_c ${repository}`);
  }

  /** Declares the newest version of this package a security update. */
  advise({ name, version }: Published): void {
    const [, epoch = '0', upstream, release] = /^(?:(\d+):)?(.+)-(.+)$/.exec(version) ?? [];
    const update = `<package name="${name}" epoch="${epoch}" version="${upstream}" release="${release}" arch="x86_64"><filename>x.rpm</filename></package>`;
    this.put(
      '/srv/build/updateinfo.xml',
      `<updates><update type="security"><id>ALSA-2026:1</id><pkglist><collection>${update}</collection></pkglist></update></updates>`,
    );
    this.shell(`modifyrepo_c srv/build/updateinfo.xml ${this.repository}/repodata`);
  }

  install(...names: readonly string[]): void {
    this.shell(
      `dnf install -y --best ${names.map((name) => (name === 'kernel' ? 'kernel-core' : name)).join(' ')}`,
    );
  }

  refresh(): void {
    this.shell('dnf makecache --refresh');
  }

  hold(name: string): void {
    this.shell(`dnf versionlock add ${name === 'kernel' ? 'kernel-core' : name}`);
  }

  protected build(): string {
    return '#1 SMP PREEMPT_DYNAMIC Thu Jul  9 10:00:00 EDT 2026';
  }
}

/** Installs the old packages of a distribution, and boots. */
export function withOldPackages<Root extends PackageRoot>(
  host: Root,
  { kernel, qemu, library }: Distribution,
): Root {
  host.publish(kernel[0], qemu[0], library[0], { name: 'nginx', version: '1.22.1-9' });
  host.refresh();
  host.install('kernel', qemu[0].name, library[0].name);
  host.boot(kernel[0].source);
  return host;
}
