/** Logins with OAuth2 tokens to a real Postfix and a real Dovecot, from the configuration on. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/core/config/read-config.ts';
import { openClients } from '../../../src/core/installation/clients.ts';
import { eventually } from '../../support/engine.ts';
import { type MailPeers, startMailPeers, WHY_NO_MAIL_PEERS } from '../../support/mail-peers.ts';
import { CLIENT, startTokenServer } from '../../support/token-server.ts';

const USER = 'patchd';

describe.skipIf(WHY_NO_MAIL_PEERS !== undefined)(
  `OAuth2${WHY_NO_MAIL_PEERS === undefined ? '' : ` (${WHY_NO_MAIL_PEERS})`}`,
  () => {
    let tokens: Awaited<ReturnType<typeof startTokenServer>>;
    let peers: MailPeers;
    let dir: string;

    beforeAll(async () => {
      tokens = await startTokenServer(USER);
      peers = await startMailPeers({ introspectionUrl: `${tokens.url}/introspect` });
      dir = mkdtempSync(join(tmpdir(), 'ns-oauth2-'));
      writeFileSync(join(dir, 'ca.pem'), peers.ca);
    });
    beforeEach(() => void tokens.grants.splice(0));
    afterAll(async () => {
      await peers.stop();
      await tokens.close();
      rmSync(dir, { recursive: true });
    });

    async function open(more: object = {}, secret = CLIENT.secret) {
      const oauth2 = {
        tokenUrl: `${tokens.url}/token`,
        clientId: CLIENT.id,
        clientSecret: 'env:SECRET',
        ...more,
      };
      const login = { user: USER, oauth2, ca: join(dir, 'ca.pem') };
      const path = join(dir, 'nightshift.yaml');
      const mail = { smtp: peers.smtpsUrl, from: 'patchd@lab.example', ...login };
      writeFileSync(path, JSON.stringify({ mail, mailboxes: { inbox: { imap: peers.imapsUrl, ...login } } }));
      const env = { SECRET: secret, REFRESH: CLIENT.refreshToken };
      const clients = await openClients(await readConfig({ path, env, cwd: dir, jobs: {} }), []);
      onTestFinished(() => clients.close());
      const mailbox = clients.forRun({ job: 'read-bounces', acting: true }).mailbox('inbox');
      return {
        send: (subject: string) =>
          clients.deliver(
            {
              to: ['patchd@lab.example'],
              subject,
              text: 'Hello',
              messageId: `<${subject}@lab.example>`,
              headers: {},
            },
            [],
          ),
        read: () =>
          mailbox.read(undefined, { most: 10, maxBytes: 5000, signal: new AbortController().signal }),
      };
    }

    it('sends and reads mail with the client credentials grant, and reuses one token for many logins', async () => {
      const { send, read } = await open();

      await send('first');
      await eventually('the mail', async () => peers.inbox(USER).length > 0);
      await read();
      const { mails } = await read();

      expect(Buffer.from(mails[0]!.raw).toString()).toContain('Subject: first');
      expect(tokens.grants).toEqual(['client_credentials', 'client_credentials']);
    });

    it('uses the rotated refresh token when the relay rejects a revoked access token', async () => {
      const { send } = await open({ refreshToken: 'env:REFRESH' });
      await send('before');
      tokens.revokeTokens();
      await peers.relay('down');
      await peers.relay('up');

      await send('after');

      expect(tokens.grants).toEqual(['refresh_token', 'refresh_token']);
    });

    it('if no OAuth2 token is issued, pauses all mail and explains why without showing the secret', async () => {
      const { send, read } = await open({}, 'expired-secret');
      const message = expect.stringContaining(
        'did not issue an OAuth2 token: invalid_client [secret] is not valid',
      );

      await expect(send('never')).rejects.toMatchObject({ message, forAll: true });
      await expect(read()).rejects.toMatchObject({ message, retryable: false });
    });
  },
);
