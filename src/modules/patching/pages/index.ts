import { asTyped } from '../../../common/text/shell-quote.ts';
import type { ConsoleModule, SearchResults } from '../../../core/console/console-module.ts';
import { confirmButton } from '../../../core/console/parts/actions.ts';
import { buttons, card, link, linkButton, remark } from '../../../core/console/parts/blocks.ts';
import type { Html, HtmlContent } from '../../../core/console/parts/html.ts';
import { html } from '../../../core/console/parts/html.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import { subjectPath } from '../../../core/console/parts/run-lists.ts';
import type { Visit } from '../../../core/console/visit.ts';
import { onJobClock } from '../../../core/console/visit.ts';
import { OWNER_KEY } from '../../openstack/fleet/owners.ts';
import { answerButtons } from '../../openstack/owners/pages/answer-for-owner.ts';
import { listFindings } from '../actions/findings.ts';
import { listOwners } from '../actions/owners.ts';
import { PATCH_CASES } from '../tables.ts';
import { findingsPage } from './findings.ts';
import { overviewPage } from './overview.ts';
import { addressesPage, exemptionsPage, noticePage, ownersPage, repliesPage } from './owners.ts';
import { patchReportCsv, patchReportPage } from './patch-report.ts';
import { trendCsv } from './trend.ts';

export default {
  pages: {
    '/compliance': onJobClock(overviewPage),
    '/compliance/trend.csv': trendCsv,
    '/compliance/findings': onJobClock(findingsPage),
    '/compliance/owners': onJobClock(ownersPage),
    '/compliance/notice': onJobClock(noticePage),
    '/compliance/replies': onJobClock(repliesPage),
    '/compliance/exemptions': onJobClock(exemptionsPage),
    '/compliance/addresses': onJobClock(addressesPage),
    '/compliance/report': onJobClock(patchReportPage),
    '/compliance/report.csv': onJobClock(patchReportCsv),
  },
  sections: [{ path: '/compliance', title: 'Servers', icon: 'shield', shortcut: 'c' }],
  subjects: {
    project: { isStatic: true },
    owner: {
      isStatic: true,
      trail: link('/compliance/owners', 'Owners'),
      buttons: (visit, name) =>
        buttons(
          linkButton(withQuery('/compliance/notice', { owner: name }), 'Next notice'),
          confirmButton(visit, { form: 'erase', label: 'Erase', subject: { address: name } }),
        ),
    },
    server: {
      isStatic: true,
      trail: link('/compliance/findings', 'Findings'),
      buttons: async (visit, id) =>
        buttons(await exemptButton(visit, id), ...(await answerButtons(visit, id))),
      details: (name) => !name.includes(' ') && ownerCard(name),
    },
  },
  search: searchFindings,
} satisfies ConsoleModule;

async function searchFindings(visit: Visit, search: string, limit: number): Promise<SearchResults[]> {
  const { findings, total } = await listFindings({ search, limit }, visit);
  const { owners, total: ownerCount } = await listOwners({ search, limit }, visit);
  return [
    {
      title: 'Findings',
      total,
      items: findings.map(({ id, server }) => ({
        name: server.name,
        aside: id,
        href: subjectPath(`server ${server.id}`),
      })),
    },
    {
      title: 'Owners',
      total: ownerCount,
      items: owners.map(({ email, name }) => ({
        name: email,
        aside: name,
        href: subjectPath(`owner ${email}`),
      })),
    },
  ];
}

async function exemptButton(visit: Visit, server: string): Promise<HtmlContent> {
  const { cases = [] } = (await visit.control.row(PATCH_CASES, server)) ?? {};
  const hasFindings = cases.some(({ resolvedAt }) => resolvedAt === undefined);
  return hasFindings && confirmButton(visit, { form: 'exempt', label: 'Exempt', subject: { server } });
}

function ownerCard(server: string): Html {
  const command = asTyped(['openstack', 'server', 'set', '--property', `${OWNER_KEY}=ADDRESS`, server]);
  return card(
    'Set the owner',
    remark(
      html`The owner is stored in the metadata of the server. To change it, run: <code class="copy">${command}</code>`,
    ),
  );
}
