/** A fleet file with unknown keys still loads, and each of them causes one warning. */
import { expect, it } from 'vitest';
import { parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';

const SIZE = { vcpus: 4, ramMb: 8192, diskGb: 40 };

it.for([
  [{}, {}, []],
  [{ note: 'x' }, {}, ['f.json: the unknown key "note" of the file is ignored']],
  [
    {},
    { moveable: false },
    ['f.json: the unknown key "moveable" of servers[0] and 1 other entry is ignored. Did you mean movable?'],
  ],
  [
    {},
    { gpus: 1, project: 'p' },
    ['f.json: the unknown key "gpus" of servers[0] and 1 other entry is ignored'],
  ],
] as const)('warns of %j in the file and of %j in its servers', ([ofFile, ofServers, expected]) => {
  const servers = ['a', 'b'].map((id) => ({ id, hypervisor: 'n1', ...SIZE, ...ofServers }));
  const file = { format: 'fleet/1', name: 'lab', hypervisors: [{ name: 'n1', ...SIZE }], servers, ...ofFile };
  const warnings: string[] = [];

  const fleet = parseFleet(JSON.stringify(file), 'f.json', (warning) => warnings.push(warning));

  expect([fleet.servers.length, warnings]).toEqual([2, expected]);
});
