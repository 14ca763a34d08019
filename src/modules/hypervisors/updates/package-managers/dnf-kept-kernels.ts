/**
 * Rocky Linux drops a kernel from its repositories as soon as there is a newer one. A host with a date therefore keeps the
 * files of each kernel that it is offered, in a folder of its SSH user, who can remove them without root.
 */

import { linesAfter } from '../../machine/probes/host-boot.ts';
import type { InstalledKernel, KnownRepositories, PendingUpdate } from './host-packages.ts';
import type { OlderKernels } from './package-manager.ts';

/** Anybody can create a folder of that name, so only one that belongs to the user counts. */
const FOLDER = 'kept="/var/tmp/nightshift-kernels-$(id -u)"';
const IS_OWN = '[ -O "$kept" ] && [ ! -L "$kept" ]';

/** dnf would otherwise install a file without checking its signature. */
export const VERIFY_FILES = '--setopt=localpkg_gpgcheck=1';

/** The folder of each kernel is named after the version of its packages. */
export const LIST_KEPT_FILES = `${FOLDER}
if ${IS_OWN}; then for file in "$kept"/*/*.rpm; do if [ -f "$file" ]; then echo "kept:$file"; fi; done; fi`;

/** The packages of a kernel take about 100 MiB. A hardened host may have only 2 GiB for all of /var/tmp. */
const LEAST_FREE_MB = 512;

/**
 * `$1` is the version, and the other arguments name its packages. The files count as kept only once dnf has verified their
 * signatures, so that no plan relies on files that it would refuse.
 */
const KEEP = `${FOLDER}
version=$1; shift
dnf=dnf; if [ "$(id -u)" != 0 ]; then dnf='sudo -n dnf'; fi
mkdir -p -m 700 "$kept"
if ! { ${IS_OWN}; }; then echo "Error: $kept belongs to somebody else"; exit 1; fi
if [ "$(df -Pk "$kept" | awk 'END { print $4 }')" -lt ${LEAST_FREE_MB * 1024} ]; then echo "Error: $kept has less than ${LEAST_FREE_MB} MiB free"; exit 1; fi
new="$kept/.new"; rm -rf "$new"; mkdir "$new"; trap 'rm -rf "$new"' EXIT
download="$dnf upgrade --assumeyes --downloadonly --setopt=*.skip_if_unavailable=True"
set -f; LC_ALL=C $download --destdir="$new" "$@" || exit; set +f
set -- "$new"/*-"$version".*.rpm
set -f; LC_ALL=C $download ${VERIFY_FILES} "$@" || exit
rm -rf "$kept/$version"; mv "$new" "$kept/$version"`;

export function keepKernelCommand(version: string, packages: readonly PendingUpdate[]): string[] {
  const names = packages.map(({ name, arch }) => `${name}-${version}.${arch}`);
  return ['sh', '-c', KEEP, 'keep-kernel', version, ...names];
}

export function dropKernelsCommand(versions: readonly string[]): string[] {
  const script = `${FOLDER}\nif ${IS_OWN}; then for version in "$@"; do rm -rf "$kept/$version"; done; fi`;
  return ['sh', '-c', script, 'drop-kernels', ...versions];
}

/** The paths of the kept files, by the version of their kernel. */
export function parseKeptFiles(stdout: string): KnownRepositories['keptFiles'] {
  const byVersion = Map.groupBy(linesAfter('kept:', stdout), (path) => path.split('/').at(-2) ?? '');
  return byVersion.size === 0 ? undefined : Object.fromEntries(byVersion);
}

export const OLDER_RPM_KERNELS: OlderKernels = {
  list({ pending, offered, keptFiles = {} }) {
    const image = pending.find(({ kernel }) => kernel !== undefined);
    const versions = new Set([...(offered.kernel ?? []), ...Object.keys(keptFiles)]);
    return [...versions].flatMap((version): InstalledKernel[] =>
      image?.kernel && image.version
        ? [{ release: image.kernel.replace(image.version, version), version }]
        : [],
    );
  },
  packagesOf: ({ release, version }, { newest, ofKernel, repositories: { offered, keptFiles } }) =>
    ofKernel
      .filter((update) => update.version === newest.version)
      .map(({ name, arch, kernel }): PendingUpdate => {
        const files = offered.kernel?.includes(version) ? [] : (keptFiles?.[version] ?? []);
        const file = files.find((path) => path.endsWith(`/${name}-${version}.${arch}.rpm`));
        return { name, version, arch, file, kernel: kernel && release, isSuperseded: true };
      }),
};
