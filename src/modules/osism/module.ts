/** Upgrading and scaling clouds that OSISM manages. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'osism',
  requires: ['openstack', 'hypervisors'],
  jobGuides: {
    'upgrade-osism': 'docs/jobs/upgrade-osism.md',
    'scale-osism': 'docs/jobs/upgrade-osism.md#add-or-remove-a-compute-node',
  },
  config: () => import('./config.ts'),
  configLayout: { common: [], subjects: { 'Other platforms': ['osism'] } },
  clients: () => import('./clients/index.ts'),
  arming: () => import('./clients/arming.ts'),
  testDoubles: () => import('./clients/test-doubles.ts'),
  scopeOptions: ['limit'],
});
