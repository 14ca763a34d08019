/** The test servers of a trial, with the daemon in simulated time. The first ring has two of the three hypervisors. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { handbackDir, handbackIn } from '../../../../src/core/installation/handback.ts';
import { newServer, purgeServer, settleOn } from '../../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

const KERNEL = `kernel ${NEW_KERNEL}`;
const NIGHT_MS = 4 * HOUR_MS;
const UEFI = { kind: 'image', id: 'uefi-1', properties: { hw_firmware_type: 'uefi' } } as const;
const DEFAULT_QUOTA = { instances: 10, cores: 20, ram: 51_200 };
const LEFTOVER = 'nightshift-canary-reboot-hypervisors~20270111T223000Z~hv1';

async function openSite(
  options: Record<string, Json> = {},
  fleet?: { hypervisors: object[]; servers: object[] },
) {
  const campaign = {
    armed: true,
    schedule: '30 22 * * *',
    window: 'nightly',
    options: { pollMs: 20_000, ...options },
  };
  const site = await openDaemonSite({
    hosts: 3,
    fleet,
    jobs: { 'reboot-hypervisors': campaign },
  });
  const { state } = site.world;
  const admin = state.users.find(({ role }) => role === 'admin')!;
  const project = Object.assign(state.projects.find(({ id }) => id === admin.projectId)!, {
    quota: DEFAULT_QUOTA,
  });
  return Object.assign(site, {
    project,
    /** The line of `status` about starts, with the key of its section. */
    untriedInStatus: async () =>
      (await site.status()).sections.flatMap(({ key, items = [] }) =>
        items.filter((item) => JSON.stringify(item).includes('untried')).map(({ text }) => [key, text]),
      ),
    faults: state.faults,
    /** The hypervisors on which a test server has run. */
    starts: () => site.events('server came').map(({ hypervisor }) => hypervisor),
    testServers: () => Object.values(state.servers).filter(({ name }) => name.startsWith('nightshift-')),
    mails: () => site.mailsToOperators().map(({ text }) => text.replaceAll(/\s+/g, ' ')),
    files: () => readdirSync(join(site.stateDir, 'handback')),
  });
}

type Site = Awaited<ReturnType<typeof openSite>>;

/** Calls `act` for each test server that has begun to run. */
function onStart(
  { world }: Site,
  act: (server: NonNullable<ReturnType<Site['world']['server']>>) => void,
): void {
  const record = world.record.bind(world);
  world.record = (event) => {
    record(event);
    if (event.what === 'server came') act(world.server(event.server)!);
  };
}

function silence(server: Parameters<Parameters<typeof onStart>[1]>[0]): void {
  server.domain!.ailment = { what: 'guests do not boot', from: 0 };
}

describe('a good update', () => {
  it('starts a server for each firmware on the ring hosts only, and says nothing about it', async () => {
    const site = await openSite();
    site.world.server('web-hv3-0')!.source = UEFI;
    const images: (string | undefined)[] = [];
    onStart(site, ({ source }) => void images.push(source?.id));

    await site.skip(DAY_MS + NIGHT_MS);

    const [first, second] = site.events('booted').map(({ hypervisor }) => hypervisor);
    expect(site.starts()).toEqual([first, first, second, second]);
    expect(images).toEqual([undefined, UEFI.id, undefined, UEFI.id]);
    expect([site.patched().length, site.testServers(), site.files()]).toEqual([3, [], []]);
    expect(site.mails().join()).not.toMatch(/untried|nightshift-canary/);
    expect(await site.untriedInStatus()).toEqual([]);
  });

  it('starts none if the option canary is false', async () => {
    const site = await openSite({ canary: false });

    await site.skip(NIGHT_MS);

    expect([site.patched().length, site.starts()]).toEqual([2, []]);
    expect(site.mails().join()).not.toContain('untried');
  });

  it('starts one on every host if the site has written the option canary, even without IDs or rings', async () => {
    const site = await openSite({ canary: {}, rings: [] });

    await site.skip(NIGHT_MS);

    expect([site.starts().toSorted(), site.testServers()]).toEqual([['hv1', 'hv2', 'hv3'], []]);
  });
});

