/** Chooses the recipients of a message about a job. A recipient that appears in several entries gets it only once. */

import { rootJobOf } from '../../common/run-names.ts';
import { matchesWildcard } from '../../common/text/wildcard.ts';
import { chosenType } from '../config/one-of-types.ts';
import type { Config } from '../config/read-config.ts';
import type { Alert } from '../engine/alerts.ts';
import type { EngineOptions } from '../engine/engine.ts';
import type { Mail, MailCause } from '../engine/job.ts';
import { alertMail } from '../mail/alert-mail.ts';
import { decisionMail, questionMail } from '../mail/decision-mail.ts';
import type { MailSite } from '../reports/operator-mail.ts';
import type { ChannelType } from './channel-type.ts';
import { CHANNEL_TYPES } from './channel-types.ts';
import type { NotificationSettings } from './config.ts';
import type { NotificationEvent } from './notification-template.ts';

type Settings = Pick<Config, 'operators' | 'notifications'>;

/** Represents `operators.webhook` in the recipients of a mail. */
export const OPERATORS_WEBHOOK = 'webhook:operators';

const EVENT_OF_ALERT: Readonly<Record<Alert['kind'], NotificationEvent>> = {
  failing: 'failure',
  reminder: 'failure',
  recovered: 'recovery',
  succeeded: 'success',
  undecided: 'question',
  retired: 'question',
  orphans: 'question',
  missed: 'delay',
  skipped: 'delay',
  unscheduled: 'delay',
  waiting: 'delay',
};

/** Addresses, and `mail:NAME` or `channel:NAME` for entries of `notifications`; may be empty. */
export function recipientsOf(settings: Settings, cause: MailCause): string[] {
  const { mail, webhook } = operatorsFor(settings, cause);
  const entries = [...destinationsOf(settings, cause).keys()].map((name) =>
    notificationRecipient(settings, name),
  );
  return [...mail, ...(webhook ? [OPERATORS_WEBHOOK] : []), ...entries];
}

export function notificationRecipient({ notifications }: Settings, name: string): string {
  return `${notifications[name]?.mail ? 'mail' : 'channel'}:${name}`;
}

/** Whether a recipient is reached through the mail relay, and not through a webhook or a chat. */
export function isMailRecipient(recipient: string): boolean {
  return recipient !== OPERATORS_WEBHOOK && !recipient.startsWith('channel:');
}

/** By entry: its addresses or its channel, without those that already get the message. */
export function destinationsOf(settings: Settings, cause: MailCause): Map<string, string[]> {
  const { mail, webhook } = operatorsFor(settings, cause);
  const served = new Set([...mail, webhook?.reveal()].map((recipient) => recipient?.toLowerCase()));
  const destinations = new Map<string, string[]>();
  for (const [name, entry] of Object.entries(settings.notifications)) {
    if (!wants(entry, cause)) continue;
    const others = (entry.mail ?? [channelOf(entry)]).filter(
      (recipient) => !served.has(recipient.toLowerCase()),
    );
    for (const recipient of others) served.add(recipient.toLowerCase());
    if (others.length > 0) destinations.set(name, others);
  }
  return destinations;
}

function operatorsFor({ operators }: Settings, { event }: MailCause): Settings['operators'] {
  return event === 'success' ? { mail: [] } : operators;
}

function wants({ on, jobs }: NotificationSettings, { event, job, about }: MailCause): boolean {
  // The success that ends a series of failures is announced only as a recovery.
  const isSuccess = event === 'recovery' && about === undefined;
  const isWanted = on.some(
    (wantedEvent) => wantedEvent === event || (wantedEvent === 'success' && isSuccess),
  );
  return isWanted && jobs.some((pattern) => matchesWildcard(job, pattern));
}

function channelOf(entry: NotificationSettings): string {
  const { type, settings } = chosenType<ChannelType>(CHANNEL_TYPES, entry);
  return type.destination(settings, entry);
}

/** The people who read the reports of a job. A webhook is a program, which may depend on getting every event. */
function readersOfReports(settings: Settings, job: string): Set<string> {
  const isForPeople = (entry: NotificationSettings): boolean =>
    entry.mail !== undefined || chosenType<ChannelType>(CHANNEL_TYPES, entry).type.isChat === true;
  const names = [...destinationsOf(settings, { event: 'report', job }).keys()];
  const entries = names.filter((name) => isForPeople(settings.notifications[name]!));
  return new Set([
    ...settings.operators.mail,
    ...entries.map((name) => notificationRecipient(settings, name)),
  ]);
}

/** The messages that the engine writes itself. `redact` masks secrets in JSON. */
export function engineMessages(
  config: Settings & Pick<Config, 'timezone' | 'http'>,
  redact: (json: string) => string,
): Required<Pick<EngineOptions<object>, 'askOperators' | 'askApproval' | 'alertMail' | 'alertsOnSuccess'>> {
  const write = (
    event: NotificationEvent,
    run: string,
    compose: (site: MailSite) => Mail | undefined,
  ): Mail | undefined => {
    const cause = { event, job: rootJobOf(run) };
    const operators = recipientsOf(config, cause);
    const mail = compose({ operators, zone: config.timezone, consoleUrl: config.http.publicUrl });
    return mail && { ...mail, cause };
  };
  return {
    askOperators: (run, step, evidence) =>
      write('question', run, (site) => decisionMail({ ...site, run, step, evidence })),
    askApproval: (run, key, question) =>
      write('question', run, (site) => questionMail({ ...site, run, key, ...question })),
    alertMail: (alert) =>
      write(EVENT_OF_ALERT[alert.kind], 'run' in alert ? alert.run : alert.job, (site) => {
        const informed = alert.isReported && readersOfReports(config, alert.job);
        const operators = site.operators.filter((recipient) => !informed?.has(recipient));
        return alertMail(JSON.parse(redact(JSON.stringify(alert))) as Alert, { ...site, operators });
      }),
    alertsOnSuccess: (job) => recipientsOf(config, { event: 'success', job }).length > 0,
  };
}
