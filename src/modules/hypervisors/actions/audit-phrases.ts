/** How changes to the tables of this module read in the list of activity. */

import type { AuditPhrases } from '../../../core/actions/activity.ts';
import { STOP_REQUESTS } from '../campaign/stop-request.ts';
import { CLAIMS } from '../maintenance/claims.ts';
import { MAINTENANCE_CHANGES } from '../maintenance/maintenance.ts';
import { ACCEPTED_DIFFERENCES } from '../probe/differences.ts';
import { REBOOT_REQUESTS } from '../probe/reboot-requests.ts';

const phrases: AuditPhrases = {
  [`set ${CLAIMS}`]: 'claimed',
  [`delete ${CLAIMS}`]: 'removed the claim on',
  [`set ${MAINTENANCE_CHANGES}`]: 'changed the end time of the maintenance of',
  [`set ${REBOOT_REQUESTS}`]: 'requested a reboot of',
  [`delete ${REBOOT_REQUESTS}`]: 'withdrew the request to reboot',
  [`set ${ACCEPTED_DIFFERENCES}`]: 'accepted differences after the reboot of',
  [`set ${STOP_REQUESTS}`]: 'asked to stop',
};

export default phrases;
