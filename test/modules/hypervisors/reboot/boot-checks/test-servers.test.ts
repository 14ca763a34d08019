import { expect, it } from 'vitest';
import {
  listStartRemarks,
  testServerSections,
} from '../../../../../src/modules/hypervisors/campaign/reports/start-news.ts';
import { checkTestServer } from '../../../../../src/modules/hypervisors/clients/check-test-server.ts';
import { verificationSettings } from '../../../../../src/modules/hypervisors/options/verification-options.ts';
import {
  chooseTestServers,
  listHostsToCompare,
} from '../../../../../src/modules/hypervisors/reboot/boot-checks/test-servers.ts';
import { hypervisor, server } from '../../../../support/builders.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';

const part = (id: string, ramMb = 0, diskGb = 0) => ({ id, name: id, ramMb, diskGb });
const PARTS = {
  images: [
    { ...part('newest'), firmware: 'BIOS' },
    { ...part('debian', 0, 10), firmware: 'BIOS' },
    { ...part('windows', 4096, 40), firmware: 'UEFI' },
  ],
  flavors: [part('large', 8192, 80), part('tiny', 512, 10), part('diskless', 2048), part('small', 1024, 5)],
} as const;
const HOSTS = [hypervisor('hv1'), hypervisor('hv2'), hypervisor('hv3', { properties: ['type=big'] })];
const large = { flavor: { name: 'large', vcpus: 1 } };

it.for([
  ['the newest image in an empty cloud', [], {}, ['newest on small']],
  [
    'the most used image, and a flavor that holds it',
    [['hv2', { image: 'debian' }]],
    {},
    ['debian on diskless'],
  ],
  ['a flavor that like hosts carry', [['hv2', large]], {}, ['newest on large']],
  [
    'one for each firmware in use',
    [
      ['hv2', {}],
      ['hv2', { usesUefi: true }],
    ],
    {},
    ['newest on small', 'windows on large'],
  ],
  ['no firmware that nobody uses', [['hv2', { usesUefi: true }]], {}, ['windows on large']],
  ['a written image, even a private one', [['hv2', { usesUefi: true }]], { image: 'own' }, ['own on small']],
  ['a written flavor', [], { flavor: 'own' }, ['newest on own']],
] as const)('a test server gets %s', ([, guests, written, expected]) => {
  const servers = guests.map(([on, more], i) => server(`s${i}`, on, more));

  const specs = chooseTestServers(PARTS, { hypervisors: HOSTS, servers }, 'hv1', written);

  expect(specs.map((spec) => ('code' in spec ? spec.code : `${spec.image} on ${spec.flavor}`))).toEqual(
    expected,
  );
});

it('a firmware stays untried without an image or a flavor', () => {
  const servers = [server('a', 'hv2'), server('b', 'hv2', { usesUefi: true })];
  const parts = { images: PARTS.images.slice(0, 1), flavors: [part('tiny', 512)] };

  expect(chooseTestServers(parts, { hypervisors: HOSTS, servers }, 'hv1')).toEqual([
    { code: 'no-flavor', firmware: 'BIOS' },
    { code: 'no-image', firmware: 'UEFI' },
  ]);
});

it('a failure is compared only on hypervisors that lack the update, are in service, and may be changed', () => {
  const inside = { aggregates: ['pilot'] };
  const hosts = [
    hypervisor('unlike', { ...inside, properties: ['type=big'] }),
    ...['hv1', 'updated', 'claimed', 'like'].map((name) => hypervisor(name, inside)),
    hypervisor('disabled', { ...inside, disabled: '' }),
    hypervisor('down', { ...inside, up: false }),
    hypervisor('outside'),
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
  ['2027-01-05', [{ text: 'Starts are untried, because Glance has no public image for UEFI.' }]],
] as const)('untried starts that were mailed on %s are mailed again only after a week', ([night, items]) => {
  const news = { untried: { code: 'no-image', firmware: 'UEFI' }, failed: [] } as const;

  expect(
    listStartRemarks(news, { date: '2027-01-12', mailed: { 'starts are untried': night } }).items,
  ).toEqual(items);
});

it.for([
  [PARTS, { result: 'ok', detail: 'starts can be tried with newest' }],
  [
    { ...PARTS, images: [] },
    { result: 'skipped', detail: 'Starts are untried, because Glance has no public image' },
  ],
] as const)('check-config says whether starts can be tried (%#)', async ([parts, connection]) => {
  const cloud = new FakeCloud(HOSTS);
  cloud.testServerParts = async () => parts;

  expect(await checkTestServer(cloud, 'hv1', { canary: undefined, armed: true })).toMatchObject(connection);
});

it('gives a test server that the site describes the usual ten minutes to boot', () => {
  expect(verificationSettings.canary.parse({ image: 'cirros' })).toMatchObject({ timeoutSeconds: 600 });
});
