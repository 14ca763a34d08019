/** The first compliance page: the trend of findings, and the projects with the most work to do. */
import { formatCount } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { badge, captioned, card, link, remark, table } from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { PageHandler, Visit } from '../../../core/console/visit.ts';
import { projectOf, readOpenFindings, type ServerWithFindings } from '../actions/open-findings.ts';
import { daysOverdue, findingStateAt } from '../findings/finding-dates.ts';
import { PATCH_DAILY_COUNTS } from '../tables.ts';
import { complianceTab, FINDINGS_PATH } from './compliance.ts';
import { trendCard } from './trend.ts';

const MAX_PROJECTS = 10;

export const overviewPage: PageHandler = async (visit) => {
  // Bookmarks of filtered findings may still have this path.
  if (Object.keys(visit.query).length > 0) return { redirect: withQuery(FINDINGS_PATH, visit.query) };
  const trend = trendCard(await visit.control.rows(PATCH_DAILY_COUNTS), visit.now);
  return complianceTab(visit, 'Servers', [trend, await projectsCard(visit)]);
};

/** Exempt findings are not counted. */
function totalsOf(servers: readonly ServerWithFindings[], now: Date) {
  const totals = { ...projectOf(servers[0]!), servers: 0, open: 0, overdue: 0, days: 0 };
  for (const { findings } of servers) {
    const open = findings.filter((finding) => findingStateAt(finding, now) !== 'exempt');
    totals.servers += Number(open.length > 0);
    totals.open += open.length;
    for (const finding of open.filter((one) => findingStateAt(one, now) === 'overdue')) {
      totals.overdue += 1;
      totals.days = Math.max(totals.days, daysOverdue(finding, now));
    }
  }
  return totals;
}

async function projectsCard(visit: Visit): Promise<HtmlContent> {
  const { servers } = await readOpenFindings(visit);
  const projects = [...Map.groupBy(servers, ({ projectId }) => projectId).values()]
    .map((members) => totalsOf(members, visit.now))
    .filter(({ open }) => open > 0)
    .toSorted((a, b) => b.overdue - a.overdue || b.open - a.open || byName(a.name, b.name));
  const rows = projects
    .slice(0, MAX_PROJECTS)
    .map((project) => [
      link(withQuery(FINDINGS_PATH, { project: project.id }), project.name),
      project.servers,
      project.open,
      project.overdue > 0 && badge({ tone: 'failed', word: `${project.overdue} overdue` }),
      project.overdue > 0 && (project.days === 0 ? 'Less than a day' : formatCount(project.days, 'day')),
    ]);
  const titles = ['Project', 'Affected servers', 'Open findings', 'Overdue', 'Longest overdue'];
  return card(
    captioned(
      'Open findings by project',
      projects.length > MAX_PROJECTS && `Top ${MAX_PROJECTS} of ${projects.length}`,
    ),
    rows.length === 0
      ? remark('No open findings are known.')
      : html`<div class="tight">${table(titles, rows)}</div>`,
    link(FINDINGS_PATH, 'View all findings'),
  );
}
