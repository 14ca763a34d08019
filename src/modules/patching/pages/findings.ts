/** The open findings, the earliest due date first. */
import { confirmButton } from '../../../core/console/parts/actions.ts';
import { badge, card, link, remark, table, withDetail } from '../../../core/console/parts/blocks.ts';
import { hiddenFields } from '../../../core/console/parts/fields.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import type { Tone } from '../../../core/console/parts/icons.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import { filterForm, filterSelect, pageQuery, pager, searchBox } from '../../../core/console/parts/lists.ts';
import { subjectPath } from '../../../core/console/parts/run-lists.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import { type ListedFinding, listFindings } from '../actions/findings.ts';
import { FINDING_STATES, type FindingState } from '../findings/finding-dates.ts';
import { nameOfState } from '../reports/finding-counts.ts';
import { complianceTab, FINDINGS_PATH } from './compliance.ts';

const FINDING_TONES: Readonly<Record<FindingState, Tone>> = {
  overdue: 'failed',
  open: 'waits',
  exempt: 'held',
  unknown: 'held',
};

export async function findingsPage(visit: Visit): Promise<ConsolePage> {
  const state = FINDING_STATES.find((known) => known === visit.query.state);
  const { total, findings } = await listFindings(
    { search: visit.query.q, project: visit.query.project, state, ...pageQuery(visit) },
    visit,
  );
  const filters = filterForm(visit.path, [
    filterSelect(visit, 'state', {
      '': 'Any state',
      overdue: 'Overdue',
      open: 'Not yet due',
      exempt: 'Exempt',
      unknown: 'Unknown',
    }),
    searchBox(visit, 'Server, project, owner or CVE'),
    hiddenFields({ project: visit.query.project }),
  ]);
  const list = table(
    ['Server', 'State', 'Finding', 'Owner', 'Actions'],
    findings.map((finding) => rowOf(visit, finding)),
  );
  const content = total === 0 ? remark('There are no matching findings.') : [list, pager(visit, total)];
  const project = visit.query.project && (findings[0]?.project.name || visit.query.project);
  const title = html`Findings${project && ` in project ${project}`} <small>${total}</small>${project && html` <small>${link(visit.path, 'All projects')}</small>`}`;
  return complianceTab(visit, 'Findings', card(title, content, filters));
}

function describeDates(finding: ListedFinding, visit: Visit): string {
  const { state, due, missedDue = due, exemptUntil, askedBy, notNotified } = finding;
  if (state === 'exempt' && exemptUntil) return `until ${when(exemptUntil, visit)}`;
  if (state === 'unknown') return 'missing from a list that is not confirmed';
  const date = `${state === 'overdue' ? 'since' : 'due'} ${when(missedDue, visit)}`;
  if (notNotified) return `${date} at the earliest`;
  return askedBy === undefined ? date : `${date}; the owner was given until ${when(askedBy, visit)}`;
}

function rowOf(visit: Visit, finding: ListedFinding): HtmlContent[] {
  const { id, state, server, project, owner, lastNotified, exploited, exposure } = finding;
  const serverPath = subjectPath(`server ${server.id}`);
  const risks = [
    exploited && 'known to be exploited',
    exposure === 'exposed' && 'reachable from the Internet',
  ];
  return [
    withDetail(
      link(serverPath, server.name || server.id),
      html`project ${link(withQuery(FINDINGS_PATH, { project: project.id }), project.name || project.id)}`,
    ),
    withDetail(
      badge({ tone: FINDING_TONES[state], word: nameOfState(state, finding) }),
      describeDates(finding, visit),
    ),
    withDetail(id, risks.filter(Boolean).join(', ')),
    owner === undefined
      ? withDetail('Unknown', link(serverPath, 'Set the owner'))
      : withDetail(
          link(subjectPath(`owner ${owner}`), owner),
          lastNotified ? `notified ${when(lastNotified, visit)}` : 'not notified yet',
        ),
    state !== 'exempt' &&
      confirmButton(visit, { form: 'exempt', label: 'Exempt', subject: { server: server.id, cve: id } }),
  ];
}
