/** Notices are sent later, each once, if a real relay is down for an hour. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { smtpTransport } from '../../../../src/core/mail/smtp-transport.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { type MailPeers, startMailPeers, WHY_NO_MAIL_PEERS } from '../../../support/mail-peers.ts';
import { look, PatchedSite, rowsOf } from '../support/patching.ts';
import { host } from '../support/polls.ts';

const PLACE = 'hour';
const OWNERS = Array.from({ length: 14 }, (_, n) => `owner${n}`);
/** All retries of the outbox in an hour: after 15 s, 30 s, and so on up to every 15 minutes. */
const TRIES_IN_AN_HOUR = 9;

describe.skipIf(WHY_NO_MAIL_PEERS !== undefined)(
  `a real Postfix${WHY_NO_MAIL_PEERS === undefined ? '' : ` (${WHY_NO_MAIL_PEERS})`}`,
  () => {
    let peers: MailPeers;
    let testBed: TestBed;
    beforeAll(async () => {
      peers = await startMailPeers();
      testBed = await openTestBed();
    });
    afterAll(async () => {
      await testBed.close();
      await peers.stop();
    });

    it('delivers every notice exactly once after Postfix has been down for an hour', async () => {
      const site = new PatchedSite(PLACE, ...OWNERS);
      for (const owner of OWNERS) {
        site.give(owner, owner);
        site.cloud.users.set(owner, `${PLACE}-${owner}@lab.example`);
      }
      site.feed = OWNERS.map((owner) => host(owner, ['CVE-1']));
      const sink = smtpTransport({ url: peers.smtpUrl, from: 'Cloud patching <patching@lab.example>' });
      const open = () => site.process(testBed, { deliver: (mail, done) => sink.send(mail, done) });
      const redis = testBed.redis.connect();
      const due = `{${PLACE}}:outbox:due`;

      await peers.relay('down');
      const living = await open();
      const told = await look(living);
      const posted = await redis.zcard(due);
      for (let tries = 0; tries < TRIES_IN_AN_HOUR; tries += 1) {
        await redis.hset(`{${PLACE}}:outbox:closed`, 'until', 1);
        expect(await living.engine.sendMails()).toBe(0);
      }
      const waiting = await redis.zrange(due, '0', '-1');
      const states = await redis.hvals(`{${PLACE}}:outbox:state`);
      // Another run in that hour, by a new process.
      site.now = new Date(site.now.getTime() + 1_800_000);
      const other = await open();
      const again = await look(other);

      expect(told).toMatchObject({ state: 'succeeded', result: { sent: OWNERS.length } });
      expect(again).toMatchObject({ state: 'succeeded', result: { sent: 0 } });
      expect(states).toContainEqual(expect.stringMatching(/^waiting: .*ECONNREFUSED/));
      expect(waiting).toHaveLength(posted);

      await peers.relay('up');
      await redis.hset(`{${PLACE}}:outbox:closed`, 'until', 1);
      await eventually('an empty outbox', async () => {
        await other.engine.sendMails();
        return (await redis.zcard(due)) === 0;
      });
      const boxes = OWNERS.map((owner) => `${PLACE}-${owner}`);
      await eventually('all mail', async () => boxes.every((box) => peers.inbox(box).length > 0));

      for (const box of boxes) {
        const ids = peers.inbox(box).map((raw) => /^Message-ID:\s*(<[^>]+>)/im.exec(raw)?.[1]);
        expect(ids).toEqual(
          waiting.filter((id) => id.startsWith(`<patch-compliance.${box}-lab.example.first.`)),
        );
        expect(ids).toHaveLength(1);
      }
      expect(Object.keys(await rowsOf(other, 'patch-notices'))).toHaveLength(OWNERS.length);
      redis.disconnect();
      sink.close();
    });
  },
);
