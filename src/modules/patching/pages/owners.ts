/** The compliance pages about people: owners, their next notices and replies, exemptions, and undeliverable addresses. */
import { messageOf, PermanentError } from '../../../common/errors.ts';
import { formatCount, formatList } from '../../../common/format.ts';
import { UserError } from '../../../common/user-error.ts';
import { confirmButton } from '../../../core/console/parts/actions.ts';
import {
  badge,
  buttons,
  card,
  empty,
  heading,
  link,
  linkButton,
  remark,
  table,
  withDetail,
} from '../../../core/console/parts/blocks.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import { filterForm, paged, pageQuery, pager, searchBox } from '../../../core/console/parts/lists.ts';
import { subjectPath } from '../../../core/console/parts/run-lists.ts';
import { when } from '../../../core/console/parts/times.ts';
import type { ConsolePage, Visit } from '../../../core/console/visit.ts';
import { renderPreview } from '../../../core/mail/mail-preview.ts';
import { listAddresses } from '../actions/addresses.ts';
import { formatSubject, listNamedExemptions } from '../actions/exemptions.ts';
import { listOwners } from '../actions/owners.ts';
import { previewNotice } from '../actions/preview-notice.ts';
import { describeReplyOutcome, listReplies, oncePerAnswer, type ShownReply } from '../actions/replies.ts';
import { complianceTab } from './compliance.ts';

export async function ownersPage(visit: Visit): Promise<ConsolePage> {
  const { total, owners, unowned } = await listOwners({ search: visit.query.q, ...pageQuery(visit) }, visit);
  const rows = owners.map(
    ({ email, projects, servers, overdue, open, firstDue, notNotified, lastNotified, held }) => [
      withDetail(link(subjectPath(`owner ${email}`), email), formatList(projects, 3)),
      badge(
        overdue > 0
          ? { tone: 'failed', word: `${overdue} overdue` }
          : { tone: 'waits', word: `${open} open` },
      ),
      servers,
      notNotified ? 'None yet' : when(firstDue, visit),
      withDetail(lastNotified ? when(lastNotified, visit) : 'Not yet', held),
      linkButton(withQuery('/compliance/notice', { owner: email }), 'Next notice'),
    ],
  );
  const content = [
    total === 0
      ? remark('No owners with open findings were found.')
      : table(['Owner', 'Findings', 'Servers', 'Earliest due date', 'Last notified', 'Actions'], rows),
    pager(visit, total),
    unowned > 0 &&
      remark(`${formatCount(unowned, 'server has', 'servers have')} findings but no known owner.`),
  ];
  const search = filterForm(visit.path, searchBox(visit, 'Address, name or project'));
  return complianceTab(visit, 'Owners', card(html`Owners <small>${total}</small>`, content, search));
}

/** Shows the text version, because the security policy forbids the inline styles of the HTML version. */
export async function noticePage(visit: Visit): Promise<ConsolePage> {
  const { owner = '' } = visit.query;
  const title = `Next notice to ${owner}`;
  const trail = link('/compliance/owners', 'Owners');
  try {
    const { facts, about } = await previewNotice(visit.engine, owner, visit);
    const { subject, text } = await renderPreview('patch-notice', facts, visit.config);
    return {
      title,
      body: [
        heading(title, { trail, lead: about.join(' ') }),
        card(subject, html`<p class="body lines">${text}</p>`),
      ],
    };
  } catch (error) {
    if (!(error instanceof UserError || error instanceof PermanentError)) throw error;
    return {
      title,
      body: [heading(title, { trail }), empty('There is no notice to show.', messageOf(error))],
    };
  }
}

export async function repliesPage(visit: Visit): Promise<ConsolePage> {
  const replies = oncePerAnswer(await listReplies(visit));
  const row = (reply: ShownReply): HtmlContent[] => {
    const { id, at, from, server, group, summary, comment, answer, needsDecision, decision } = reply;
    return [
      withDetail(group?.names ?? server.name, `${from}, ${when(at, visit)}`),
      needsDecision ? badge({ tone: 'needs', word: 'needs a decision' }) : describeReplyOutcome(reply),
      withDetail(summary, comment),
      buttons(
        needsDecision &&
          confirmButton(visit, { form: 'reply', label: 'Accept', subject: { id, verdict: 'accept' } }),
        (needsDecision || (answer === 'not-mine' && !decision)) &&
          confirmButton(visit, { form: 'reply', label: 'Decline', subject: { id } }),
      ),
    ];
  };
  const none = `No owner has replied yet.${visit.config.http.publicUrl ? '' : ' To add reply links to mails, set http.publicUrl.'}`;
  const list = paged(visit, 'from', replies, (some) =>
    table(['Server', 'Decision', 'Answer', 'Actions'], some.map(row)),
  );
  return complianceTab(
    visit,
    'Replies',
    card('Replies from owners', replies.length === 0 ? remark(none) : list),
  );
}

export async function exemptionsPage(visit: Visit): Promise<ConsolePage> {
  const exemptions = await listNamedExemptions(visit.control, visit.now);
  const row = ({
    key,
    until,
    reason,
    approvedBy,
    ...subject
  }: (typeof exemptions)[number]): HtmlContent[] => [
    formatSubject(subject),
    when(until, visit),
    withDetail(reason, `approved by ${approvedBy}`),
    confirmButton(visit, { form: 'unexempt', label: 'End', subject: { key } }),
  ];
  const content = [
    exemptions.length > 0 &&
      paged(visit, 'from', exemptions, (some) =>
        table(['Applies to', 'Until', 'Reason', 'Actions'], some.map(row)),
      ),
    remark([
      exemptions.length === 0 && 'No exemptions have been added. ',
      'Exemptions in the configuration file are not listed here.',
    ]),
  ];
  return complianceTab(
    visit,
    'Exemptions',
    card('Exemptions', content, confirmButton(visit, { form: 'exempt', label: 'Add' })),
  );
}

export async function addressesPage(visit: Visit): Promise<ConsolePage> {
  const addresses = await listAddresses(visit.control, visit.now);
  const row = ({ address, state, since, retryAt, why }: (typeof addresses)[number]): HtmlContent[] => [
    withDetail(address, `since ${when(since, visit)}`),
    withDetail(
      badge({ tone: 'held', word: state }),
      state === 'bounced' && retryAt && `until ${when(retryAt, visit)}`,
    ),
    why,
    confirmButton(visit, { form: 'clear-address', label: 'Resume mail', subject: { address } }),
  ];
  const list = paged(visit, 'from', addresses, (some) =>
    table(['Address', 'State', 'Reason', 'Actions'], some.map(row)),
  );
  return complianceTab(
    visit,
    'Bounces',
    card(
      'Undeliverable addresses',
      addresses.length === 0 ? remark('No addresses are blocked because of bounces.') : list,
    ),
  );
}
