/** Which customers hear of a round of reboots, and what they are told. */

import { formatDay } from '../../../../common/format.ts';
import { type Customers, describeWindow, plainMail } from '../../../openstack/owners/customer-mails.ts';
import type { PlainMail } from '../../../openstack/owners/service-notice.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import type { AnnouncedRound } from '../../tables/announced-rounds.ts';

export function describeRound(
  { zone = 'UTC', window, options }: CampaignContext,
  round: AnnouncedRound,
  { isExtended, lastSentence }: { readonly isExtended: boolean; readonly lastSentence: string },
): PlainMail {
  const [firstDay, lastDay] = [round.from, round.until].map((at) => formatDay(at, zone));
  const subject = isExtended
    ? `Cloud maintenance continues until about ${lastDay}`
    : `Cloud maintenance from ${firstDay}`;
  return plainMail(subject, [
    `From ${firstDay}, we are restarting the hosts of our cloud to install updates. We expect to finish on ${lastDay}.`,
    window && !options.outsideWindow ? describeWindow(window) : undefined,
    [
      'Most servers are live-migrated to other hosts first, which can slow them down and pause them for a few seconds.',
      options.owners && 'If we have to restart a server, we tell its owner beforehand.',
      lastSentence,
    ]
      .filter(Boolean)
      .join(' '),
  ]);
}

export const WILL_WRITE_AGAIN = 'We will write again when the work has ended.';

export const WILL_NOT_WRITE_AGAIN =
  'We do this regularly. From now on, we will write only when there is news about one of your servers.';

export const ROUND_ENDED_EARLY = plainMail('Cloud maintenance has ended for now', [
  'We have ended the restarts of our hosts for now, although some hosts are left. We will write again before we continue.',
]);

/**
 * Returns the customers to notify. There are none if a platform update has started this campaign: it is part of that
 * maintenance, and no later run would do its work after a notice period.
 */
export function chooseCustomers({ options, trigger }: CampaignContext): Customers | undefined {
  return trigger.kind === 'run' ? undefined : options.customers;
}
