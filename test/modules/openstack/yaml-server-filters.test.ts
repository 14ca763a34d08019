/** The filters of `from: servers` against the simulated cloud: what they select, and what Nova is asked. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { Clients } from '../../../src/context.ts';
import { listTargetCandidates } from '../../../src/core/yaml-jobs/targets/target-sources.ts';
import {
  filterCandidates,
  targetsSchema,
  unknownLabels,
} from '../../../src/core/yaml-jobs/targets/targets.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import type { Cloud } from '../../../src/modules/openstack/fleet/cloud.ts';
import { createServer } from '../../../src/simulation/cloud/servers.ts';
import { eventually } from '../../support/engine.ts';
import { openTestSimulator, type TestSimulator } from '../../support/simulator.ts';

const OLD_IMAGE = '0a1b2c3d-0000-4000-8000-000000000001';
const VALUES = new Map([['options.none', []]]);

let simulated: TestSimulator;
let cloud: Cloud;
/** The filters of each list of servers that Nova was asked for. */
const lists: string[] = [];

beforeAll(async () => {
  simulated = await openTestSimulator({ aggregates: { canary: ['hv01', 'hv02'] } });
  const { world, inProcess } = simulated.simulator;
  const { id: userId, projectId } = world.state.users[0]!;
  const add = (name: string, host: string, flavor: string) =>
    createServer(world, { name, projectId, userId, flavor, metadata: {} }, host);
  add('a', 'hv01', 'm1.small');
  add('b', 'hv02', 'm1.medium');
  const [old, volume] = [add('old', 'hv03', 'm1.small'), add('volume', 'hv03', 'm1.small')];
  Object.assign(old, { source: { kind: 'image', id: OLD_IMAGE, properties: {} } });
  Object.assign(volume, { source: { kind: 'volume', id: 'v1', properties: {} } });
  await eventually(
    'the servers to run',
    async () => (await simulated.cloud.allServers({ statuses: ['ACTIVE'] })).length === 4,
  );
  old.vmState = 'stopped';
  cloud = openStackCloud(simulated.settings, (request) => {
    const { pathname, search } = new URL(request.url);
    if (pathname.endsWith('/servers/detail')) lists.push(search.replace(/^\?all_tenants=1&?/, ''));
    return inProcess.exchange(request);
  });
});
afterAll(() => simulated.close());

async function select(filters: object, from: Cloud = cloud): Promise<string> {
  lists.length = 0;
  const targets = targetsSchema('servers').parse({ from: 'servers', ...filters });
  const candidates = await listTargetCandidates({ cloud: from } as Clients, targets, VALUES);
  return filterCandidates(candidates, targets, VALUES)
    .map(({ target }) => target.name)
    .join(' ');
}

it.each([
  [{ hypervisor: 'hv03.site.example' }, 'old volume', ['host=hv03']],
  [{ aggregate: 'canary' }, 'a b', ['host=hv01', 'host=hv02']],
  [{ aggregate: '!canary' }, 'old volume', ['']],
  [{ aggregate: 'canary', flavor: 'm1.small' }, 'a', ['host=hv01', 'host=hv02']],
  [{ image: OLD_IMAGE }, 'old', [`image=${OLD_IMAGE}`]],
  [{ image: 'image-0a1b2c3d', status: 'SHUTOFF' }, 'old', [`image=${OLD_IMAGE}&status=SHUTOFF`]],
  [{ image: '!debian-12' }, 'old volume', ['']],
  [{ status: ['ERROR', 'SHUTOFF'] }, 'old', ['status=ERROR', 'status=SHUTOFF']],
  [{ flavor: 'g1.gpu' }, '', ['']],
  [{ hypervisor: '{{ options.none }}' }, '', []],
])('the filter %j selects "%s" with the lists %j', async (where, names, asked) => {
  expect(await select({ where })).toBe(names);
  expect(lists.toSorted()).toEqual(asked);
});

it.each([
  ['hypervisor', 'hv03', 'no hypervisor "hv03". Did you mean "hv03.site.example"?'],
  ['aggregate', 'canery', 'no aggregate "canery". Did you mean "canary"?'],
  ['flavor', 'm1.smal', 'no flavor "m1.smal". Did you mean "m1.small"?'],
  ['status', 'STOPPED', 'no status "STOPPED"'],
  ['image', 'debian-21', 'no image "debian-21"'],
  ['image', OLD_IMAGE.replace(/1$/, '2'), 'no image'],
])('refuses the unknown %s %s, also as an exclusion', async (key, word, error) => {
  for (const filters of [
    { where: { [key]: word } },
    { where: { [key]: `!${word}` } },
    { except: { [key]: word } },
  ])
    await expect(select(filters)).rejects.toThrow(error);
});

it('selects the servers of an image and a flavor that have been deleted', async () => {
  const withoutThem = { ...cloud, imagesCalled: async () => [], flavorNames: async () => [] };
  expect(await select({ where: { image: OLD_IMAGE, flavor: 'm1.small' } }, withoutThem)).toBe('old');
});

it.each<{ name: string } & Record<string, string>>([
  { name: 'ubuntu:24.04' },
  { name: 'shared-by-a-user', visibility: 'community' },
])('finds the image %j by its name', async (properties) => {
  const old = Object.values(simulated.simulator.world.state.servers).find(({ name }) => name === 'old')!;
  const { source } = old;
  old.source = { kind: 'image', id: OLD_IMAGE, properties };
  onTestFinished(() => void Object.assign(old, { source }));

  expect(await select({ where: { image: properties.name } })).toBe('old');
});

it('refuses a name that several images have', async () => {
  const withNamesakes = { ...cloud, imagesCalled: async () => ['i1', 'i2'] };
  await expect(select({ where: { image: 'debian' } }, withNamesakes)).rejects.toThrow('by ID: i1 and i2');
});

it('does not claim that no server has a tag, if it has listed only some servers', async () => {
  const targets = targetsSchema('servers').parse({
    from: 'servers',
    where: { status: 'SHUTOFF', tag: 'web' },
  });
  const candidates = await listTargetCandidates({ cloud } as Clients, targets, VALUES);
  expect(unknownLabels(candidates, targets, VALUES)).toEqual([
    'No server that is in status SHUTOFF has the tag "web".',
  ]);
});
