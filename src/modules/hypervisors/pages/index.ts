/** Lists what this module adds to the console. */

import { searchFor } from '../../../core/actions/listing.ts';
import type { ConsoleModule } from '../../../core/console/console-module.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { mainCloud } from '../../openstack/clients/open-cloud.ts';
import { CAMPAIGN_JOB, DRAIN_JOB, REBOOT_JOB } from '../names/jobs.ts';
import { FIXES_PATH, fixPath } from '../outlook/required-fixes/fix-report.ts';
import { RULE_PATH } from '../outlook/standing-rule/rule-report.ts';
import { CAMPAIGN_VIEW } from './campaign-run.ts';
import { evidenceDownload, fixPage } from './deadlines/fix.ts';
import { fixesPage, openFixesCard } from './deadlines/fix-list.ts';
import { ruleDownload, rulePage } from './deadlines/rule.ts';
import { derivedOptions } from './derived-options.ts';
import { fleetCard } from './fleet-section.ts';
import { fleetTiles } from './fleet-tiles.ts';
import { hypervisorPage } from './hypervisor/hypervisor.ts';
import { hypervisorsPage } from './hypervisors.ts';
import { DRAIN_VIEW } from './maintenances/drain-run.ts';
import { DRAIN_ACT, OUTAGE_ACT, RETIREMENT_ACT } from './maintenances/maintenance-acts.ts';
import { maintenancesCard } from './maintenances/maintenance-cards.ts';
import { maintenancePage, maintenancesPage } from './maintenances/maintenance-pages.ts';
import { MAINTENANCES_PATH } from './maintenances/maintenance-paths.ts';
import { movesCsv } from './moves-card.ts';
import { latestNightCard, nightPage, nightsPage } from './night/night.ts';
import { GO_BACK_ACT, REBOOT_ACT } from './reboot-acts.ts';
import { rebootSections } from './reboot-run.ts';
import { activeRolloutCard } from './rollout-card.ts';
import { searchProjects, searchServers, serverPage } from './server.ts';
import { tonightCard, waitingCard } from './tonight.ts';
import { describeWorkOnHypervisors } from './work-in-progress.ts';

export default {
  describeWork: describeWorkOnHypervisors,
  derivedOptions,
  acts: {
    drain: DRAIN_ACT,
    outage: OUTAGE_ACT,
    retirement: RETIREMENT_ACT,
    reboot: REBOOT_ACT,
    'go-back': GO_BACK_ACT,
  },
  pages: {
    '/hypervisors': hypervisorsPage,
    '/hypervisors/:name': hypervisorPage,
    '/runs/:id/migrations.csv': movesCsv,
    '/servers/:id': serverPage,
    [RULE_PATH]: rulePage,
    [`${RULE_PATH}/evidence.csv`]: ruleDownload('csv'),
    [`${RULE_PATH}/evidence.json`]: ruleDownload('json'),
    [FIXES_PATH]: fixesPage,
    [`${FIXES_PATH}/:id`]: fixPage,
    [`${FIXES_PATH}/:id/evidence.csv`]: evidenceDownload('csv'),
    [`${FIXES_PATH}/:id/evidence.json`]: evidenceDownload('json'),
    [MAINTENANCES_PATH]: maintenancesPage,
    [`${MAINTENANCES_PATH}/:name`]: maintenancePage,
    '/nights': nightsPage,
    '/nights/:date': nightPage,
  },
  sections: [
    {
      path: '/hypervisors',
      title: 'Hypervisors',
      icon: 'rack',
      shortcut: 'h',
      hasPhoneTab: true,
      pages: {
        '/hypervisors': 'Map',
        [RULE_PATH]: 'Security updates',
        [FIXES_PATH]: 'Required fixes',
        [MAINTENANCES_PATH]: 'Maintenance',
        '/nights': 'Nights',
      },
    },
  ],
  subtitle: (config) => mainCloud(config)?.cloud,
  startCard: async (visit) => [
    waitingCard(visit),
    maintenancesCard(visit),
    activeRolloutCard(visit),
    await tonightCard(visit),
  ],
  startPage: async (visit) => [
    await latestNightCard(visit),
    fleetCard(fleetTiles(visit.overview)),
    openFixesCard(visit),
  ],
  runViews: {
    [DRAIN_JOB]: DRAIN_VIEW,
    [REBOOT_JOB]: { sections: rebootSections },
    [CAMPAIGN_JOB]: CAMPAIGN_VIEW,
  },
  subjects: {
    vulnerability: {
      pageOf: ({ overview }, name) =>
        overview.fixes.some(({ id }) => id === name) ? fixPath(name) : undefined,
    },
    hypervisor: {
      pageOf: ({ overview }, name) =>
        overview.hypervisors.some((hypervisor) => hypervisor.name === name)
          ? pathTo('hypervisors', name)
          : undefined,
    },
  },
  async search(visit, text, limit) {
    const matches = searchFor(text);
    const items = fleetTiles(visit.overview)
      .filter(({ name }) => matches(name))
      .map(({ name, tone, word }) => ({ name, tone, aside: word, href: pathTo('hypervisors', name) }));
    return [
      { title: 'Hypervisors', items },
      await searchProjects(visit, text),
      await searchServers(visit, text, limit),
    ];
  },
} satisfies ConsoleModule;
