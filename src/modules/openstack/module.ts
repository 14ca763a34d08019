/** OpenStack: its client, the model of the fleet, and the owners of servers. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'openstack',
  requires: [],
  config: () => import('./config.ts'),
  configLayout: { common: ['clouds.NAME.cloud'], subjects: { 'The cloud and its hosts': ['clouds'] } },
  clients: () => import('./clients/index.ts'),
  arming: () => import('./clients/arming.ts'),
  background: () => import('./clients/watch-credential.ts'),
  connectionChecks: () => import('./clients/connection-checks.ts'),
  personalTables: () => import('./owners/tables.ts'),
  mailTemplates: () => import('./owners/mail-templates.ts'),
  yamlTargets: () => import('./yaml-targets.ts'),
  yamlOwnerMail: () => import('./owners/steps/mail-owners.ts'),
  routes: () => import('./owners/pages/routes.ts'),
  pages: () => import('./owners/pages/console-pages.ts'),
  explain: () => import('./actions/explain.ts'),
  subjects: () => import('./actions/subjects.ts'),
  forms: () => import('./owners/pages/answer-for-owner.ts'),
  checkConfig: () => import('./clients/check-clouds.ts'),
  settingsFiles: () => import('./clients/settings-files.ts'),
});
