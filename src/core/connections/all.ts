/** Connection checks of everything that the configuration names. They only read, and send no mail. */

import { join } from 'node:path';
import { formatCount } from '../../common/format.ts';
import { type Config, secretsIn } from '../config/read-config.ts';
import type { Secret } from '../config/secret.ts';
import type { Clients } from '../context.ts';
import { openClients, openMail } from '../installation/clients.ts';
import { redactor } from '../installation/redact.ts';
import { contributions } from '../module-api/contributions.ts';
import { type Connection, runCheck, skipped, targetUnder } from './check.ts';
import { checkJobAccess } from './job-access.ts';
import { checkRedis } from './redis.ts';

/** `hypervisor`: the one to log in to. Default: the first that is up. The results contain no secrets. */
export async function checkConnections(config: Config, hypervisor?: string): Promise<Connection[]> {
  const secrets = secretsIn(config);
  const opened = await openClients(config, secrets);
  const clients = opened.forRun({ job: '', acting: false });
  const context = { config, clients, secrets, hypervisor };
  try {
    const connectionChecks = await contributions('connectionChecks');
    const results = await Promise.all([
      checkRedis(config),
      ...connectionChecks.map((check) => check(context)),
      checkRelay(config),
      ...checkJobAccess(config, opened),
      ...Object.keys(config.mailboxes).map((name) => checkMailbox(name, clients)),
      ...checkMonitoring(clients),
    ]);
    return withoutSecrets(results.flat(), secrets);
  } finally {
    opened.close();
  }
}

function withoutSecrets(connections: readonly Connection[], secrets: readonly Secret[]): Connection[] {
  const redact = redactor(secrets);
  return connections.map((one) => (one.result === 'ok' ? one : { ...one, detail: redact(one.detail) }));
}

async function checkRelay(config: Config): Promise<Connection> {
  const { mail, stateDir } = config;
  if (mail === undefined || 'folder' in mail)
    return skipped(
      'mail relay',
      `\`mail.smtp\` is not set, so mails are saved in ${mail?.folder ?? join(stateDir, 'mail')}${mail ? '' : ', and notices to owners wait for a relay'}`,
    );
  const fix =
    'Check `mail.user` and `mail.password`, and that the relay accepts this machine. Use smtps:// for port 465, and smtp:// for ports with STARTTLS.';
  return runCheck({ name: 'mail relay', address: '`mail.smtp`', ca: '`mail.ca`', fix }, async () => {
    const transport = await openMail(config);
    await transport.verify?.().finally(() => transport.close());
    return `${'login' in mail ? 'logged in' : 'connected'} to ${mail.smtp}; no mail was sent`;
  });
}

function checkMailbox(name: string, clients: Clients): Promise<Connection> {
  return runCheck(targetUnder(`mailbox ${name}`, `mailboxes.${name}`), async (signal) => {
    await clients.mailbox(name).read(undefined, { most: 1, maxBytes: 1, signal });
    return 'logged in';
  });
}

function checkMonitoring({ prometheus, alertmanager }: Clients): Promise<Connection>[] {
  return [
    prometheus &&
      runCheck(targetUnder('Prometheus', 'prometheus'), () =>
        prometheus.query('vector(1)').then(() => 'answers queries'),
      ),
    alertmanager &&
      runCheck(targetUnder('Alertmanager', 'alertmanager'), async () =>
        formatCount((await alertmanager.alerts({})).length, 'alert'),
      ),
  ].filter((check) => check !== undefined);
}
