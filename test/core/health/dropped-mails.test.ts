/** `status` shows the mails to operators that the outbox has given up on. */
import { expect, it, onTestFinished } from 'vitest';
import { MailError } from '../../../src/core/mail/mail-message.ts';
import { ConsoleClient } from '../console/support/client.ts';
import { OPERATE, openTestServer } from '../http/support/server.ts';

it('lists each dropped mail until an operator dismisses the item, and a later one again', async () => {
  const deliver = () =>
    Promise.reject(new MailError('the relay answered "550 no such user"', { retryable: false }));
  const server = await openTestServer({ engine: { deliver } });
  onTestFinished(() => server.close());
  const readStatus = async () => (await server.ask('/api/v1/status')).text;
  async function drop(...subjects: string[]): Promise<void> {
    for (const subject of subjects)
      await server.engine.vitals.post({ id: subject, to: ['ops@example.org'], subject, text: '' });
    await server.engine.sendMails();
  }
  const subjects = [1, 2, 3, 4, 5].map((n) => `hv0${n} has failed`);

  await drop(...subjects);
  const status = await readStatus();
  for (const text of [...subjects, '550 no such user']) expect(status).toContain(text);

  const kim = await ConsoleClient.signedIn(server.url, OPERATE);
  await (await kim.open('/do/dismiss-need?key=dropped+messages')).press('Dismiss this item');
  expect(await readStatus()).not.toContain('has failed');

  await drop('hv06 has failed');
  expect(await readStatus()).toContain('hv06 has failed');
});
