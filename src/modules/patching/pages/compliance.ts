/** The summary and the tabs that all compliance pages share. */

import { jobButton } from '../../../core/console/parts/actions.ts';
import { buttons, heading, shareBar, subNavigation } from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import type { Tone } from '../../../core/console/parts/icons.ts';
import { needsSection } from '../../../core/console/parts/need-cards.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import { readFindingCounts } from '../actions/findings.ts';
import { readOpenFindings } from '../actions/open-findings.ts';
import type { ComplianceState } from '../policy/policy.ts';
import { PATCH_FEEDS } from '../tables.ts';
import { summarizeServers } from './summary.ts';

export const FINDINGS_PATH = '/compliance/findings';

const TABS = {
  '/compliance': 'Overview',
  [FINDINGS_PATH]: 'Findings',
  '/compliance/owners': 'Owners',
  '/compliance/replies': 'Replies',
  '/compliance/exemptions': 'Exemptions',
  '/compliance/addresses': 'Bounces',
  '/compliance/report': 'Report',
};

const SERVER_TONES: Readonly<Partial<Record<ComplianceState, Tone>>> = {
  compliant: 'done',
  vulnerable: 'failed',
  outdated: 'needs',
  'reboot-pending': 'waits',
};

export async function complianceTab(visit: Visit, title: string, content: HtmlContent): Promise<ConsolePage> {
  const counts = await readFindingCounts(visit.control, visit.now);
  const parts = Object.entries(counts?.servers ?? {}).map(([state, count]) => ({
    tone: SERVER_TONES[state as ComplianceState] ?? 'held',
    word: state.replaceAll('-', ' '),
    count,
  }));
  const { headline, note } = await summarizeServers(
    {
      rows: (table) => visit.control.rows(table),
      config: visit.config,
      now: visit.now.getTime(),
    },
    (await readOpenFindings(visit)).servers,
  );
  // If no feed lists clean hosts, nearly all of the bar would be unknown servers.
  const feeds = [...(await visit.control.rows(PATCH_FEEDS)).values()];
  const hasBar =
    counts !== undefined && (feeds.length === 0 || feeds.some(({ listsClean }) => listsClean !== false));
  const lead = html`<strong>${headline}</strong> ${note}`;
  const body = [
    heading('Servers', { lead, aside: buttons(jobButton(visit, 'patch-compliance', 'Check now')) }),
    needsSection(
      visit,
      visit.overview.needs.filter(
        ({ source }) => source?.[1].startsWith('/compliance') && source[1] !== visit.path,
      ),
    ),
    hasBar && html`<div class="section">${shareBar(parts.toSorted((a, b) => b.count - a.count))}</div>`,
    subNavigation('Servers', TABS, visit.path),
    content,
  ];
  return { title, body, showsOnlyTables: true };
}
