/** The preview of a claim names the hypervisors whose servers need its room. Each hypervisor has 100 GiB. */
import { expect, it } from 'vitest';
import { describeMissingRoom } from '../../../../../src/modules/hypervisors/outlook/fleet/claimed-room.ts';

function previewClaimOfHv1(usedGb: readonly number[], seenOfHv1 = {}) {
  const size = (gb: number) => ({ vcpus: 0, ramMb: gb * 1024, diskGb: 0 });
  const names = usedGb.map((_, i) => `hv${i + 1}.example.org`);
  const observed = new Map(names.map((name, i) => [name, { seen: { up: true, ...(i === 0 && seenOfHv1) } }]));
  const loads = new Map(
    names.map((name, i) => [name, { at: 0, servers: 1, capacity: size(100), used: size(usedGb[i]!) }]),
  );
  return describeMissingRoom('hv1', observed, loads);
}

it('names the hypervisors that could be drained only with the claimed room', () => {
  expect(previewClaimOfHv1([0, 80, 60])).toMatch(
    /100(\.0)? GiB of free memory on hv1.*the servers of hv2.example.org and hv3.example.org fit nowhere else/,
  );
});

it.each([
  ['the others have room', [0, 40, 40], {}],
  ['its room would not be enough', [95, 80, 60], {}],
  ['it is disabled', [0, 80, 60], { disabled: 'repair' }],
  ['it is down', [0, 80, 60], { up: false }],
])('says nothing if %s', (_, usedGb, seen) => {
  expect(previewClaimOfHv1(usedGb, seen)).toBeUndefined();
});
