/** The load of a hypervisor follows the moves since the cloud was last read. */
import { expect, it } from 'vitest';
import {
  listMissedChanges,
  presentLoad,
  withChange,
} from '../../../../src/modules/hypervisors/tables/present-load.ts';
import type { LoadChange } from '../../../../src/modules/hypervisors/tables/servers.ts';

const SIZE = { vcpus: 2, ramMb: 4096, diskGb: 10 };
const LOAD = { at: 10, servers: 1, capacity: SIZE, used: SIZE };
const change = (kind: LoadChange['kind'], at = 20): LoadChange => ({
  id: 'a',
  at,
  kind,
  listedOn: 'hv1',
  size: SIZE,
});

it.each([
  [['left'], 0],
  [['arrived'], 2],
  [['left', 'arrived'], 1],
  [['arrived', 'left', 'arrived'], 2],
] as const)('after a server has %j, it counts %i', (kinds, servers) => {
  const load = kinds.reduce((before, kind) => withChange(before, change(kind)), LOAD);

  expect(presentLoad(load)).toMatchObject({ servers, used: { vcpus: 2 * servers, ramMb: 4096 * servers } });
});

it.each([
  ['left', 20, true, true],
  ['left', 20, false, false],
  ['arrived', 20, false, true],
  ['arrived', 20, true, false],
  ['arrived', 12, false, false],
] as const)(
  'a server has %s at %i, and a reading from 15 lists it: %s. The change stays: %s',
  (kind, at, isListed, stays) => {
    const reading = { at: 15, servers: isListed ? [{ id: 'a' }] : [] };

    expect(listMissedChanges(withChange(LOAD, change(kind, at)), reading) !== undefined).toBe(stays);
  },
);
