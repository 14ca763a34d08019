/** Renders the mail to an owner, with Nightshift's template `server-list` or with the site's own templates. */

import { type EpochMs, toIso } from '../../../../../common/time/instant.ts';
import type { Context } from '../../../../../core/context.ts';
import type { MailLinks } from '../../../../../core/mail/owner-mail.ts';
import { reviseEntry } from '../../restart-dates/revised-dates.ts';
import { lapsesAt, stillTrue } from '../delayed-mail.ts';
import { sortList } from '../describe-list.ts';
import { toListMail, toServiceNotice } from '../list-mail.ts';
import { type SiteTemplate, siteTemplateOf, toMaintenanceData, toRestartData } from '../site-templates.ts';
import type { OwnerMail } from './entry-to-mail.ts';

export type OwnerTemplate = SiteTemplate | 'server-list';

/** Each of the site's own templates can show only its kinds of entries, so it gets a mail of its own. */
export async function splitByTemplate(
  { hasOwnTemplate }: Context<unknown>,
  { to, news, round }: OwnerMail,
): Promise<Map<OwnerTemplate, OwnerMail>> {
  const parts = new Map<OwnerTemplate, OwnerMail>();
  const choose = async (name: SiteTemplate) => ((await hasOwnTemplate?.(name)) ? name : 'server-list');
  if (round !== undefined) parts.set(await choose('service-notice'), { to, news: [], round });
  for (const [name, alike] of Map.groupBy(news, ({ entry }) => siteTemplateOf(entry))) {
    const template = await choose(name);
    const part = parts.get(template);
    parts.set(template, { to, ...part, news: [...(part?.news ?? []), ...alike] });
  }
  return parts;
}

/** Renders the mail for each time from which a delay would change it. */
export async function renderWithRevisions(
  ctx: Context<unknown>,
  template: OwnerTemplate,
  mail: OwnerMail,
  { links, writtenAt }: { readonly links: MailLinks; readonly writtenAt: EpochMs },
) {
  const times = new Set(
    mail.news
      .flatMap(({ entry, revisedDates = [] }) => [
        ...revisedDates.map(({ ifSentFrom }) => ifSentFrom),
        lapsesAt(entry, writtenAt) ?? [],
      ])
      .flat(),
  );
  const original = await renderMail(ctx, template, mail, links);
  const revisions = [];
  for (const sentAt of [...times].toSorted((a, b) => a - b)) {
    const { news: kept, isRemainder } = stillTrue(mail.news, { writtenAt, sentAt });
    if (kept.length === 0 && mail.round === undefined)
      return { ...original, revisions, outdatedAt: toIso(sentAt) };
    const news = kept.map((one) => ({
      ...one,
      entry: reviseEntry(one.entry, one.revisedDates ?? [], sentAt),
    }));
    // A site's own template for restarts cannot say that one is postponed.
    const isPostponed = news.some(({ entry }) => entry.kind === 'postponed');
    const revision = await renderMail(ctx, isPostponed ? 'server-list' : template, { ...mail, news }, links);
    revisions.push({ ...revision, ifSentFrom: toIso(sentAt), ...(isRemainder && { isRemainder }) });
  }
  return revisions.length === 0 ? original : { ...original, revisions };
}

function renderMail(
  ctx: Context<unknown>,
  template: OwnerTemplate,
  { news, round }: OwnerMail,
  links: MailLinks,
) {
  const entries = sortList(news.map(({ entry }) => entry));
  if (template === 'restart-notice') return ctx.letter(template, toRestartData(entries), links);
  if (template === 'reboot-notice' || template === 'reboot-consent')
    return ctx.letter(template, toMaintenanceData(entries, news[0]!.owner!), links);
  const list = toListMail(entries, ctx.zone ?? 'UTC', round);
  if (template === 'server-list') return ctx.letter(template, list, links);
  return ctx.letter(template, toServiceNotice(list), links);
}
