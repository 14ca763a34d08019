/** Which menus on the EFI partition ignore a pin, with the probe in a real shell. */

import { readFileSync, symlinkSync } from 'node:fs';
import { expect, it } from 'vitest';
import {
  bootLoaderProbe,
  cureFlawCommand,
  parseBootLoader,
} from '../../../../../src/modules/hypervisors/machine/next-boot/boot-loader.ts';
import { warnOfEfiCure } from '../../../../../src/modules/hypervisors/machine/next-boot/efi-menu.ts';
import { LaidOutHost } from '../../../../support/laid-out-host.ts';

const DEBIAN_MENU = readFileSync(new URL('recorded/debian-12-grub.cfg', import.meta.url), 'utf8');
const STUB = "search.fs_uuid 5f0c2b9e root\nset prefix=($root)'/boot/grub'\nconfigfile $prefix/grub.cfg\n";
const startsAt = (entry: string) =>
  `if [ "\${next_entry}" ] ; then\n   set default="\${next_entry}"\nelse\n   set default="${entry}"\nfi\ninsmod blscfg\nblscfg\n`;
const [FIRST, SAVED] = [startsAt('0'), startsAt('${saved_entry}')];
const ENVIRONMENT = '# GRUB Environment Block\nsaved_entry=0\n';
const [DEBIAN, ROCKY] = ['6.1.0-50-amd64', '5.14.0-362.18.1.el9_3.x86_64'];

interface Layout {
  readonly system: 'ubuntu' | 'rocky';
  readonly menus: Readonly<Record<string, string>>;
  readonly firmware?: 'BIOS';
  readonly mode?: number;
  readonly isLinked?: true;
}

async function readLoader({ system, menus, firmware, mode, isLinked }: Layout) {
  const kernel = system === 'rocky' ? ROCKY : DEBIAN;
  using host = new LaidOutHost(kernel);
  host.install(kernel);
  host.put('/etc/os-release', `ID_LIKE="other"\nID="${system}"\n`);
  if (firmware === undefined) host.put('/sys/firmware/efi/fw_platform_size');
  for (const [folder, menu] of Object.entries(menus))
    host.put(`/boot/efi/EFI/${folder}/grub.cfg`, menu, mode);
  if (system === 'rocky') {
    host.program('grubby', `echo /boot/vmlinuz-${kernel}`);
    host.program('sudo', 'shift; "$@"');
    host.put('/etc/default/grub', 'GRUB_DEFAULT=saved\nUPDATEDEFAULT=yes\n');
    host.put('/boot/efi/EFI/rocky/grubenv', ENVIRONMENT);
    host.put('/boot/grub2/grub.cfg', SAVED);
    if (isLinked) symlinkSync('../efi/EFI/rocky/grubenv', host.path('/boot/grub2/grubenv'));
    else host.put('/boot/grub2/grubenv', ENVIRONMENT);
  } else host.put('/boot/grub/grub.cfg', DEBIAN_MENU);

  const loader = parseBootLoader(await host.run(bootLoaderProbe('auto')), host.name);
  if ('unknown' in loader) throw new Error(loader.unknown);
  return loader;
}

it.each<[string, Layout, string]>([
  ["the image's menu", { system: 'rocky', menus: { rocky: FIRST } }, 'reinstall grub2-common'],
  [
    'a copy that reads a copy of grubenv',
    { system: 'rocky', menus: { rocky: SAVED } },
    'reinstall grub2-common',
  ],
  [
    'a menu that never reads grubenv',
    { system: 'rocky', menus: { rocky: FIRST }, isLinked: true },
    'grub2-mkconfig',
  ],
  ['a copy beside a stub', { system: 'ubuntu', menus: { BOOT: STUB, ubuntu: DEBIAN_MENU } }, 'grub-install'],
])('cannot pin a host that loads %s', async (_, layout, cure) => {
  const loader = await readLoader(layout);

  expect(loader.flaw).toContain(`/boot/efi/EFI/${layout.system}/grub.cfg`);
  expect(cureFlawCommand(loader)).toContain(cure);
});

it.each<[string, Layout]>([
  ['a stub', { system: 'ubuntu', menus: { ubuntu: STUB } }],
  ['a menu that an earlier system has left', { system: 'rocky', menus: { centos: FIRST, rocky: STUB } }],
  [
    'a whole menu that shares grubenv with grubby',
    { system: 'rocky', menus: { rocky: SAVED }, isLinked: true },
  ],
  ['a copy that its BIOS never loads', { system: 'rocky', menus: { rocky: FIRST }, firmware: 'BIOS' }],
  ['a menu that cannot be read', { system: 'ubuntu', menus: { ubuntu: DEBIAN_MENU }, mode: 0 }],
])('finds no flaw in a host with %s', async (_, layout) => {
  expect((await readLoader(layout)).flaw).toBeUndefined();
});

it.for([
  ['grubby', '5.14.0-503.el9.x86_64', true],
  ['grubby', '4.18.0-553.el8_10.x86_64', false],
  ['grub', '6.8.0-51-generic', false],
] as const)(
  'warns of software RAID only if the cure reinstalls grub2-common: %s, %s',
  ([kind, running, warns]) => {
    const warning = warnOfEfiCure({ kind, running, efiMenu: '/boot/efi/EFI/BOOT/grub.cfg' });

    expect(warning).toContain('one empty host first');
    expect(warning?.includes('--root-dev-only')).toBe(warns);
  },
);
