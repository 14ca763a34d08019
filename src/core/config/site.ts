/** Schema of `site`: the name and contact with which mails to owners are signed. */
import { z } from 'zod';
import { DEFAULT_SENDER } from '../mail/config.ts';
import type { SiteIdentity } from '../mail/owner-mail.ts';
import * as form from './forms.ts';
import { text, Word } from './schema-parts.ts';

export const SiteSchema = z.strictObject({
  name: Word.optional().describe(
    'The name of your cloud. With "Example Cloud", mails are signed "The Example Cloud team". By default, the name in `mail.from` is used',
  ),
  contact: Word.optional().describe(
    'How server owners can reach you: a mail address, a URL or a phone number. By default, the address in `mail.from` is used',
  ),
  url: text(form.webFault)
    .optional()
    .describe('The URL of a page on your website that explains these mails to owners'),
});

interface SenderSettings {
  readonly site: z.output<typeof SiteSchema>;
  readonly mail?: { readonly from: string } | undefined;
}

/** What `site` leaves out is taken from the sender of mails. */
export function siteIdentityOf({ site, mail }: SenderSettings): SiteIdentity {
  const from = mail === undefined || mail.from === DEFAULT_SENDER ? '' : mail.from;
  const [, sender, address = from] = /^\s*"?(.*?)"?\s*<(.*)>$/.exec(from) ?? [];
  const name = (site.name ?? (sender || 'cloud')).replace(/^the /i, '');
  return {
    team: /\bteam\b/i.test(name) ? name : `${name} team`,
    contact: site.contact ?? address,
    url: site.url ?? '',
  };
}
