/** Evaluates an entry of a release notes feed. It is only a hint: no bundle is fetched because of it. */
import { plainName } from '../../../common/names.ts';
import { readHtml } from '../../../common/text/html-to-text.ts';
import { levelOf } from '../releases/version.ts';
import { NODE_OS } from '../releases/version-lines.ts';
import { ANNOUNCEMENT_DEFAULTS, type Announcement } from './announcement.ts';
import type { NewsEntry } from './announcement-source.ts';
import type { Channel } from './channel.ts';
import { checkLink, redactLink } from './links.ts';
import { asksForWindow, componentsIn, cvesIn, isNodeOs, isSecurity } from './named-components.ts';
import { namedLines } from './named-releases.ts';
import { namesProduct, versionsIn, withoutForeignVersions } from './named-version.ts';

const MOST_TITLE = 300;

/** A release if the title names the product and exactly one version; otherwise ignored, with the reason. */
export function readNews({ id, title, link, date, text }: NewsEntry, channel: Channel): Announcement {
  const subject = title.replaceAll(/\s+/g, ' ').trim().slice(0, MOST_TITLE);
  const plain: Omit<Announcement, 'kind' | 'why'> = {
    messageId: `<news ${plainName(id.replaceAll(/[<>]+/g, ' '), MOST_TITLE)}>`,
    ...(date !== undefined && { date }),
    subject,
    ...ANNOUNCEMENT_DEFAULTS,
    author: { state: 'claimed', why: 'the source is a release notes feed, which is only treated as a hint' },
  };
  const [named] = namedLines({ subject, text: '', isSigned: false }, channel);
  const line = named?.line;
  const [version, ...others] = named ? [named.version] : versionsIn(withoutForeignVersions(subject, channel));
  if (line === undefined && !namesProduct(subject, channel))
    return {
      ...plain,
      kind: 'ignore',
      why: `the title of the feed entry does not mention ${channel.products[0]}`,
    };
  if (version === undefined || others.length > 0)
    return { ...plain, kind: 'ignore', why: 'the title of the feed entry does not name exactly one version' };

  const words = readHtml(text).text;
  const level = levelOf(version);
  const page = link === undefined ? undefined : checkLink(link, channel.hosts);
  return {
    ...plain,
    kind: 'release',
    product: line?.product ?? channel.products[0]!,
    version,
    ...(level !== undefined && { level }),
    security: isSecurity(subject, words),
    nodeOs: line === undefined ? isNodeOs(subject, words) : line === NODE_OS,
    maintenanceWindow: asksForWindow(words),
    components: line ? [line.component] : componentsIn(`${subject}\n${words}`),
    cves: cvesIn(`${subject}\n${words}`),
    ...(page !== undefined && !('refused' in page) && { notes: page.url.href }),
    refusedLinks:
      page !== undefined && 'refused' in page ? [{ link: redactLink(page.link), why: page.refused }] : [],
    why: `the release notes of ${version} were published`,
  };
}
