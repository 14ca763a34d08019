/** Lists what this module adds to the console and to `status`. */
import { quoteReason } from '../../../common/text/no-reason.ts';
import type { LocalNow } from '../../../common/time/parse-deadline.ts';
import { searchFor } from '../../../core/actions/listing.ts';
import { OVERVIEW } from '../../../core/actions/status-sections.ts';
import type { ConsoleModule } from '../../../core/console/console-module.ts';
import { countBadges, shareBar } from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import type { ReportItem, ReportSection } from '../../../core/reports/report.ts';
import { reportText } from '../../../core/reports/text.ts';
import { mainCloud } from '../../openstack/clients/open-cloud.ts';
import { readView } from '../actions/read-view.ts';
import { CAMPAIGN_JOB, DRAIN_JOB, REBOOT_JOB } from '../names/jobs.ts';
import { summarizeRestarts } from '../state/describe-restarts.ts';
import { FIXES_PATH, fixPath, summarizeFix } from '../state/fixes/fix-report.ts';
import { describeFleet, isWaitingForOthers } from '../state/fleet-outlook.ts';
import type { FleetView } from '../state/fleet-view.ts';
import { briefItem, groupObstructed } from '../state/obstructed.ts';
import { RULE_PATH, summarizeRule } from '../state/rule/rule-report.ts';
import { nightOf } from '../tables/nights.ts';
import { STOP_REQUESTS } from '../tables/stop-requests.ts';
import { campaignProgress } from './campaign-progress.ts';
import { evidenceDownload, fixesPage, fixPage, openFixesSection } from './fix.ts';
import { type FleetTile, fleetTiles, MAX_TILES, tileGrid } from './fleet-tiles.ts';
import { hypervisorPage } from './hypervisor.ts';
import { hypervisorsPage } from './hypervisors.ts';
import { nightLink } from './links.ts';
import { MOVES_VIEW, movesCsv } from './moves-card.ts';
import { readNeeds } from './needs.ts';
import { latestNightCard, nightPage, nightsPage } from './night.ts';
import { rebootSections } from './reboot-run.ts';
import { ruleDownload, rulePage, ruleSection } from './rule.ts';
import { searchServers, serverPage } from './server.ts';
import { describeWork } from './work-in-progress.ts';

declare module '../../../core/console/overview.ts' {
  interface ModuleOverview extends FleetView {}
}

export default {
  describeWork,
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
    '/nights': nightsPage,
    '/nights/:date': nightPage,
  },
  sections: [['/hypervisors', 'Hypervisors', 'rack', 'h']],
  moreSections: [['/nights', 'Nights', 'calendar', 'n']],
  subtitle: (config) => mainCloud(config)?.cloud,
  overview: (engine, config) => readView(engine, { config, now: engine.clock.now() }),
  needs: readNeeds,
  status: async (context, view) => statusSections(view, context),
  mainJob: CAMPAIGN_JOB,
  startCard: latestNightCard,
  startPage: (visit) => [
    ruleSection(visit),
    openFixesSection(visit),
    fleetSection(fleetTiles(visit.overview)),
  ],
  runViews: {
    [DRAIN_JOB]: MOVES_VIEW,
    [REBOOT_JOB]: { sections: rebootSections },
    [CAMPAIGN_JOB]: {
      async sections({ zone }, { acting }, journal) {
        const plannedAt = journal.find(({ key }) => key === 'plan')?.startedAt;
        return { trail: acting && plannedAt && nightLink(nightOf(plannedAt, zone)) };
      },
      progress: (run, overview) => campaignProgress(run, fleetTiles(overview)),
      async stopRequest({ control }, { id }) {
        const request = await control.row(STOP_REQUESTS, id);
        return (
          request &&
          `This campaign will stop after the current hypervisor. ${quoteReason(`${request.by} asked for that`, request.why)}.`
        );
      },
    },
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
    return [{ title: 'Hypervisors', items }, await searchServers(visit, text, limit)];
  },
} satisfies ConsoleModule;

function statusSections(
  { hypervisors, fixes, rule, restarts, forecast }: FleetView,
  { now: date, zone }: LocalNow,
): ReportSection[] {
  const now = date.getTime();
  const time = { now, zone };
  const items: ReportItem[] = [];
  if (rule !== undefined) items.push({ subject: 'Patching', text: summarizeRule(rule, time) });
  if (restarts.length > 0) items.push({ subject: 'Restarts', text: summarizeRestarts(restarts) });
  items.push({ subject: 'Hypervisors', text: describeFleet(hypervisors, forecast, now) });
  for (const fix of fixes) items.push({ subject: fix.id, text: summarizeFix(fix, time) });
  const seenAt = hypervisors[0]?.seenAt;
  if (seenAt !== undefined) items.push({ subject: 'Last check', text: reportText`${{ at: seenAt }}.` });

  const waiting = groupObstructed(hypervisors).filter((group) => isWaitingForOthers(group, now));
  return [
    { key: OVERVIEW, items },
    { key: 'others', title: 'Waiting for others', items: waiting.map((group) => briefItem(group, now)) },
  ];
}

function fleetSection(tiles: readonly FleetTile[]): HtmlContent {
  if (tiles.length === 0) return undefined;
  const counts = countBadges(tiles).map((share) =>
    share.tone === 'next' && share.count > 1 ? { ...share, word: 'need a reboot' } : share,
  );
  return html`<section class="section">
    <h2><a class="plain" href="/hypervisors">Hypervisors</a> <small>${tiles.length}</small></h2>
    ${tiles.length <= MAX_TILES && tileGrid(tiles)}${shareBar(counts)}
  </section>`;
}
