/** The next steps in the report of a drain. */
import { expect, it } from 'vitest';
import { describeMaintenance } from '../../../../../src/modules/hypervisors/reboot/maintenance/maintenance-report.ts';

it('leads from "Change the end time" to the form that changes the end, and not to the one that ends it', () => {
  const { sections } = describeMaintenance(
    {
      hypervisor: 'hv1',
      name: 'rack-a',
      run: 'drain-hypervisor~1',
      by: 'kim',
      reason: 'new cables',
      state: 'empty',
      stage: 'ready',
      from: null,
      until: Date.parse('2027-01-16T18:00Z'),
      problem: null,
    },
    'UTC',
  );

  expect(sections.at(-1)?.items?.[0]?.actions).toMatchObject([
    { command: 'nightshift undrain hv1', path: '/do/undrain?hypervisor=hv1&job=drain-hypervisor' },
    {
      command: 'nightshift undrain rack-a --at TIME',
      path: '/do/maintenance-end?hypervisor=rack-a&job=drain-hypervisor',
    },
  ]);
});
