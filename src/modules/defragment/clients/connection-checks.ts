/** For `check-config --connect`: whether the names in the options of the defragmentation exist in the cloud. */

import { z } from 'zod';
import type { CheckContext, Connection } from '../../../core/connections/check.ts';
import { referencesOfRules } from '../../hypervisors/options/rule-references.ts';
import { checkJobReferences } from '../../openstack/clients/connection-checks.ts';
import { RULES_OF } from '../actions/export-fleet.ts';
import { defragmentSettings } from '../steps/defragment-options.ts';

export default function checkConnections(context: CheckContext): Promise<Connection[]> {
  const options = z.object(defragmentSettings).parse(context.config.jobs[RULES_OF]?.options ?? {});
  return checkJobReferences(context, [[RULES_OF, referencesOfRules(options)]]);
}
