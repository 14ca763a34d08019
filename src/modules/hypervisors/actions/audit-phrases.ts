/** How changes to the tables of this module read in the list of activity. */

import type { AuditPhrases } from '../../../core/actions/activity.ts';
import { ACCEPTED_DIFFERENCES } from '../tables/accepted-differences.ts';
import { CLAIMS } from '../tables/claims.ts';
import { MAINTENANCE_CHANGES } from '../tables/maintenances.ts';
import { REBOOT_REQUESTS } from '../tables/reboot-requests.ts';
import { STOP_REQUESTS } from '../tables/stop-requests.ts';

const phrases: AuditPhrases = {
  [`set ${CLAIMS.name}`]: 'claimed',
  [`delete ${CLAIMS.name}`]: 'removed the claim on',
  [`set ${MAINTENANCE_CHANGES}`]: 'changed the end time of the maintenance of',
  [`set ${REBOOT_REQUESTS.name}`]: 'requested a reboot of',
  [`delete ${REBOOT_REQUESTS.name}`]: 'withdrew the request to reboot',
  [`set ${ACCEPTED_DIFFERENCES}`]: 'accepted differences after the reboot of',
  [`set ${STOP_REQUESTS}`]: 'asked to stop',
};

export default phrases;
