/** Patch compliance: reads the feeds of scanners and notifies the owners of unpatched servers. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'patching',
  requires: ['openstack'],
  jobGuides: {
    'patch-compliance': 'docs/jobs/patch-compliance.md',
    'read-bounces': 'docs/jobs/patch-compliance.md#handle-bounces',
  },
  config: () => import('./config/index.ts'),
  configLayout: { common: [], subjects: { 'Vulnerabilities and patches': ['feeds', 'vulnerabilities'] } },
  clients: () => import('./clients/index.ts'),
  arming: () => import('./clients/arming.ts'),
  connectionChecks: () => import('./clients/connection-checks.ts'),
  personalTables: () => import('./tables.ts'),
  mailTemplates: () => import('./actions/mail-templates.ts'),
  summary: () => import('./pages/summary-if-used.ts'),
  overview: () => import('./pages/needs.ts'),
  pages: () => import('./pages/index.ts'),
  routes: () => import('./pages/routes.ts'),
  metrics: () => import('./metrics.ts'),
  testDoubles: () => import('./clients/test-doubles.ts'),
  readPatchList: () => import('./clients/demo-list.ts'),
  actions: () => import('./actions/index.ts'),
  commands: () => import('./commands/index.ts'),
  forms: () => import('./pages/compliance-forms.ts'),
  servers: () => import('./actions/server-knowledge.ts'),
  ownerList: () => import('./clients/owner-list.ts'),
  explain: () => import('./actions/explain.ts'),
  auditPhrases: () => import('./actions/audit-phrases.ts'),
  checkConfig: () => import('./config/check-job.ts'),
  scopeOptions: ['only', 'project'],
});
