import { expect, it } from 'vitest';
import {
  listStartRemarks,
  testServerSections,
} from '../../../../../src/modules/hypervisors/campaign/reports/start-news.ts';
import { checkTestServer } from '../../../../../src/modules/hypervisors/clients/check-test-server.ts';
import { findUntriedTrial } from '../../../../../src/modules/hypervisors/harm/trial/untried-trial.ts';
import { verificationSettings } from '../../../../../src/modules/hypervisors/options/verification-options.ts';
import {
  chooseTestServers,
  type TestServerChoice,
} from '../../../../../src/modules/hypervisors/reboot/boot-checks/choose-test-servers.ts';
import { listHostsToCompare } from '../../../../../src/modules/hypervisors/reboot/boot-checks/test-servers.ts';
import type {
  TestFlavor,
  TestImage,
  TestServerParts,
} from '../../../../../src/modules/openstack/fleet/test-servers.ts';
import { hypervisor, server } from '../../../../support/builders.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';

function image(id: string, sizeGb: number, more: Partial<TestImage> = {}): TestImage {
  return { id, name: id, firmware: 'BIOS', ramMb: 0, diskGb: sizeGb, sizeGb, ...more };
}

function flavor(id: string, ramMb: number, diskGb: number, more: Partial<TestFlavor> = {}): TestFlavor {
  return { id, name: id, vcpus: 1, ramMb, diskGb, ...more };
}

function describeChoice(choice: TestServerChoice): string {
  return 'code' in choice ? choice.code : choice.map((spec) => `${spec.image} on ${spec.flavor}`).join(', ');
}

const [DEBIAN, ROCKY, WINDOWS] = [image('debian', 3), image('rocky', 10), image('windows', 80)];
const [SMALL, LARGE, DISKLESS] = [
  flavor('small', 1024, 5),
  flavor('large', 65_536, 80),
  flavor('diskless', 1024, 0),
];
const PARTS: TestServerParts = { images: [DEBIAN], flavors: [flavor('tiny', 512, 10), SMALL] };
const HOSTS = [hypervisor('hv1'), hypervisor('hv2'), hypervisor('hv3', { properties: ['type=big'] })];
const DEFAULT_QUOTA = { servers: 10, vcpus: 20, ramMb: 51_200 };
const MEDIUM = flavor('medium', 4096, 20);
const UEFI = { firmware: 'UEFI' } as const;

interface Story extends Partial<TestServerParts> {
  readonly host?: Parameters<typeof hypervisor>[1];
  readonly guests?: readonly Parameters<typeof server>[2][];
  readonly preferences?: Parameters<typeof chooseTestServers>[3];
}

const SMALL_DISK = { capacity: { vcpus: 32, ramMb: 131_072, diskGb: 40 } };

it.for<[string, Story, string[]]>([
  ['the smallest flavor in which an image can boot', {}, ['debian on small']],
  [
    'the smallest flavor first, and then one that like hosts carry',
    { flavors: [LARGE, MEDIUM, SMALL], guests: [{ flavor: { name: 'large', vcpus: 1 } }] },
    ['debian on small, debian on large'],
  ],
  [
    'the two smallest images',
    { images: [ROCKY, DEBIAN, image('cirros', 1)], flavors: [MEDIUM] },
    ['cirros on medium, debian on medium'],
  ],
  [
    'an image that like hosts run before a smaller one',
    { images: [DEBIAN, ROCKY], flavors: [MEDIUM], guests: [{ image: 'rocky' }] },
    ['rocky on medium, debian on medium'],
  ],
  [
    'the image that has booted before',
    { images: [DEBIAN, ROCKY], flavors: [MEDIUM], preferences: { booted: ['rocky'] } },
    ['rocky on medium, debian on medium'],
  ],
  ['a flavor with a disk first', { flavors: [DISKLESS, MEDIUM] }, ['debian on medium, debian on diskless']],
  [
    'a flavor within the quota first',
    { flavors: [LARGE, DISKLESS], freeQuota: DEFAULT_QUOTA },
    ['debian on diskless, debian on large'],
  ],
  [
    "a flavor of the host's type first",
    { flavors: [{ ...SMALL, hostNeeds: [['type=big']] }, MEDIUM] },
    ['debian on medium, debian on small'],
  ],
  [
    'a flavor with the trait for which the host is reserved first',
    {
      flavors: [SMALL, { ...MEDIUM, requiredTraits: ['CUSTOM_X'] }],
      host: { traits: ['CUSTOM_X'], properties: ['trait:CUSTOM_X=required'] },
    },
    ['debian on medium, debian on small'],
  ],
  ['no large image', { images: [WINDOWS], flavors: [DISKLESS, LARGE] }, ['no-small-image']],
  [
    'no image that could fill a small disk',
    { images: [ROCKY, DEBIAN], flavors: [DISKLESS], host: SMALL_DISK },
    ['debian on diskless'],
  ],
  [
    'an image of unknown size only with a disk that limits it',
    { images: [{ ...DEBIAN, isSizeEstimated: true }], flavors: [DISKLESS, SMALL] },
    ['debian on small'],
  ],
  [
    'one for each firmware in use',
    { images: [DEBIAN, image('ubuntu', 4, UEFI)], guests: [{}, { usesUefi: true }] },
    ['debian on small', 'ubuntu on small'],
  ],
  [
    'no firmware that nobody uses',
    { images: [DEBIAN, image('ubuntu', 4, UEFI)], guests: [{ usesUefi: true }] },
    ['ubuntu on small'],
  ],
  [
    'nothing without an image or a flavor',
    { images: [ROCKY], guests: [{}, { usesUefi: true }] },
    ['no-flavor', 'no-image'],
  ],
  ['a written image, even a private one', { preferences: { image: 'own' } }, ['own on small']],
  [
    'a written image of any size',
    { images: [WINDOWS], flavors: [LARGE], preferences: { image: 'windows' } },
    ['windows on large'],
  ],
  [
    'a written flavor, but no large image for it',
    { images: [WINDOWS, DEBIAN], preferences: { flavor: 'own' } },
    ['debian on own'],
  ],
])('a test server gets %s', ([, { host, guests = [], preferences, ...parts }, expected]) => {
  const servers = guests.map((more, i) => server(`s${i}`, 'hv2', more));
  const hypervisors = [hypervisor('hv1', host), ...HOSTS.slice(1)];

  const choices = chooseTestServers({ ...PARTS, ...parts }, { hypervisors, servers }, 'hv1', preferences);

  expect(choices.map(describeChoice)).toEqual(expected);
});

