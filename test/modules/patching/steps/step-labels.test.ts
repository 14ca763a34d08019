/** The labels of the steps of the patching jobs. */
import { expect, it } from 'vitest';
import { stepLabeller } from '../../../../src/core/actions/step-labels.ts';

it.each([
  ['patch-compliance', 'look', 'Read the feed and evaluate the servers'],
  ['patch-compliance', 'remember 1', 'Store the findings'],
  ['read-bounces', 'tell operators', 'Notify operators'],
  ['reboot-hypervisor', 'remember hv01', 'Save the result for hv01'],
  ['my-own-job', 'look', 'look'],
])('the job %s shows the step "%s" as "%s"', async (job, key, label) => {
  expect((await stepLabeller(job))(key)).toBe(label);
});
