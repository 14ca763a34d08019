/** The hypervisors that `status` names after the counts of the standing rule. */
import { expect, it } from 'vitest';
import { describeExceptions } from '../../../../../src/modules/hypervisors/outlook/fleet/fleet-outlook.ts';
import type { HypervisorStatus } from '../../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';

it('calls only those hypervisors unknown that the rule has counted as unknown', () => {
  const counted = ['unknown', 'due', 'overdue', 'up-to-date'].map((state, i) => ({
    name: `hv${i + 1}`,
    state,
  }));
  const hypervisors = counted.map(
    ({ name }) =>
      ({ name, state: 'up-to-date', label: 'unknown', obstacles: [] }) as unknown as HypervisorStatus,
  );

  expect(describeExceptions(hypervisors, counted)).toBe('hv1 is in an unknown state.');
});
