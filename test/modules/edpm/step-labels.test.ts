/** The steps of this module's jobs have readable labels, which do not apply to other jobs. */

import { expect, it } from 'vitest';
import { stepLabeller } from '../../../src/core/actions/step-labels.ts';

it.each([
  ['update-edpm', 'deploy ovn in stage 2', 'Deploy ovn to the nodes'],
  ['update-edpm', 'end of stage 2', 'Wait for the deployment of stage 2 to finish'],
  ['another-job', 'next', 'next'],
])('the job %s shows the step "%s" as "%s"', async (job, key, label) => {
  expect((await stepLabeller(job))(key)).toBe(label);
});
