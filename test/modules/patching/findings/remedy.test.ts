/** Instructions for owners by operating system. */
import { expect, it } from 'vitest';
import { remediesFor } from '../../../../src/modules/patching/findings/remedy.ts';

it.each([
  ['Debian 12', 'sudo apt update && sudo apt upgrade'],
  ['Ubuntu 22.04', 'sudo apt update && sudo apt upgrade'],
  ['Rocky Linux 9.3', 'sudo dnf upgrade --refresh'],
  ['AlmaLinux release 8.10', 'sudo dnf upgrade --refresh'],
  ['CentOS Linux 7 (Core)', 'sudo yum update'],
  ['Scientific Linux release 7.9 (Nitrogen)', 'sudo yum update'],
  ['Red Hat Enterprise Linux Server release 6.10', 'sudo yum update'],
  ['Red Hat Enterprise Linux 10.0', 'sudo dnf upgrade --refresh'],
  ['CentOS Stream 9', 'sudo dnf upgrade --refresh'],
  ['Amazon Linux 2', 'sudo yum update'],
  ['Amazon Linux 2023', 'sudo dnf upgrade --refresh'],
  ['Fedora Linux 43', 'sudo dnf upgrade --refresh'],
  ['openSUSE Leap 15.6', 'sudo zypper refresh && sudo zypper patch'],
  ['SLES 15-SP6', 'sudo zypper refresh && sudo zypper patch'],
  ['Alpine Linux 3.22', 'sudo apk upgrade --update-cache'],
  ['Arch Linux', 'sudo pacman -Syu'],
  ['FreeBSD 14.3-RELEASE', 'sudo freebsd-update fetch install && sudo pkg upgrade'],
])('tells the owner of a %s server to run %s', (os, command) => {
  expect(remediesFor([{ kind: 'advisory', package: 'openssl' }], { os })).toMatchObject([{ command }]);
});

it.each([undefined, '', 'Windows Server 2022', '<script>"; rm -rf /'])(
  'gives instructions without a command for the operating system %j',
  (os) => {
    expect(remediesFor([{ kind: 'updates' }, { kind: 'reboot' }], { os })).toMatchObject([
      { kind: 'update', command: '' },
      { kind: 'reboot', command: '' },
    ]);
  },
);

it.each([
  [{ kind: 'advisory', package: 'kernel' }, ['Install updates, then reboot.', 'Reboot even if']],
  [
    { kind: 'advisory', packages: ['bpftool', 'linux-image-amd64'] },
    ['Install updates, then reboot.', 'Reboot even if'],
  ],
  [{ kind: 'advisory', package: 'linux-libc-dev' }, ['Install updates.']],
  [{ kind: 'updates' }, ['Install updates.', 'Then reboot, in case']],
  [{ kind: 'reboot' }, ['Reboot the server']],
  [{ kind: 'silence' }, ['pakiti-client runs daily']],
] as const)('for the finding %j, gives the owner the instructions %j', (problem, instructions) => {
  const remedies = remediesFor([problem], { os: 'Debian 12', reporter: 'pakiti-client' });

  expect(remedies.map(({ words }) => words)).toEqual(
    instructions.map((words) => expect.stringContaining(words)),
  );
});

it.each([
  ['lists installed kernels', { installed: '6.8.0-88.89' }, undefined, true],
  ['also names the running kernel', { installed: '6.8.0-88.89' }, '6.8.0-88-generic', false],
  ['names no installed version', {}, undefined, false],
])('decides whether to ask for the removal of old kernels if the feed %s', (_, details, kernel, isAsked) => {
  const remedies = remediesFor(
    [{ kind: 'advisory', package: 'linux-modules-6.8.0-88-generic', ...details }],
    { os: 'Ubuntu 24.04', kernel },
  );

  expect(remedies.some(({ words }) => words.includes('remove the old kernels'))).toBe(isAsked);
});
