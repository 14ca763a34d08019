/** Sends a test mail to the operators. It bypasses the outbox, so that the caller gets the result immediately. */
import { randomUUID } from 'node:crypto';
import { formatList } from '../../common/format.ts';
import { type Config, secretsIn } from '../config/read-config.ts';
import { mailHostOf, openMail } from '../installation/clients.ts';
import { redactor } from '../installation/redact.ts';
import { operatorMail } from '../reports/operator-mail.ts';
import { type Connection, runCheck } from './check.ts';

/** Never rejects. The result contains no secrets. */
export async function sendTestMail(config: Config, by: string): Promise<Connection> {
  const to = config.operators.mail;
  const target = {
    name: 'test mail',
    address: '`mail.smtp`',
    ca: '`mail.ca`',
    fix: 'Check `mail` and `operators.mail`.',
  };
  const result = await runCheck(target, async () => {
    const transport = await openMail(config);
    const mail = {
      ...operatorMail({ operators: to }, 'Test mail', {
        headline: 'This is a test mail. No action is needed.',
        sections: [{ key: 'sender', text: `${by} sent it from the web console.` }],
      }),
      messageId: `<test.${randomUUID()}@${mailHostOf(config)}>`,
      headers: { Date: new Date().toUTCString() },
    };
    await transport.send(mail, []).finally(() => transport.close());
    return config.mail !== undefined && 'smtp' in config.mail
      ? `The mail relay accepted a test mail to ${formatList(to)}.`
      : 'The test mail was written to the mail folder, because mail.smtp is not set.';
  });
  return { ...result, detail: redactor(secretsIn(config))(result.detail) };
}