it.for([
  ['ends each start in ERROR', { what: 'builds fail' }, {}],
  ['lets no guest boot', { what: 'guests do not boot' }, {}],
  ['lets no UEFI guest boot', { what: 'guests do not boot', isOnlyUefi: true }, {}],
  ['lets no guest of a written canary boot', { what: 'guests do not boot' }, { canary: {} }],
] as const)('an update that %s reaches one hypervisor', async ([, fault, options]) => {
  const site = await openSite(options);
  site.world.server('web-hv3-0')!.source = UEFI;
  site.faults.kernels = { [NEW_KERNEL]: fault };

  await site.skip(DAY_MS + NIGHT_MS);

  expect(site.patched()).toHaveLength(1);
  expect([site.disabled(), await site.openBreakers()]).toEqual([site.patched(), [KERNEL]]);
  expect(site.testServers()).toEqual([]);
  expect(site.mails().join()).toContain(`has failed twice on ${site.patched()[0]}, but booted on`);
  expect(site.mails().join()).toContain(`Needs attention ${site.patched()[0]} A test server of`);
});

/** Nobody uses the flavor with 2 GiB. */
async function openSiteWithTwoFlavors() {
  const size = { vcpus: 2, ramMb: 4096, diskGb: 10 };
  const names = ['hv1', 'hv2', 'hv3'];
  const hypervisors = names.map((name) => ({ name, vcpus: 96, ramMb: 131_072, diskGb: 3000 }));
  const usual = names.map((hypervisor) => ({ ...size, id: `web-${hypervisor}`, hypervisor }));
  const servers = [...usual, { ...size, id: 'small', hypervisor: 'hv1', ramMb: 2048 }];
  const site = await openSite({}, { hypervisors, servers });
  const [large, small] = ['web-hv1', 'small'].map((id) => site.world.flavorOf(site.world.server(id)!));
  purgeServer(site.world, 'small');
  return Object.assign(site, { large: large!, small: small! });
}

type Preparation = (site: Awaited<ReturnType<typeof openSiteWithTwoFlavors>>) => {
  image?: string;
  ramMb?: number;
};

/** Each prepares a cloud, and says what its test servers are made of. */
const ORDINARY_CLOUDS: Record<string, Preparation> = {
  'servers exceed the default quota'({ large }) {
    Object.assign(large, { vcpus: 24 });
    return {};
  },
  'the smallest flavor is refused'({ small }) {
    Object.assign(small, { aggregate: 'elsewhere' });
    return { ramMb: 4096 };
  },
  'the default zone is another one'({ world }) {
    world.state.defaultZone = 'az1';
    return {};
  },
  'servers boot from volumes, and the newest image is large'({ world }) {
    for (const flavor of world.state.flavors) Object.assign(flavor, { diskGb: 0 });
    for (const server of Object.values(world.state.servers))
      server.source = { kind: 'volume', id: `volume-${server.id}`, properties: {} };
    world.state.imageSizes = { windows: 80 };
    return {};
  },
  'all servers have an image that waits for metadata'({ world }) {
    for (const server of Object.values(world.state.servers))
      server.source = { kind: 'image', id: 'coreos', properties: { os_distro: 'fedora-coreos' } };
    return { image: 'coreos' };
  },
};

it.for(Object.keys(ORDINARY_CLOUDS))(
  'an update that lets no guest boot reaches one hypervisor if %s',
  async (story) => {
    const site = await openSiteWithTwoFlavors();
    const { image, ramMb = 2048 } = ORDINARY_CLOUDS[story]!(site);
    const started: unknown[] = [];
    onStart(site, (server) => void started.push([server.source?.id, site.world.flavorOf(server).ramMb]));
    site.faults.kernels = { [NEW_KERNEL]: { what: 'guests do not boot' } };

    await site.skip(NIGHT_MS);

    expect([site.patched().length, await site.openBreakers()]).toEqual([1, [KERNEL]]);
    expect(started).toEqual(Array.from({ length: 3 }, () => [image, ramMb]));
  },
);

