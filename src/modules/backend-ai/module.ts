/** Upgrades of Backend.AI clusters, one release at a time. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'backend-ai',
  requires: ['openstack'],
  jobGuides: { 'upgrade-backend-ai': 'docs/jobs/upgrade-backend-ai.md' },
  scopeOptions: ['release'],
});
