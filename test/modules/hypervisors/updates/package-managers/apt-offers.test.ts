/** Which of the versions in apt's policy are on offer. The platform test `package-managers` asks the real apt. */
import { expect, it } from 'vitest';
import { readOffers } from '../../../../../src/modules/hypervisors/updates/package-managers/apt-offers.ts';

const from = (suite: string) => `        500 http://mirror.example.org/ubuntu ${suite}/main amd64 Packages`;
const STATUS = '        100 /var/lib/dpkg/status';
const [OLD, BACKPORT] = [
  [' *** 1-1 500', from('noble'), STATUS],
  [' *** 1-1~bpo12+1 100', STATUS],
];
const PHASED = ['     2-1 500 (phased 30%)', from('noble-updates')];
const update = { name: 'libvirt0', version: '2-1' };
const keptBack = { name: 'libvirt0', isHeld: true } as const;

it.each([
  ['a version behind a pin', ['     2-1 -1', from('noble-updates'), ...OLD], [], ['2-1', '1-1'], []],
  ['a held version', ['     2-1 500', from('noble-updates'), ...OLD], [keptBack], ['2-1', '1-1'], [keptBack]],
  ['a phased version', [...PHASED, ...OLD], [keptBack], ['1-1'], []],
  ['a phased version whose turn has come', [...PHASED, ...OLD], [update], ['2-1', '1-1'], [update]],
  [
    'a proposed version',
    ['     2-1 500', from('noble-proposed'), ...OLD],
    [update],
    ['1-1'],
    [{ ...update, isOptional: true }],
  ],
  [
    'a proposed version that has been released',
    ['     2-1 500', from('noble-proposed'), from('noble-updates'), ...OLD],
    [],
    ['2-1', '1-1'],
    [],
  ],
  ['a backport after a backport', ['     2-1 100', from('bookworm-backports'), ...BACKPORT], [], ['2-1'], []],
  [
    'a backport of a package that is not installed',
    ['     2-1 100', from('bookworm-backports')],
    [],
    ['2-1'],
    [],
  ],
])('reads %s', (_, table, upgrade, offered, pending) => {
  const policy = ['libvirt0:', '  Installed: 1-1', '  Candidate: 1-1', '  Version table:', ...table];

  expect(readOffers(policy, upgrade)).toEqual({ images: [], offered: { libvirt0: offered }, pending });
});

it('does not offer a kernel whose metapackage is being phased in', () => {
  const policy = [
    'linux-image-generic:',
    '     5.15.0.113.113 500 (phased 10%)',
    from('jammy-updates'),
    'linux-image-5.15.0-113-generic:',
    '     5.15.0-113.123 500',
    from('jammy-updates'),
    'linux-image-5.15.0-112-generic:',
    '     5.15.0-112.122 500',
    from('jammy-security'),
  ];

  expect(readOffers(policy, []).offered).toEqual({ kernel: ['5.15.0-112.122'] });
});