it('an image that boots nowhere gives way to the next one, which the next hypervisor takes at once', async () => {
  const site = await openSite();
  site.world.state.imageSizes = { broken: 1 };
  site.world.server('web-hv3-0')!.source = { kind: 'image', id: 'broken', properties: {} };
  const images: string[] = [];
  onStart(site, (server) => {
    images.push(server.source?.id ?? 'debian');
    if (server.source?.id === 'broken') silence(server);
  });

  await site.skip(NIGHT_MS);

  expect(images).toEqual(['broken', 'broken', 'debian', 'debian']);
  expect([await site.openBreakers(), await site.untriedInStatus()]).toEqual([[], []]);
});

describe('status says that starts are untried', () => {
  it('after the round has ended, until the site turns the test off', async () => {
    const site = await openSite();
    site.world.state.imageSizes = { [site.world.state.image]: 11 };

    await site.skip(2 * DAY_MS + NIGHT_MS);

    expect([site.patched().length, site.starts()]).toEqual([3, []]);
    expect(await site.untriedInStatus()).toEqual([
      ['overview', expect.stringContaining('larger than 10 GiB')],
    ]);
    await site.reload({ jobs: { 'reboot-hypervisors': { options: { canary: false } } } });
    expect(await site.untriedInStatus()).toEqual([]);
  });

  it('until a night finds that the project has got its quota', async () => {
    const site = await openSite();
    site.project.quota = { ...DEFAULT_QUOTA, instances: 0 };
    await site.skip(DAY_MS + NIGHT_MS);
    expect(await site.untriedInStatus()).toEqual([['overview', expect.stringContaining('has no quota')]]);

    site.project.quota = DEFAULT_QUOTA;
    await site.skip(DAY_MS);

    expect(await site.untriedInStatus()).toEqual([]);
  });
});

it('a hypervisor returns, and its update goes on, once it can start a guest and is resumed', async () => {
  const site = await openSite();
  site.faults.kernels = { [NEW_KERNEL]: { what: 'builds fail' } };
  await site.skip(NIGHT_MS);
  const { run } = (await site.engine.control.row('reboots', site.disabled()[0]!)) as { run: string };

  site.faults.kernels = {};
  await site.engine.control.resume(run, { by: 'kim', why: 'downgraded libvirt' });
  await site.skip(HOUR_MS);

  expect([site.disabled(), await site.openBreakers(), site.testServers()]).toEqual([[], [], []]);
});

const INNOCENT: Record<string, { prepare: (site: Site) => void; says?: string }> = {
  'the public image is broken': {
    prepare: (site) => onStart(site, silence),
    says: 'also fails without the update',
  },
  'one start fails': {
    prepare: (site) => site.onEvent('server came', ({ server }) => silence(site.world.server(server)!)),
  },
  'the project has no quota': {
    prepare: ({ project }) => void Object.assign(project, { quota: { ...DEFAULT_QUOTA, cores: 0 } }),
    says: 'has no quota for a test server',
  },
  'the only image is private': {
    prepare({ world }) {
      const source = { kind: 'image', id: world.state.image, properties: { visibility: 'private' } } as const;
      world.server('web-hv1-0')!.source = source;
    },
    says: 'Glance has no suitable public image',
  },
  'the only image asks for a vTPM': {
    prepare({ world }) {
      const source = { kind: 'image', id: world.state.image, properties: { hw_tpm_version: '2.0' } } as const;
      const server = world.server('web-hv1-0')!;
      // A stopped server blocks no drain.
      Object.assign(server, { source, vmState: 'stopped' });
      world.run(server, { host: 'hv1', running: false });
    },
    says: 'Glance has no suitable public image',
  },
  'the ring hosts have no room': {
    prepare(site) {
      const plan = site.world.plan.bind(site.world);
      site.world.plan = (ms, what, of, wanted) => {
        if (what !== 'server built') return plan(ms, what, of, wanted);
        Object.assign(site.world.server(of)!, { vmState: 'error', task: null });
      };
    },
    says: 'No valid host was found',
  },
};

it.for(Object.keys(INNOCENT))('nothing stops if %s', async (story) => {
  const site = await openSite();
  const { prepare, says } = INNOCENT[story]!;
  prepare(site);

  await site.skip(DAY_MS + NIGHT_MS);

  expect([site.patched().length, site.disabled(), await site.openBreakers()]).toEqual([3, [], []]);
  expect(site.testServers()).toEqual([]);
  expect(site.mails().map((text) => text.includes('Starts are untried'))).toEqual([
    says !== undefined,
    false,
  ]);
  expect(site.mails()[0]).toContain(says ?? 'There is nothing to do');
});

