/** `nightshift test-notification`: sends one message at once, without Redis or a daemon, to check a configuration. */

import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { messageOf } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { UserError } from '../../../common/user-error.ts';
import { unknownNameMessage } from '../../../common/validation-messages.ts';
import { notificationRecipient } from '../../channels/notification-routing.ts';
import { secretsIn } from '../../config/read-config.ts';
import { checkConfig } from '../../installation/check-config.ts';
import { mailHostOf, openClients } from '../../installation/clients.ts';
import { operatorMail } from '../../reports/operator-mail.ts';
import { type GlobalOptions, terminalFor } from '../command-context.ts';
import { describeArgument } from '../describe-argument.ts';

export function defineTestNotification(command: Command): void {
  describeArgument(command, 'name of an entry in `notifications`');
  command
    .description(
      'Sends a test message to one entry of `notifications`, using its templates, and reports whether the message was accepted.',
    )
    .action((name: string, _: unknown, self: Command) => send(name, self.optsWithGlobals<GlobalOptions>()));
}

async function send(name: string, common: GlobalOptions): Promise<void> {
  const config = await checkConfig(common.config);
  const names = Object.keys(config.notifications);
  if (!names.includes(name)) throw new UserError(unknownNameMessage('notification', name, names));
  const clients = await openClients(config, secretsIn(config));
  const mail = {
    ...operatorMail({ operators: [notificationRecipient(config, name)] }, 'Test message', {
      headline: 'This is a test message. No action is needed.',
      sections: [{ key: 'sender', text: `It was sent to check the entry "${name}" under notifications.` }],
    }),
    messageId: `<test.${randomUUID()}@${mailHostOf(config)}>`,
    headers: { Date: new Date().toUTCString().replace('GMT', '+0000') },
    cause: { event: 'test', job: 'test' },
  };
  try {
    await clients.deliver(mail, []);
  } catch (error) {
    const key = config.notifications[name]?.mail === undefined ? `notifications.${name}` : 'mail';
    throw new Error(
      joinClauses(`The test message to ${name} failed`, messageOf(error), `Check \`${key}\`.`),
      {
        cause: error,
      },
    );
  } finally {
    clients.close();
  }
  const isKept = config.notifications[name]?.mail !== undefined && !(config.mail && 'smtp' in config.mail);
  const terminal = terminalFor(common);
  terminal.print(
    isKept
      ? 'The test message is in the mail folder, because `mail.smtp` is not configured.'
      : `The test message to ${name} was accepted.`,
  );
  terminal.json({ name, sent: !isKept });
}