const UNTRIED = { untriedStarts: { code: 'no-image' }, bootedImages: [] } as const;
const TRIED = { bootedImages: ['debian'] };

it.for([
  ['no host has made the test', [['51', {}]], false],
  [
    'no ring host has started one',
    [
      ['51', UNTRIED],
      ['51', UNTRIED],
      ['51', {}],
    ],
    true,
  ],
  [
    'one ring host has started one',
    [
      ['51', TRIED],
      ['51', UNTRIED],
    ],
    false,
  ],
  [
    'only an earlier trial has started one',
    [
      ['50', TRIED],
      ['51', UNTRIED],
    ],
    true,
  ],
  [
    'a later trial has started one',
    [
      ['50', UNTRIED],
      ['51', TRIED],
    ],
    false,
  ],
] as const)('whether starts are untried if %s', ([, tests, isUntried]) => {
  const machines = tests.map(([kernel, result], since) => {
    const boot = {
      kernel,
      kind: 'hypervisor',
      since,
      run: '',
      services: [],
      crashes: [],
      ...result,
    } as const;
    return [`hv${since}`, { boot }] as const;
  });

  expect(findUntriedTrial(Object.fromEntries(machines)) !== undefined).toBe(isUntried);
});

it('a failure is compared only on hypervisors that lack the update, are in service, have the disk, and may be changed', () => {
  const inside = { aggregates: ['pilot'] };
  const hosts = [
    hypervisor('unlike', { ...inside, properties: ['type=big'] }),
    ...['hv1', 'updated', 'claimed', 'like'].map((name) => hypervisor(name, inside)),
    hypervisor('disabled', { ...inside, disabled: '' }),
    hypervisor('down', { ...inside, up: false }),
    hypervisor('outside'),
    hypervisor('small disk', { ...inside, ...SMALL_DISK }),
  ];
  const boot = {
    kernel: '6.1.0-51',
    kind: 'hypervisor',
    since: 0,
    run: '',
    services: [],
    crashes: [],
  } as const;
  const comparison = {
    name: 'hv1',
    update: boot,
    machines: { updated: { boot } },
    armed: inside,
    claimed: ['claimed'],
    freeDiskGb: 60,
  };

  expect(listHostsToCompare(hosts, comparison)).toEqual(['like', 'unlike']);
});

it.for([
  [
    undefined,
    true,
    "The first hypervisors with an update would start a test server in Nightshift's own project (option canary).",
  ],
  [
    { timeoutSeconds: 1 },
    true,
    "Each rebooted hypervisor would start a test server in Nightshift's own project (option canary).",
  ],
  [false, true, undefined],
  [undefined, { projects: ['pilot'] }, undefined],
] as const)('the dry run with canary %j and armed %j says: %s', ([canary, armed, text]) => {
  expect(testServerSections({ canary, rings: [{ hypervisors: 2 }, 'all'] }, armed)[0]?.text).toBe(text);
});

it.for([
  ['2027-01-06', []],
  ['2027-01-05', [{ text: 'Starts are untried, because Glance has no suitable public image for UEFI.' }]],
] as const)('untried starts that were mailed on %s are mailed again only after a week', ([night, items]) => {
  const news = { untried: { code: 'no-image', firmware: 'UEFI' }, failed: [] } as const;

  expect(
    listStartRemarks(news, { date: '2027-01-12', mailed: { 'starts are untried': night } }).items,
  ).toEqual(items);
});

it.for([
  [PARTS, { result: 'ok', detail: 'starts can be tried with debian' }],
  [
    { ...PARTS, freeQuota: { ...DEFAULT_QUOTA, servers: 0 } },
    {
      result: 'skipped',
      detail: "Starts are untried, because Nightshift's project has no quota for a test server",
    },
  ],
  [
    { ...PARTS, images: [] },
    { result: 'skipped', detail: 'Starts are untried, because Glance has no suitable public image' },
  ],
] as const)('check-config says whether starts can be tried (%#)', async ([parts, connection]) => {
  const cloud = new FakeCloud(HOSTS);
  cloud.testServerParts = async () => parts;

  expect(await checkTestServer(cloud, 'hv1', { canary: undefined, armed: true })).toMatchObject(connection);
});

it('gives a test server that the site describes the usual ten minutes to boot', () => {
  expect(verificationSettings.canary.parse({ image: 'cirros' })).toMatchObject({ timeoutSeconds: 600 });
});
