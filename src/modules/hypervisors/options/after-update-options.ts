/** The options with which a platform update starts the jobs that reboot its machines. */
import { z } from 'zod';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../names/jobs.ts';

export const ThenReboot = z
  .boolean()
  .default(false)
  .describe(
    `After the update, start ${CAMPAIGN_JOB} for the updated hypervisors, with its configured options and in its next maintenance window`,
  );

export const ThenRollServices = z
  .boolean()
  .default(false)
  .describe(
    `After the update, run ${ROLL_SERVICES_JOB} in its next maintenance window, so that the members of its configured clusters are rebooted if they need it. One member goes first, and the others follow in a later window`,
  );
