/** The load and the list of a hypervisor follow the moves since the cloud was last read. */
import { expect, it } from 'vitest';
import { mergeList, mergeLoad, withChange } from '../../../../src/modules/hypervisors/tables/change-load.ts';
import type { HypervisorLoad, LoadChange } from '../../../../src/modules/hypervisors/tables/servers.ts';

const SIZE = { vcpus: 2, ramMb: 4096, diskGb: 10 };
const LOAD: HypervisorLoad = { at: 10, servers: 1, capacity: SIZE, used: SIZE };
const SERVER = { id: 'a', name: 'a', projectId: 'p', status: 'ACTIVE', ...SIZE };
const change = (kind: LoadChange['kind'], at = 20): LoadChange => ({ id: 'a', at, kind, size: SIZE });

it.each([
  [['left'], 0],
  [['arrived'], 2],
  [['arrived', 'arrived'], 2],
  [['left', 'arrived'], 1],
  [['arrived', 'left', 'arrived'], 2],
] as const)('after a server has %j, it counts %i', (kinds, servers) => {
  const load = kinds.reduce((before, kind) => withChange(before, change(kind)), LOAD);

  expect(load).toMatchObject({ servers, used: { vcpus: 2 * servers, ramMb: 4096 * servers } });
});

it.each([
  ['left', 20, true, 0],
  ['left', 20, false, 0],
  ['left', 12, true, 1],
  ['arrived', 20, false, 1],
  ['arrived', 20, true, 1],
  ['arrived', 12, false, 0],
] as const)(
  'a server has %s at %i, and a reading from 15 lists it: %s. The list and the load then have %i',
  (kind, at, isListed, count) => {
    const reading = { at: 15, servers: isListed ? [SERVER] : [] };
    const [load, list] = [
      withChange(LOAD, change(kind, at)),
      kind === 'left' ? [] : [{ ...SERVER, changedAt: at }],
    ];

    expect([mergeList(list, reading, load).length, mergeLoad(load, reading, LOAD).servers]).toEqual([
      count,
      count,
    ]);
  },
);

it.each([
  [20, 'SHUTOFF'],
  [12, 'ACTIVE'],
])(
  'a server was shut down at %i, and a reading from 15 has it running. It is then %s',
  (changedAt, status) => {
    const stored = [{ ...SERVER, status: 'SHUTOFF', changedAt }];

    expect(mergeList(stored, { at: 15, servers: [SERVER] }, LOAD)).toMatchObject([{ status }]);
  },
);
