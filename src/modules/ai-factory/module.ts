/** AI Factory: follows its announcements, fetches and verifies bundles, and installs updates. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'ai-factory',
  requires: ['openstack', 'hypervisors'],
  jobGuides: {
    'watch-announcements': 'docs/jobs/watch-announcements.md',
    'update-ai-factory': 'docs/jobs/watch-announcements.md#install-a-release',
  },
  config: () => import('./config/index.ts'),
  configLayout: { common: [], subjects: { 'Other platforms': ['announcements'] } },
  checkConfig: () => import('./config/check-delivery.ts'),
  clients: () => import('./clients/index.ts'),
  arming: () => import('./clients/arming.ts'),
  connectionChecks: () => import('./clients/connection-checks.ts'),
  background: () => import('./clients/watch-mailboxes.ts'),
  isUsed: async () => ({ default: ({ config }) => config.announcements !== undefined }),
  summary: () => import('./summary-if-used.ts'),
  pages: () => import('./pages/index.ts'),
  testDoubles: () => import('./clients/test-doubles.ts'),
  actions: () => import('./actions/index.ts'),
  commands: () => import('./commands/index.ts'),
  forms: () => import('./pages/release-forms.ts'),
  explain: () => import('./actions/explain.ts'),
  scopeOptions: ['release'],
});
