/** The steps of this module's jobs have readable labels, which do not apply to other jobs. */

import { expect, it } from 'vitest';
import { stepLabeller } from '../../../src/core/actions/step-labels.ts';

it.each([
  ['roll-services', 'reboot ctl1 in turn 2', 'Reboot ctl1'],
  ['roll-services', 'offer ctl1 in turn 2: guard', 'Block service restarts on ctl1'],
  ['roll-services', 'offer ctl1 in turn 2, command 3', 'Make new packages available to ctl1 (command 3)'],
  ['another-job', 'turn 1', 'turn 1'],
])('the job %s shows the step "%s" as "%s"', async (job, key, label) => {
  expect((await stepLabeller(job))(key)).toBe(label);
});
