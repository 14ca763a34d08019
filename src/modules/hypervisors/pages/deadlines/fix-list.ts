/** The list of required fixes, as a page and on the start page. */

import { card, empty, heading, itemList, link } from '../../../../core/console/parts/blocks.ts';
import type { Html, HtmlContent } from '../../../../core/console/parts/html.ts';
import type { PageHandler, Visit } from '../../../../core/console/visit.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { type FixStatus, isMet } from '../../outlook/required-fixes/fix-evidence.ts';
import { FIXES_PATH, fixPath, summarizeFix } from '../../outlook/required-fixes/fix-report.ts';

export const fixesPage: PageHandler = async (visit) => {
  const title = 'Required fixes';
  const { fixes } = visit.overview;
  const hint = `Add a vulnerability to the section "fixes" of the configuration, and run ${CAMPAIGN_JOB}. A dry run is enough.`;
  const content =
    fixes.length === 0 ? empty('No fix is required', hint) : card('Hypervisors', fixList(visit, fixes));
  return { title, body: [heading(title), content] };
};

/** Lists the fixes that are not met yet, on the start page. */
export function openFixesCard(visit: Visit): HtmlContent {
  const open = visit.overview.fixes.filter((fix) => !isMet(fix));
  if (open.length === 0) return undefined;
  return card('Required fixes', fixList(visit, open), link(FIXES_PATH, 'All fixes'));
}

function fixList(visit: Visit, fixes: readonly FixStatus[]): Html {
  return itemList(
    fixes.map((fix) => ({
      name: fix.id,
      tone: isMet(fix) ? 'done' : 'needs',
      href: fixPath(fix.id),
      detail: summarizeFix(fix, visit.overview),
    })),
  );
}
