/** Defragmentation: emptying hypervisors with as few migrations as possible. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'defragment',
  requires: ['openstack', 'hypervisors'],
  jobGuides: { 'defragment-hypervisors': 'docs/jobs/defragment-hypervisors.md' },
  connectionChecks: () => import('./clients/connection-checks.ts'),
  commands: () => import('./commands/index.ts'),
  summary: () => import('./summary.ts'),
  pages: () => import('./pages/index.ts'),
  scopeOptions: ['maxMoves', 'wanted'],
});
