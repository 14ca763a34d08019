/** Wording for changes to this module's tables in the activity list. */

import type { AuditPhrases } from '../../../core/actions/activity.ts';
import { OWNER_REPLIES } from '../../openstack/owners/tables.ts';
import { EXEMPTIONS } from '../tables.ts';

const phrases: AuditPhrases = {
  [`set ${EXEMPTIONS}`]: 'created or changed the exemption for',
  [`set ${OWNER_REPLIES.name}`]: 'saved the reply',
};

export default phrases;
