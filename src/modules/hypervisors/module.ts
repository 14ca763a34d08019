/** Draining, rebooting and verifying hypervisors, on demand or in nightly campaigns. */
import { defineModule } from '../../core/module-api/define-module.ts';

export default defineModule({
  name: 'hypervisors',
  requires: ['openstack'],
  jobGuides: {
    'reboot-hypervisors': 'docs/jobs/reboot-hypervisors.md',
    'reboot-hypervisor': 'docs/jobs/reboot-hypervisors.md#what-happens-in-a-night',
    'watch-deadline': 'docs/jobs/reboot-hypervisors.md#during-a-freeze-a-pause-or-a-failure',
    'audit-cloud': 'docs/jobs/reboot-hypervisors.md#audit-the-cloud',
    'drain-hypervisor': 'docs/normal-week.md#how-do-i-drain-a-hypervisor-to-swap-a-disk',
    'reset-hypervisor': 'docs/guides/health-checks.md#reset-a-hypervisor-that-hangs',
    'check-moved-servers': 'docs/guides/health-checks.md#check-that-servers-survive-their-migration',
    'shadow-report': 'docs/guides/control-reboots.md#compare-nightshifts-plans-with-your-own-reboots',
    'return-orphan': 'docs/guides/deploy.md#orphans',
    'return-reserved': 'docs/jobs/defragment-hypervisors.md',
  },
  config: () => import('./config.ts'),
  configLayout: {
    common: ['patchWithin', 'fixes.NAME.by', 'fixes.NAME.fixedIn'],
    subjects: {
      'The cloud and its hosts': ['bmc', 'hostRoles'],
      'Vulnerabilities and patches': ['patchWithin', 'fixes'],
    },
  },
  clients: () => import('./clients/index.ts'),
  connectionChecks: () => import('./clients/connection-checks.ts'),
  background: () => import('./watch/background.ts'),
  oldHandback: () => import('./reboot/orphans/earlier-handback.ts'),
  personalTables: () => import('./tables/owner-notices.ts'),
  mailTemplates: () => import('./notices/mails/mail-templates.ts'),
  ownerList: () => import('./clients/owner-list.ts'),
  announcedRestarts: () => import('./notices/restart-dates/steps/announced-restarts.ts'),
  yamlSteps: () => import('./yaml-steps/index.ts'),
  pages: () => import('./pages/index.ts'),
  routes: () => import('./pages/routes.ts'),
  checkConfig: () => import('./clients/config-warnings.ts'),
  metrics: () => import('./metrics.ts'),
  actions: () => import('./actions/index.ts'),
  commands: () => import('./commands/index.ts'),
  forms: () => import('./pages/hypervisor/hypervisor-forms.ts'),
  explain: () => import('./actions/why/explain.ts'),
  endangered: () => import('./actions/endangered.ts'),
  subjects: () => import('./actions/subjects.ts'),
  runNames: () => import('./actions/run-names.ts'),
  stepLabels: () => import('./earlier-step-labels.ts'),
  auditPhrases: () => import('./actions/audit-phrases.ts'),
  exampleJob: 'reboot-hypervisors',
  scopeOptions: ['hosts', 'hypervisor', 'limit', 'reason', 'until'],
  runFlags: [
    {
      option: 'by',
      value: 'deadline',
      description:
        'the deadline for reboots: a date such as 2027-07-15. For a vulnerability, add it to `fixes` in the configuration instead',
    },
  ],
});
