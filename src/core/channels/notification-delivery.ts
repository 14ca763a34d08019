/** Delivers outbox entries to mail addresses and channels. Messages to operators get a link to the console. */

import { PermanentError } from '../../common/errors.ts';
import { rootJobOf } from '../../common/run-names.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import { chosenType } from '../config/one-of-types.ts';
import { type Config, secretsIn } from '../config/read-config.ts';
import { readKeyFile } from '../config/read-key-file.ts';
import type { MailCause } from '../engine/job.ts';
import type { Deliver, OutgoingMail } from '../engine/outbox.ts';
import type { ChannelType } from './channel-type.ts';
import { CHANNEL_TYPES } from './channel-types.ts';
import type { NotificationSettings } from './config.ts';
import { destinationsOf, OPERATORS_WEBHOOK } from './notification-routing.ts';
import { renderNotification } from './notification-template.ts';
import type { WebhookMessage } from './webhook.ts';
import { withLink } from './with-link.ts';

type Entry = Omit<NotificationSettings, 'on' | 'jobs'>;

/** `signal` aborts requests to channels. */
export function deliveryOf(config: Config, sendMail: Deliver, signal: AbortSignal): Deliver {
  return async (mail, done) => {
    const { publicUrl } = config.http;
    const message = messageOf(mail, publicUrl);
    const wrappedMail = { ...mail, text: mail.wrappedText ?? mail.text };
    const link = publicUrl && mail.path ? publicUrl + mail.path : message.url;
    const [recipient = ''] = mail.to;
    // A recipient such as `channel:ops` names an entry of `notifications`. Anything else is a plain mail address.
    const [, name] = /^(?:mail|channel|webhook):([\w-]+)$/.exec(recipient) ?? [];
    if (name === undefined) {
      const isForOperators = mail.to.some((address) => config.operators.mail.includes(address));
      return sendMail(isForOperators ? withLink(wrappedMail, link) : wrappedMail, done);
    }
    const { entry, caKey } = findNotificationSettings(config, recipient, name);
    const cause = mail.cause ?? { event: 'report', job: rootJobOf(message.run ?? '') };
    const subject = toSingleLine((await renderTemplate(entry.subject, message, cause)) || message.subject);
    const templateText = await renderTemplate(entry.text, message, cause);
    if (entry.mail !== undefined) {
      // The HTML part is dropped if a template replaces the text, because the two would then differ.
      const { html: _, ...templatedMail } = { ...mail, text: templateText || message.text };
      const to = destinationsOf(config, cause).get(name) ?? entry.mail;
      return sendMail(withLink({ ...(entry.text ? templatedMail : wrappedMail), to, subject }, link), done);
    }
    await Promise.all(secretsIn(entry).map((secret) => secret.refresh()));
    const { callWebhook } = await import('./webhook.ts');
    const { type, settings } = chosenType<ChannelType>(CHANNEL_TYPES, entry);
    const chatText = type.isChat ? mail.chat : undefined;
    const channelMessage = { ...message, subject, text: templateText || chatText || message.text };
    const request = type.request(settings, channelMessage, {
      ...entry,
      body: await renderTemplate(entry.body, channelMessage, cause),
    });
    await callWebhook({
      ...request,
      id: message.id,
      ca: entry.ca && (await readKeyFile(entry.ca)),
      caKey,
      signal,
    });
  };
}

/** `caKey` is the configuration key of the CA file, for error messages. */
function findNotificationSettings(
  { operators, notifications }: Config,
  recipient: string,
  name: string,
): { entry: Entry; caKey: string } {
  const { webhook, webhookSecret: secret, webhookCa: ca } = operators;
  const [key, caKey, entry] =
    recipient === OPERATORS_WEBHOOK
      ? ['operators.webhook', 'operators.webhookCa', webhook && { webhook, secret, ca }]
      : [`notifications.${name}`, `notifications.${name}.ca`, notifications[name]];
  if (entry === undefined) throw new PermanentError(`\`${key}\` is no longer configured`);
  return { entry, caKey };
}

async function renderTemplate<T>(
  template: T | undefined,
  message: WebhookMessage,
  { event, job }: MailCause,
): Promise<T | undefined> {
  if (template === undefined) return undefined;
  return renderNotification(template, { ...message, event, job });
}

function messageOf(
  { messageId, subject, text, headers, cause }: OutgoingMail,
  publicUrl: string | undefined,
): WebhookMessage {
  const run = headers['X-Nightshift-Run'] ?? cause?.about?.run;
  return {
    id: messageId.replaceAll(/[<>]/g, ''),
    subject,
    text,
    ...(run && { run }),
    ...(run && publicUrl && { url: `${publicUrl}/runs/${encodeURIComponent(run)}` }),
    at: new Date(headers.Date ?? 0).toISOString(),
    ...(cause?.about && { event: cause.event, host: cause.about.host, key: cause.about.key }),
  };
}
