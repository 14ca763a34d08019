/** Minor updates of clouds whose data plane is managed by the OpenStack operators (EDPM). */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'edpm',
  requires: ['openstack', 'hypervisors'],
  jobGuides: { 'update-edpm': 'docs/jobs/update-edpm.md' },
  config: () => import('./config.ts'),
  configLayout: { common: [], subjects: { 'Other platforms': ['kubernetes'] } },
  clients: () => import('./clients/index.ts'),
  arming: () => import('./clients/arming.ts'),
  overview: () => import('./status.ts'),
  testDoubles: () => import('./clients/test-doubles.ts'),
});
