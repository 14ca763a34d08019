/** Who is told about a maintenance, and the wording of those mails. They name no hosts, commands or vulnerabilities. */

import { z } from 'zod';
import { formatList, nameZone } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import type { SiteWindow } from '../../../common/time/window.ts';
import type { PlainMail } from './service-notice.ts';

export const customerSettings = {
  customers: z
    .strictObject({
      to: z.array(z.email()).default([]).describe('The addresses to notify, such as a mailing list'),
      owners: z
        .boolean()
        .default(false)
        .describe(
          'Also notify the owner of every server in the cloud. A campaign with `patchWithin` tells an owner only of the first round, unless its option `owners` is false',
        ),
      message: z
        .string()
        .min(1)
        .optional()
        .describe('A closing paragraph for these mails, such as whom to contact'),
    })
    .refine(({ to, owners }) => owners || to.length > 0, 'must have addresses in `to`, or `owners: true`')
    .optional()
    .describe(
      'Who is notified by email before and after work that customers may notice. By default, nobody is notified',
    ),
  noticeHours: z
    .number()
    .nonnegative()
    .default(24)
    .describe('How many hours to wait between notifying customers and starting the work'),
};

export type CustomerSettings = z.output<z.ZodObject<typeof customerSettings>>;
export type Customers = NonNullable<CustomerSettings['customers']>;

/** The effect of the reboots that follow an update. */
export const MIGRATIONS =
  'after the update, your servers may be live-migrated to other hosts, which can slow them down and pause them for a few seconds';

/** Tells the reader of a dry run who would be notified, and how early. */
export function describeNotice({
  options: { customers, noticeHours },
  lacksMail,
}: {
  readonly options: CustomerSettings;
  readonly lacksMail?: boolean | undefined;
}): string {
  if (customers === undefined)
    return 'Customers may notice this work, but they will not be notified. To notify them, set the option `customers`.';
  if (lacksMail && noticeHours > 0) return asSentence(CUSTOMERS_CANNOT_BE_TOLD);
  const recipients = [...customers.to, ...(customers.owners ? ['the owners of all servers'] : [])];
  return `An announcement will be sent to ${formatList(recipients)} at least ${noticeHours} h before the work starts.`;
}

export const CUSTOMERS_CANNOT_BE_TOLD =
  'the work cannot begin, because no mail relay is configured to announce it to customers. Set `mail.smtp`, or set `mail.folder` if you pass the mails on yourself';

export function updateAnnouncement(
  start: string,
  effects: readonly string[],
  window: SiteWindow | undefined,
): PlainMail {
  return plainMail(`Cloud maintenance from ${start}`, [
    `We will be updating the cloud, starting no earlier than ${start}.`,
    window && describeWindow(window),
    `What you may notice, depending on the services you use:\n${effects.map((effect) => `- ${effect}`).join('\n')}`,
    'If a request fails, please try again a few minutes later. We will write again when the work has ended.',
  ]);
}

export function describeWindow({ times, zone }: SiteWindow): string {
  return `The work is planned for our maintenance window, ${times.open} to ${times.backBy} (${nameZone({ zone })}), and may take more than one such window.`;
}

/** A maintenance is `cancelled` only before any work has begun. It can be `stopped` at any point, for any reason. */
export type Ending = 'complete' | 'reboots-follow' | 'cancelled' | 'stopped';

/** `name` begins the subject, as in `Cloud maintenance`. `start` is the time that was announced. */
export function closingMail(ending: Ending, name: string, start: string): PlainMail {
  const maintenance = `The maintenance that we announced for ${start}`;
  switch (ending) {
    case 'complete':
      return plainMail(`${name} is complete`, [`${maintenance} is complete.`]);
    case 'reboots-follow':
      return plainMail('The cloud update is installed, and server migrations follow', [
        `The software update that we announced for ${start} has been installed.`,
        'We will now restart the hosts that need it, which may take several maintenance windows. Your servers may be live-migrated to other hosts first. This can slow them down and pause them for a few seconds.',
      ]);
    case 'cancelled':
      return plainMail(`${name} is cancelled`, [
        `${maintenance} will not take place. Nothing has been changed.`,
      ]);
    case 'stopped':
      return plainMail(`${name} has stopped before it was complete`, [
        `${maintenance} has stopped before it was complete. If the work had begun, some services may be unavailable until we have restored them.`,
        'We may continue the work later. Please contact us if something is not working for you.',
      ]);
  }
}

export function plainMail(subject: string, paragraphs: readonly (string | undefined)[]): PlainMail {
  return { subject, text: paragraphs.filter((paragraph) => paragraph !== undefined).join('\n\n') };
}
