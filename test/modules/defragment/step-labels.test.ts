/** The steps of this module's jobs have readable labels, which do not apply to other jobs. */

import { expect, it } from 'vitest';
import { stepLabeller } from '../../../src/core/actions/step-labels.ts';

it.each([
  ['defragment-hypervisors', 'plan', 'Plan the migrations'],
  ['defragment-hypervisors', 'check turn 1.2', 'Check that the next migrations are still valid'],
  ['defragment-hypervisors', 'gate before turn 1.2', 'Check the health of the cloud'],
  ['defragment-hypervisors', 'end of reserving', 'Finish reserving hypervisors'],
  ['another-job', 'plan', 'plan'],
])('the job %s shows the step "%s" as "%s"', async (job, key, label) => {
  expect((await stepLabeller(job))(key)).toBe(label);
});
