/** Target selection from servers, hypervisors and inventories: filters, addresses and held targets. */

import { describe, expect, it } from 'vitest';
import type { Armed } from '../../../../src/common/dry-run.ts';
import type { Clients } from '../../../../src/context.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { hostsOfFile, mergeHosts } from '../../../../src/core/hosts/host-inventory.ts';
import type { Definition } from '../../../../src/core/yaml-jobs/definition.ts';
import { checkChosenHosts } from '../../../../src/core/yaml-jobs/targets/select-targets.ts';
import { listTargetCandidates } from '../../../../src/core/yaml-jobs/targets/target-sources.ts';
import {
  chooseTargets,
  filterCandidates,
  targetsSchema,
} from '../../../../src/core/yaml-jobs/targets/targets.ts';
import type { Cloud } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, server } from '../../../support/builders.ts';

const HOSTS = hostsOfFile('site', {
  hosts: {
    web1: { groups: ['web'], tags: ['prod', 'eu'] },
    web2: { groups: ['web'], tags: ['prod', 'canary'] },
    db1: { address: '192.0.2.1', groups: ['db'], tags: ['eu'], vars: { role: 'main', password: 'hunter2' } },
  },
});
const SERVERS = [
  { id: 'a', name: 'app', metadata: { role: 'web' }, addresses: ['10.0.0.5', '192.0.2.5', '2001:db8::5'] },
  { id: 'b', name: 'same-name' },
  { id: 'c', name: 'same-name', projectId: 'p2' },
  { id: 'd', name: '-rf', projectId: 'p2' },
  { id: 'e', name: 'off', status: 'SHUTOFF' },
].map((own) => ({ ...server(own.id, 'hv03'), projectId: 'p1', addresses: ['10.0.0.9'], ...own }));
const cloud = {
  hypervisors: async () => [hypervisor('hv03'), hypervisor('compute-0001.cloud.example.org')],
  allServers: async () => SERVERS,
  projectNames: async () => ({ p1: 'alpha' }),
  projects: async () => ({ names: { p1: 'alpha' }, isComplete: true }),
} as unknown as Cloud;
const VALUES = new Map<string, Json>([
  ['options.both', ['web1', 'db1']],
  ['options.none', []],
  ['options.sign', '!web1'],
]);

async function choose(from: string, more: object, armed: Armed = true, site: Cloud = cloud) {
  const targets = targetsSchema(from).parse({ from, ...more });
  const clients: Partial<Clients> = { cloud: site, armed, inventory: async () => HOSTS };
  const candidates = await listTargetCandidates(clients as Clients, targets, VALUES);
  return chooseTargets(filterCandidates(candidates, targets, VALUES), armed, ['role']);
}

it.each([
  ['hosts', { where: { group: 'web', tag: '!canary' } }, 'web1'],
  ['hosts', { where: { tag: ['canary', 'eu'] } }, 'db1 web1 web2'],
  ['hosts', { where: { tag: ['prod', '&eu'] } }, 'web1'],
  ['hosts', { where: { vars: { role: '!main' } } }, 'web1 web2'],
  ['hosts', { except: { group: 'web', tag: 'eu' } }, 'db1 web2'],
  ['hosts', { except: [{ group: 'db' }, { name: '*2' }] }, 'web1'],
  ['hosts', { where: { name: '!{{ options.both }}' } }, 'web2'],
  ['hosts', { where: { name: '{{ options.none }}' } }, ''],
  ['hosts', { where: { name: '{{ options.sign }}' } }, ''],
  ['hypervisors', { where: { name: '!compute*' } }, 'hv03'],
  ['hypervisors', { where: { name: `${'*'.repeat(30)}.com` } }, ''],
  ['servers', { where: { project: 'alpha' } }, 'app b'],
  ['servers', { where: { project: 'p2' } }, 'c d'],
  ['servers', { where: { metadata: { role: 'web' } } }, 'app'],
])('selecting target hosts from %s with the filter %j gives "%s"', async (from, filters, names) => {
  expect((await choose(from, filters)).order.map(({ name }) => name).join(' ')).toBe(names);
});

