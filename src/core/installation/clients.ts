/**
 * Creates all clients from the configuration, each on first use: an idle daemon stays small, and a job that needs no
 * cloud runs without one.
 */

import { hostname } from 'node:os';
import { join } from 'node:path';
import { PermanentError } from '../../common/errors.ts';
import { onDemand } from '../../common/on-demand.ts';
import { once } from '../../common/once.ts';
import { unknownNameMessage } from '../../common/validation-messages.ts';
import { deliveryOf } from '../channels/notification-delivery.ts';
import { recipientsOf } from '../channels/notification-routing.ts';
import { revealCredentials } from '../config/credentials.ts';
import type { Config } from '../config/read-config.ts';
import { readKeyFile } from '../config/read-key-file.ts';
import type { Secret } from '../config/secret.ts';
import { siteIdentityOf } from '../config/site.ts';
import type { Clients } from '../context.ts';
import type { Deliver, MailRate } from '../engine/outbox.ts';
import { AddressBook } from '../hosts/address-book.ts';
import type { Host } from '../hosts/host.ts';
import { readInventories } from '../hosts/inventories.ts';
import { machinesFor } from '../hosts/machines.ts';
import { sshSettingsOf } from '../hosts/ssh/ssh-settings.ts';
import type { Mailbox } from '../mail/mailbox.ts';
import type { MailTransport } from '../mail/smtp-transport.ts';
import { contributions } from '../module-api/contributions.ts';
import { handbackDir, handbackIn } from './handback.ts';
import { JobSecrets } from './job-secrets.ts';
import type { ClientContext, RunIdentity } from './module-clients.ts';
import { textRedactor } from './redact.ts';
import { jobSchedule } from './scheduled-starts.ts';
import { withCurrentSecrets } from './with-current-secrets.ts';

export interface OpenedClients {
  /** The clients in a run's `ctx`. Opens nothing: errors appear on the first call to a client. */
  forRun(run: RunIdentity): Clients;
  readonly jobSecrets: JobSecrets;
  readonly deliver: Deliver;
  close(): void;
}

/** Credentials that a client reads later are added to `secrets`, so that logs never show them. */
export async function openClients(
  config: Config,
  secrets: Secret[],
  installation: Pick<ClientContext, 'now' | 'control'> = {},
): Promise<OpenedClients> {
  const closing: (() => void)[] = [];
  const hosts = once(async () => {
    const opened = await openHosts(config);
    closing.push(() => opened.close());
    return opened;
  });
  const connect: Clients['host'] = (name, access): Host => ({
    run: async (argv, options) => (await hosts()).host(name, access).run(argv, options),
  });
  const addressBook = new AddressBook({
    addresses: config.ssh?.addresses ?? {},
    readInventories: () => readInventories(config),
    connect,
    now: () => performance.now(),
  });
  const sink = withCurrentSecrets(config.mail, async () => {
    const opened = await openMail(config);
    closing.push(() => opened.close());
    return opened;
  });
  const sendMail: Deliver = async (mail, done) => {
    await (await sink()).send(mail, done);
    if (config.mail === undefined) return 'no-relay';
    return 'smtp' in config.mail ? undefined : 'folder';
  };
  const sending = new AbortController();
  closing.push(() => sending.abort());
  const mailTemplates = once(async () => {
    const { openTemplates, readTemplates } = await import('../mail/mail-templates.ts');
    return openTemplates(await readTemplates(config.mailTemplates), config.timezone, siteIdentityOf(config));
  });
  const monitoring = monitoringOf(config);
  const mailboxes = mailboxesOf(config);
  const mailbox = (name: string): Mailbox => mailboxNamed(name, mailboxes);
  const context = {
    ...installation,
    config,
    secrets,
    mailbox,
    onClose: (close: () => void) => void closing.push(close),
  };
  const modules = (await contributions('clients')).map((open) => open(context));
  const jobSecrets = new JobSecrets(config.secrets, secrets);
  const redact = textRedactor(secrets);

  return {
    jobSecrets,
    forRun: ({ id, job, acting }) => ({
      // Each module provides the members that it has added to `Clients`.
      ...(Object.assign({}, ...modules.map((forRun) => forRun({ job, acting }))) as Clients),
      host: (name, access) => (access === undefined ? addressBook.host(name) : connect(name, access)),
      ...machinesFor(config, job),
      secret: (name) => jobSecrets.reveal(job, name),
      redact,
      outputBytes: config.keep.outputMiB * 2 ** 20,
      consoleUrl: config.http.publicUrl,
      ...monitoring,
      mailbox,
      http: async (call, options) => (await import('../http-client/call-http.ts')).callHttp(call, options),
      operators: recipientsOf(config, { event: 'report', job }),
      lacksMail: config.mail === undefined,
      letter: async (name, facts, links) => (await mailTemplates()).write(name, facts, links),
      hasOwnTemplate: async (name) => (await mailTemplates()).isOwn(name),
      armed: config.jobs[job]?.armed ?? false,
      zone: config.timezone,
      ...windowOf(config, job),
      scheduleOf: (name) => jobSchedule(config, name),
      optionsOf: (name) => config.jobs[name]?.options ?? {},
      summarizeJobs: async (scope) =>
        (await import('../console/job-summaries.ts')).summarizeInStep(config, scope),
      handback: handbackIn(handbackDir(config.stateDir), id),
    }),
    deliver: deliveryOf(config, sendMail, sending.signal),
    close: () => {
      for (const close of closing) close();
    },
  };
}