describe('a crash', () => {
  it('of the daemon during a test stops nothing, and the server is deleted when it is back', async () => {
    const site = await openSite();
    onStart(site, (server) => site.starts().length === 1 && silence(server));
    while (site.starts().length === 0) await site.skip(2 * MINUTE_MS);

    expect(site.testServers()).toHaveLength(1);
    await site.stayDown(9 * HOUR_MS);
    await site.pass(10 * MINUTE_MS);
    expect([site.testServers(), site.files()]).toEqual([[], []]);

    await site.skip(2 * DAY_MS);
    expect([site.patched().length, site.disabled(), await site.openBreakers()]).toEqual([3, [], []]);
  });

  it('at the end of the test does not change its verdict', async () => {
    const site = await openSite();
    site.faults.kernels = { [NEW_KERNEL]: { what: 'builds fail' } };
    const killed = site.killAtEachStep(undefined, /^(?!.*"canary on)/);

    await site.skip(NIGHT_MS);

    expect([killed.size, site.patched().length, site.testServers()]).toEqual([1, 1, []]);
    expect([site.disabled(), await site.openBreakers()]).toEqual([site.patched(), [KERNEL]]);
  });

  it('that kills the run leaves no request to delete a test server that the daemon has deleted', async () => {
    const site = await openSite();
    const run = LEFTOVER.replace('nightshift-canary-', '');
    const { world } = site;
    const { id: userId, projectId } = world.state.users.find(({ role }) => role === 'admin')!;
    const { flavor } = world.server('web-hv1-0')!;
    settleOn(
      world,
      newServer(world, { userId, projectId, flavor, name: LEFTOVER, metadata: {} }),
      world.named('hv1').host,
    );
    await handbackIn(handbackDir(site.stateDir), run).write(`test server of ${run}`, ['# A test server']);

    await site.pass(MINUTE_MS);
    await site.skip(2 * MINUTE_MS);

    expect([site.testServers(), site.files()]).toEqual([[], []]);
  });

  it('that loses the run and its files leaves no test server for long, and spares the servers of others', async () => {
    const site = await openSite();
    const { world } = site;
    const admin = world.state.users.find(({ role }) => role === 'admin')!;
    const ours = { projectId: admin.projectId, userId: admin.id };
    const { flavor, projectId, userId } = world.server('web-hv1-0')!;
    const servers = [
      { ...ours, name: LEFTOVER },
      { ...ours, name: 'nightshift-canary-by-hand' },
      { ...ours, userId, name: LEFTOVER },
      { ...ours, projectId, name: LEFTOVER },
    ].map((spec) => newServer(world, { ...spec, flavor, metadata: { 'lab:delete': 'soft' } }));
    for (const server of servers) settleOn(world, server, world.named('hv1').host);
    await site.reload({ jobs: { 'reboot-hypervisors': { armed: true } } });

    await site.pass(10 * MINUTE_MS);
    expect(site.testServers()).toEqual(servers);

    await site.skip(HOUR_MS);
    await site.pass(10 * MINUTE_MS);
    expect(site.testServers()).toEqual(servers.slice(1));
  });
});

it("an owner's start that ends in ERROR on an updated hypervisor is mailed once, and stops nothing", async () => {
  const site = await openSite();
  const { world } = site;
  await site.skip(12 * HOUR_MS);
  const guest = site.patched().flatMap((name) => world.listedOn(world.named(name).host))[0]!;
  const { id: server, userId: user, projectId: project } = guest;
  world.state.actions.push({ server, action: 'reboot', request: 'req-1', user, project, at: world.now });
  Object.assign(guest, { vmState: 'error', updatedAt: world.now });

  await site.skip(2 * DAY_MS);

  const told = site
    .mails()
    .filter((text) => text.includes(`ended in ERROR after an update: ${guest.name} on`));
  expect([told.length, site.patched().length, await site.openBreakers()]).toEqual([1, 3, []]);
});
