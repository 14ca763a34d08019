/** Only a host that has shown a guest counts as occupied. */
import { expect, it } from 'vitest';
import { findOccupied } from '../../../../../src/modules/hypervisors/drain/steps/find-occupied.ts';

const AT = '2027-01-12T22:00:00.000Z';
const EMPTY = { hypervisor: 'hv1', from: AT, to: AT, servers: [], allocations: [], migrations: [] };

function search(run: () => Promise<object>) {
  const clients = { cloud: { occupancy: async () => EMPTY }, host: () => ({ run }) };
  const fleet = { hypervisors: [{ name: 'hv1', up: true }], servers: [] };
  const scope = { signal: new AbortController().signal };
  return findOccupied(clients as never, scope as never, {
    fleet: fleet as never,
    suspects: ['hv1'],
    listDomains: 'virsh list --name',
  });
}

it('finds a host that runs a guest which Nova does not know', async () => {
  const stdout = 'domain:stray\ndomains_exit=0\nprocesses=1\n';

  expect(await search(async () => ({ exit: 0, stdout, stderr: '' }))).toEqual({
    hv1: { code: 'occupied', facts: { finding: expect.stringContaining('stray') } },
  });
});

it('does not call a host occupied that does not answer', async () => {
  expect(await search(() => Promise.reject(new Error('connect ETIMEDOUT')))).toEqual({});
});
