/** A repository of kernels on the machine's own disk. */

export const META = 'linux-image-cloud-amd64';

/** A script for root. Debian's archive keeps only its newest metapackage, so the snapshot gets one for each kernel. */
export function publish(kernel: string, version: string): string {
  return `mkdir -p /srv/snapshot /tmp/meta/DEBIAN; cd /srv/snapshot
    printf 'Package: ${META}\\nVersion: ${version}\\nArchitecture: all\\nMaintainer: nobody\\nDepends: linux-image-${kernel}\\nDescription: kernel\\n' >/tmp/meta/DEBIAN/control
    dpkg-deb -Znone --build /tmp/meta .
    for deb in /srv/kernels/linux-image-${kernel}_*; do [ ! -e "$deb" ] || ln -f "$deb" .; done
    for deb in *.deb; do
      dpkg-deb --field $deb; printf 'Filename: %s\\nSize: %s\\nSHA256: %s\\n\\n' $deb $(stat -c %s $deb) $(sha256sum <$deb | cut -c-64)
    done >Packages
    printf 'Date: %s\\nSHA256:\\n %s %s Packages\\n' "$(date -uR)" $(sha256sum <Packages | cut -c-64) $(stat -c %s Packages) >Release
    echo 'deb [trusted=yes] copy:/srv/snapshot ./' >/etc/apt/sources.list
    apt-get -qq update`;
}
