/** The console's page with the texts of an owner's recent mails. */
import type { ConsoleModule } from '../../../../core/console/console-module.ts';
import { card, empty, heading, link, remark } from '../../../../core/console/parts/blocks.ts';
import { html } from '../../../../core/console/parts/html.ts';
import { subjectPath } from '../../../../core/console/parts/run-lists.ts';
import type { ConsolePage, Visit } from '../../../../core/console/visit.ts';
import { formatText, reportText } from '../../../../core/reports/text.ts';
import { describeMailDelivery, readRecentMails } from '../recent-mails.ts';

export default { pages: { '/owner-mails': mailsPage } } satisfies ConsoleModule;

async function mailsPage({ engine, zone, query: { owner = '' } }: Visit): Promise<ConsolePage> {
  const title = 'Recent mails';
  const cards = (await readRecentMails(engine, owner)).map((mail) =>
    card(mail.subject, [
      remark(
        formatText(
          reportText`This mail was written on ${{ at: mail.at }}. ${describeMailDelivery(mail)}`,
          zone,
        ),
      ),
      html`<p class="body lines">${mail.text}</p>`,
    ]),
  );
  const body =
    cards.length === 0
      ? [heading(title, {}), empty('No mail to this address is stored.', 'Mails are kept for up to 30 days.')]
      : [heading(title, { trail: link(subjectPath(`owner ${owner}`), owner) }), cards];
  return { title, body, isStatic: true };
}
