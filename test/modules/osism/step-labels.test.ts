/** The steps of this module's jobs have readable labels, which do not apply to other jobs. */

import { expect, it } from 'vitest';
import { stepLabeller } from '../../../src/core/actions/step-labels.ts';

it.each([
  ['upgrade-osism', '3 upgrade nova', 'Run command 3: upgrade nova'],
  ['upgrade-osism', 'lock 1 before 3 upgrade nova', 'Check whether OSISM is locked'],
  ['scale-osism', 'cordon hv1', 'Disable hv1 in Nova'],
  ['another-job', '3 upgrade nova', '3 upgrade nova'],
])('the job %s shows the step "%s" as "%s"', async (job, key, label) => {
  expect((await stepLabeller(job))(key)).toBe(label);
});