function windowOf(config: Config, job: string): Pick<Clients, 'window'> {
  const { window } = jobSchedule(config, job);
  return window === undefined ? {} : { window };
}

async function openHosts({ ssh }: Config) {
  if (ssh === undefined) {
    throw new PermanentError('this job needs SSH access to the hypervisors, but `ssh` is not configured');
  }
  if (ssh.config !== undefined)
    return (await import('../hosts/ssh/openssh.ts')).openSshHosts(ssh, ssh.config);
  const { loginOf, sshHosts } = await import('../hosts/ssh/ssh.ts');
  const currentLogin = withCurrentSecrets(ssh, async () => loginOf(sshSettingsOf(ssh)));
  return sshHosts(sshSettingsOf(ssh), currentLogin);
}

/** APIs that are not configured are absent, so that a run can report this before it starts. */
function monitoringOf({ prometheus, alertmanager }: Config): Pick<Clients, 'prometheus' | 'alertmanager'> {
  return {
    ...(prometheus && {
      prometheus: onDemand(
        withCurrentSecrets(prometheus, async () => {
          const { openPrometheus } = await import('../monitoring/prometheus.ts');
          return openPrometheus({ url: prometheus.url, ...(await revealCredentials(prometheus)) });
        }),
      ),
    }),
    ...(alertmanager && {
      alertmanager: onDemand(
        withCurrentSecrets(alertmanager, async () => {
          const { openAlertmanager } = await import('../monitoring/alertmanager.ts');
          return openAlertmanager({ url: alertmanager.url, ...(await revealCredentials(alertmanager)) });
        }),
      ),
    }),
  };
}

export async function openMail({ mail, stateDir }: Config): Promise<MailTransport> {
  const { mailFolder, smtpTransport } = await import('../mail/smtp-transport.ts');
  if (mail === undefined || 'folder' in mail) {
    return mailFolder(mail?.folder ?? join(stateDir, 'mail'), mail);
  }
  const { smtp, login, oauth2, ca, dkim, ...plain } = mail;
  return smtpTransport({
    ...plain,
    url: smtp,
    ...(login && { user: login.user, password: login.password.reveal() }),
    ...(oauth2 && { user: oauth2.user, accessToken: await openOAuth2(oauth2) }),
    ...(ca && { ca: await readKeyFile(ca) }),
    ...(dkim && { dkim: { ...dkim, key: dkim.key.reveal() } }),
  });
}

async function openOAuth2({
  clientSecret,
  refreshToken,
  ca,
  ...plain
}: NonNullable<Config['mailboxes'][string]['oauth2']>) {
  const { accessTokens } = await import('../mail/oauth2.ts');
  return accessTokens({
    ...plain,
    clientSecret: clientSecret && (() => clientSecret.refresh()),
    refreshToken: refreshToken && (() => refreshToken.refresh()),
    ...(ca && { ca: await readKeyFile(ca) }),
  });
}

/** The domain of our Message-IDs. */
export function mailHostOf({ mail }: Config): string {
  return /@([\w.-]+)>?\s*$/.exec(mail?.from ?? '')?.[1] ?? hostname();
}

/** How fast mails may be sent. */
export function mailPaceOf({ mail }: Config): MailRate {
  const perMinute = mail !== undefined && 'smtp' in mail ? mail.maxPerMinute : undefined;
  return { atOnce: mail?.connections ?? 1, ...(perMinute && { perMinute }) };
}

/** By name; each is opened when first used. */
function mailboxesOf({ mailboxes }: Config): ReadonlyMap<string, Mailbox> {
  return new Map(
    Object.entries(mailboxes).map(([name, { imap, user, password, oauth2, folder, ca }]) => {
      const opened = once(async () => {
        const { imapMailbox } = await import('../mail/imap-mailbox.ts');
        const trusted = ca === undefined ? {} : { ca: await readKeyFile(ca) };
        const login = oauth2
          ? { accessToken: await openOAuth2(oauth2) }
          : { password: () => password!.refresh() };
        return imapMailbox({ name, url: imap, user, folder, ...login, ...trusted });
      });
      const mailbox: Mailbox = {
        read: async (after, limits) => (await opened()).read(after, limits),
        watch: async (watcher) => (await opened()).watch(watcher),
      };
      return [name, mailbox];
    }),
  );
}

function mailboxNamed(name: string, mailboxes: ReadonlyMap<string, Mailbox>): Mailbox {
  const mailbox = mailboxes.get(name);
  if (mailbox !== undefined) return mailbox;
  throw new PermanentError(unknownNameMessage('entry in `mailboxes` named', name, [...mailboxes.keys()]));
}