describe('a cloud server as a target', () => {
  it.each([
    [{}, '192.0.2.5'],
    [{ address: '10.*' }, '10.0.0.5'],
  ])(
    'with the settings %j, connects to a server at the address %s, and looks up its host key by server ID',
    async (more, address) => {
      expect((await choose('servers', more)).order[0]?.access).toEqual({ address, keyName: 'a' });
    },
  );

  it('skips a server that is not running or is outside the projects that the job is allowed to change', async () => {
    expect((await choose('servers', {}, { projects: ['alpha'] })).held).toEqual([
      { name: 'c', why: 'not armed (outside project alpha)' },
      { name: 'd', why: 'not armed (outside project alpha)' },
      { name: 'off', why: 'the server status is SHUTOFF' },
    ]);
  });
});

describe('an inventory host', () => {
  it('the journal records only the host variables that the job uses', async () => {
    expect((await choose('hosts', {})).order[0]?.vars).toEqual({ role: 'main' });
  });

  const withEntry = (db1: object) => mergeHosts([...HOSTS, ...hostsOfFile('lab', { hosts: { db1 } })]);

  it('joins the entries of a host that is listed in two inventories', () => {
    expect(withEntry({ groups: ['lab'] })[2]).toMatchObject({
      groups: ['db', 'lab'],
      access: { address: '192.0.2.1' },
    });
  });

  it.each([
    [{ group: 'web' }, [undefined, undefined], []],
    [{ inventory: 'lab' }, ['192.0.2.2'], []],
    [{ group: 'db' }, ['192.0.2.1'], []],
    [{ inventory: 'lab', group: 'db' }, [], []],
    [{}, [undefined, undefined], ['db1']],
  ])(
    'if two inventories give a name different addresses, the filter %j selects the addresses %j and skips %j',
    async (where, addresses, skipped) => {
      const targets = targetsSchema('hosts').parse({ from: 'hosts', where });
      const clients = { inventory: async () => withEntry({ address: '192.0.2.2' }) } as unknown as Clients;
      const matching = filterCandidates(
        await listTargetCandidates(clients, targets, VALUES),
        targets,
        VALUES,
      );
      const { order, held } = chooseTargets(matching, true, []);

      expect(order.map(({ access }) => access?.address)).toEqual(addresses);
      expect(held.map(({ name }) => name)).toEqual(skipped);
    },
  );
});

it.each([
  ['web1:9100', true],
  ['192.0.2.1:9100', true],
  ['[2001:db8::7]:9100', true],
  ['192.0.2.9:9100', false],
  ['web9:9100', false],
])('the label %s of a monitoring system names exactly one host: %s', async (label, isAccepted) => {
  const shared = { address: '192.0.2.9' };
  const more = hostsOfFile('lab', { hosts: { v6: { address: '2001:db8::7' }, a: shared, b: shared } });
  const targets = targetsSchema('hosts').parse({ from: 'hosts' });
  const checked = checkChosenHosts(
    { inventory: async () => [...HOSTS, ...more] } as unknown as Clients,
    { name: 'job', targets, options: {} } as Definition,
    { onlyHosts: [label] },
  );

  expect(
    await checked.then(
      () => true,
      () => false,
    ),
  ).toBe(isAccepted);
});

it.each([
  [['alpha'], ''],
  [['alpha', 'p2'], 'c d'],
])('if two projects are named alpha, a job that is armed for %j works on "%s"', async (projects, chosen) => {
  const names = { p1: 'alpha', p2: 'alpha' };
  const site = {
    ...cloud,
    projectNames: async () => names,
    projects: async () => ({ names, isComplete: true }),
  };

  const { order, held } = await choose('servers', {}, { projects }, site);

  expect(order.map(({ name }) => name).join(' ')).toBe(chosen);
  expect(held).toContainEqual({
    name: 'app',
    why: expect.stringContaining('several projects are named alpha'),
  });
});
