/** What Ubuntu and Rocky hosts meet in their first year with the settings of `init`, and whether a dry run foresees it. */
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { Json } from '../../../src/core/engine/job.ts';
import { formatStarterConfig } from '../../../src/modules/hypervisors/setup/starter.ts';
import { DnfRoot } from '../../support/package-roots.ts';
import { openPackageHost, provideRoot, ubuntuKernel } from './support/package-host.ts';

type PackageHost = Awaited<ReturnType<typeof openPackageHost>>;
type Options = Readonly<Record<string, Json>>;

const starter = formatStarterConfig({
  reference: 'nightshift.example.yaml',
  timezone: 'UTC',
  stateDir: 'state',
  cloud: undefined,
  ssh: { user: 'nightshift', key: 'key' },
  tokenHash: '',
});
const INIT: Options = parse(starter).jobs['reboot-hypervisors'].options;

/** Does a dry run and then a night, and returns the result on which they agree. */
async function night(host: PackageHost, options = INIT, boot?: string): Promise<string> {
  const predicted = await host.predict(undefined, options);
  expect(await host.patch(undefined, options, boot)).toBe(predicted);
  return predicted;
}

const listAbis = async ({ asRoot }: PackageHost): Promise<number[]> =>
  (await asRoot('ls -v /boot/vmlinuz-*')).split('\n').map((file) => Number(file.split('-')[2]));

/** /boot as in OSISM's node image, with kernels as large as Ubuntu's. */
const limitBoot = (megabytes: number) => `mount -o remount,size=${megabytes}m /boot; echo 98MiB >/kernel/size
  fallocate -l 98MiB /boot/initrd.img-*`;

const canRun = process.getuid?.() === 0 && DnfRoot.isInstalled;

it.skipIf(!canRun)('takes 26 kernels in a row into a /boot of 1 GB', { timeout: 30 * 60_000 }, async () => {
  const host = await openPackageHost('/', 'ubuntu 24.04', ubuntuKernel(31));
  await host.asRoot(`${limitBoot(950)}; apt-mark auto 'linux-image-6*'`);

  for (let abi = 32; abi < 32 + 26; abi += 1) {
    host.mirror.publish(...ubuntuKernel(abi));
    expect([abi, await host.patch(undefined, INIT)]).toEqual([abi, 'rebooted']);
  }

  expect(await listAbis(host)).toEqual([55, 56, 57]);
});

describe.skipIf(!canRun).each([
  { programs: "this machine's programs", root: () => '/' },
  { programs: 'apt 3 and dnf 5', root: () => provideRoot('package-host', 'make-package-root') },
])('with $programs', ({ root }) => {
  it('foresees a full /boot, and then removes only old kernels that nothing needs', async () => {
    const host = await openPackageHost(root(), 'ubuntu 24.04', ubuntuKernel(31));
    const images = [32, 33, 34, 35].flatMap((abi) => ubuntuKernel(abi)[0]!);
    const unneeded = [
      { name: 'libold1', version: '1' },
      { name: 'vendor-tool', version: '1', depends: images[0]!.name },
    ];
    host.mirror.publish(...images, ...unneeded, ...ubuntuKernel(36));
    const names = [...images, ...unneeded].map(({ name }) => name).join(' ');
    // 31 was installed by hand, a package that is no kernel depends on 32, and 33 is held.
    await host.asRoot(`${limitBoot(650)}; apt-get update; apt-get install -y ${names}; apt-get install -y linux-generic
      apt-mark auto ${names}; apt-mark hold ${images[1]!.name}; echo 6.8.0-36-generic >/kernel/default; boot
      echo 'APT::Get::AutomaticRemove "true";' >/etc/apt/apt.conf.d/tidy`);
    host.mirror.publish(...ubuntuKernel(37));

    expect(await night(host, { ...INIT, removeOldKernels: false })).toMatch(
      /^before the drain: \/boot has \d+ MiB free, .* or set the option removeOldKernels$/,
    );
    expect(await night(host)).toBe('rebooted');

    expect(await listAbis(host)).toEqual([31, 32, 33, 35, 36, 37]);
    expect(await host.asRoot("dpkg-query -W -f '${db:Status-Abbrev}' libold1 vendor-tool")).toBe('ii ii');
  });
});
