/** Each owner gets exactly one notice if the process is killed, with a real relay and real mailboxes. */
import { execFile } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import { smtpTransport } from '../../../../src/core/mail/smtp-transport.ts';
import { eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { everywhere } from '../../../support/everywhere.ts';
import { type MailPeers, startMailPeers, WHY_NO_MAIL_PEERS } from '../../../support/mail-peers.ts';
import { work } from '../../../support/run-job.ts';
import { look } from '../support/patching.ts';
import { FROM, mailboxesAt, type ProcessSettings, RUN, siteAt } from './support/patching-killed.ts';

const PROCESS = new URL('./support/patching-process.ts', import.meta.url).pathname;
const AT_ONCE = 3;

describe.skipIf(WHY_NO_MAIL_PEERS !== undefined)(
  `a run that is killed, and a real Postfix and Dovecot${WHY_NO_MAIL_PEERS === undefined ? '' : ` (${WHY_NO_MAIL_PEERS})`}`,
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

    it('sends every owner exactly one notice, regardless of the step at which the daemon is killed', async () => {
      const whole = await lived('whole');
      const boundaries = Number(whole.said);
      const wrong = await everywhere(
        Array.from({ length: boundaries }, (_, n) => n),
        AT_ONCE,
        async (dieAt) => {
          const place = `died${dieAt}`;
          const { signal } = await lived(place, dieAt);
          await goOn(place);
          const notices = await noticesAt(place);
          if (signal !== 'SIGKILL' || notices.some((ids) => ids.size !== 1))
            return { dieAt, signal, notices: notices.map((ids) => [...ids]) };
          return undefined;
        },
      );

      expect(wrong).toEqual([]);
      expect((await noticesAt('whole')).map((ids) => ids.size)).toEqual([1, 1, 1]);
      expect(boundaries).toBeGreaterThan(20);
    });

    async function lived(place: string, dieAt?: number): Promise<{ said: string; signal: string | null }> {
      const url = testBed.redis.name.replace(/^private, on /, '');
      const asked: ProcessSettings = {
        url,
        place,
        smtp: peers.smtpUrl,
        ...(dieAt !== undefined && { dieAt }),
      };
      return new Promise((resolve) => {
        const child = execFile(process.execPath, [PROCESS, JSON.stringify(asked)], (_, said, faults) => {
          if (child.signalCode === null && child.exitCode !== 0) throw new Error(faults);
          resolve({ said, signal: child.signalCode });
        });
      });
    }

    /** Another daemon resumes the run, or creates it if it does not exist yet. */
    async function goOn(place: string): Promise<void> {
      const sink = smtpTransport({ url: peers.smtpUrl, from: FROM });
      const living = await siteAt(place).process(testBed, {
        leaseMs: 1500,
        deliver: (mail, done) => sink.send(mail, done),
      });
      if ((await living.engine.runs.get(RUN)) === undefined) await look(living, { id: RUN });
      await eventually('the end of the run', async () => isOver((await work(living, RUN)).run.state));
      // A mail that the dead process was sending stays locked for the timeout of a relay.
      const redis = testBed.redis.connect();
      await eventually('all mails sent', async () => {
        await redis
          .zrange(`{${place}}:outbox:due`, '0', '-1')
          .then((ids) => Promise.all(ids.map((id) => redis.zadd(`{${place}}:outbox:due`, '1', id))));
        await living.engine.sendMails();
        return (await redis.zcard(`{${place}}:outbox:due`)) === 0;
      });
      redis.disconnect();
      sink.close();
    }

    /** The Message-IDs in the mailbox of each owner, once it is not empty. */
    async function noticesAt(place: string): Promise<Set<string>[]> {
      const boxes = mailboxesAt(place);
      await eventually(
        `mails at ${place}`,
        async () => boxes.every((box) => peers.inbox(box).length > 0),
        60_000,
      );
      return boxes.map(
        (box) =>
          new Set(peers.inbox(box).flatMap((raw) => /^Message-ID:\s*(<[^>]+>)/im.exec(raw)?.[1] ?? [])),
      );
    }
  },
);
