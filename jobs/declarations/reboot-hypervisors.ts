/** The description and the options of the job reboot-hypervisors. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { campaignSettings, GoBackOption } from '../../src/modules/hypervisors/options/campaign-options.ts';
import { NO_DEADLINE } from '../../src/modules/hypervisors/options/deadline-option.ts';
import { CAMPAIGN_LAYOUT } from '../../src/modules/hypervisors/options/option-layout.ts';

export default declareJob({
  title: 'Patch hypervisors',
  summary: 'Drain and reboot the hypervisors that need a reboot, such as for a new kernel',
  version: 10,
  selectsArmedTargets: true,
  options: z.strictObject({ ...campaignSettings, goBack: GoBackOption.optional() }),
  layout: CAMPAIGN_LAYOUT,
  // The way back pins the kernels at once, and reboots in the next window.
  windowNeededMs: ({ goBack }) => (goBack === undefined ? 0 : undefined),
  needsNoWindow: ({ goBack, by }) => goBack === undefined && by === NO_DEADLINE,
});
