/** The bounce job marks undeliverable addresses and reports them once. */
// @module-tag slow

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { PermanentError } from '../../../../src/common/errors.ts';
import { type Clients } from '../../../../src/context.ts';
import { MAILBOX_CURSORS, type Mailbox, type MailboxPage } from '../../../../src/core/mail/mailbox.ts';
import { REFUSALS } from '../../../../src/core/mail/refusals.ts';
import type { DeliveryProblem } from '../../../../src/modules/openstack/owners/delivery-problems.ts';
import { ADDRESSES } from '../../../../src/modules/openstack/owners/delivery-problems.ts';
import { listAddresses } from '../../../../src/modules/patching/actions/addresses.ts';
import { clientsOver } from '../../../support/clients.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { FakeCloud } from '../../../support/fake-cloud.ts';
import { type MailTestBed, OURS, openMailing, workOne } from '../../../support/mail-test-bed.ts';
import { closedAddress } from '../../../support/ports.ts';
import { reply, type Smtp, startSmtp } from '../../../support/smtp.ts';
import { readLabels } from '../../../support/step-labels.ts';
import { JOBS, marks, told } from '../support/bounce-jobs.ts';

const NOBODY = `smtp://${await closedAddress()}`;
const CAME = '2026-01-27T10:00:00.000Z';

/** A delivery report about a mail to site.example, as stored in the mailbox. */
function bounce(name: string, status = '5.1.1', date = CAME): string {
  const our = OURS.address.replace('@', `+b=${name}=site.example@`);
  return `Delivered-To: ${our}\nDate: ${new Date(date).toUTCString()}\nContent-Type: multipart/report; report-type=delivery-status; boundary=b\n
--b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; x\n\nFinal-Recipient: rfc822; ${name}@site.example\nAction: failed\nStatus: ${status}\n
--b\nContent-Type: text/rfc822-headers\n\nMessage-ID: <patch.${name}.first@lab.example>\n--b--\n`;
}

/** A mailbox in memory that keeps its UIDVALIDITY, and pages as a server does. */
class MemoryMailbox implements Mailbox {
  readonly mails: string[];
  uidValidity = '1';
  reads = 0;
  pageSize = 2;
  broken: Error | undefined;

  constructor(...mails: string[]) {
    this.mails = mails;
  }

  read: Mailbox['read'] = async (after, { most }): Promise<MailboxPage> => {
    this.reads += 1;
    if (this.broken !== undefined && this.reads > 1) throw this.broken;
    const from = after?.uidValidity === this.uidValidity ? after.uid : 0;
    const page = this.mails.slice(from, from + Math.min(most, this.pageSize));
    const receivedAt = new Date();
    const mails = page.map((raw, i) => ({
      uid: from + i + 1,
      receivedAt,
      raw: Buffer.from(raw),
      isCut: false,
    }));
    return {
      mails,
      cursor: { uidValidity: this.uidValidity, uid: from + page.length },
      more: this.mails.length > from + page.length,
      renumbered: after !== undefined && after.uidValidity !== this.uidValidity,
    };
  };

  watch: Mailbox['watch'] = () => Promise.reject(new Error('nobody watches it'));
}

let testBed: TestBed;
let closings: (() => void | Promise<void>)[];
beforeEach(async () => {
  testBed = await openTestBed();
  closings = [];
});
afterEach(async () => {
  for (const close of closings) await close();
  await testBed.close();
});

async function open(
  mailbox: Mailbox,
  how: { url?: string; deathAt?: (point: DeathPoint) => boolean; clients?: Partial<Clients> } = {},
): Promise<MailTestBed> {
  const opened = await openMailing(testBed, JOBS, {
    smtp: { url: how.url ?? NOBODY },
    clients: { mailbox: () => mailbox, operators: [], ...how.clients },
    ...(how.deathAt && { deathAt: how.deathAt }),
  });
  closings.push(() => opened.sink.close());
  return opened;
}

const OPERATORS = { operators: ['ops@example.org'] };

describe('read-bounces', () => {
  it.each([
    ['one address', 1, 'bounced'],
    ['everybody, as with a faulty relay', 5, 'doubtful'],
  ])('judges mail that has come back for days from %s', async (_, count, state) => {
    const mailbox = new MemoryMailbox();
    const { engine } = await open(mailbox, { clients: OPERATORS });
    const marked: unknown[] = [];
    mailbox.pageSize = count;

    for (const day of [20, 21, 22, 23]) {
      const date = `2026-01-${day}T10:00:00.000Z`;
      mailbox.mails.push(
        ...Array.from({ length: count }, (_unused, n) => bounce(`owner${n}`, '4.4.1', date)),
      );
      marked.push((await workOne(engine, 'read-bounces')).result);
    }

    expect(new Set(Object.values(await marks(engine)))).toEqual(
      new Set([`${state}: 4.4.1 the mail bounced`]),
    );
    expect(marked).toMatchObject([
      { marked: count },
      { marked: 0 },
      { marked: 0 },
      { marked: Number(state === 'bounced') },
    ]);
  });

  it('marks undeliverable addresses, notifies operators once, and reads only new bounces in the next run', async () => {
    const mailbox = new MemoryMailbox(
      bounce('alice'),
      bounce('full', '5.2.2'),
      bounce('late', '4.4.1'),
      'Hello',
    );
    const { engine } = await open(mailbox, { clients: OPERATORS });

    const first = await workOne(engine, 'read-bounces');
    const second = await workOne(engine, 'read-bounces');
    mailbox.mails.push(bounce('alice'), bounce('bob'));
    const third = await workOne(engine, 'read-bounces');

    expect(first.result).toEqual({ mails: 4, marked: 3 });
    expect(await readLabels(engine, first.id)).toMatchObject({ 'tell operators': 'Notify operators' });
    expect(second.result).toEqual({ mails: 0, marked: 0 });
    expect(third.result).toEqual({ mails: 2, marked: 1 });
    expect(first.report?.headline).toBe('Read 4 mails and marked 3 addresses. Ignored 1 mail.');
    expect(first.notes).toEqual(
      expect.arrayContaining([
        {
          subject: 'address alice@site.example',
          verdict: 'bounced',
          why: '5.1.1 the mail bounced',
          since: CAME,
        },
      ]),
    );
    expect(await marks(engine)).toEqual({
      'alice@site.example': 'bounced: 5.1.1 the mail bounced',
      'bob@site.example': 'bounced: 5.1.1 the mail bounced',
      'full@site.example': 'doubtful: 5.2.2 the mail bounced',
      'late@site.example': 'doubtful: 4.4.1 the mail bounced',
    });
    const texts = await told(testBed);
    expect(texts).toHaveLength(2);
    expect(texts.join()).toMatch(
      /alice@site\.example +5\.1\.1 .*27 Jan 2026 10:00 UTC.*<patch\.alice\.first@/,
    );
    expect(texts.join()).toMatch(/nightshift address clear \w+@[\w.]+ --reason '…'/);
    expect(texts.join().match(/alice@site\.example {2}/g)).toHaveLength(1);
  });

  it('stores nothing if no bounce mail has arrived', async () => {
    const { engine } = await open(new MemoryMailbox(bounce('alice')));
    await workOne(engine, 'read-bounces');
    const redis = testBed.redis.connect();
    closings.push(() => redis.disconnect());
    // The same in other words: written again, it would be in ours.
    const cursor = '{ "uid": 1, "uidValidity": "1" }';
    await redis.hset(`{nightshift}:table:${MAILBOX_CURSORS}`, 'bounces', cursor);

    const run = await workOne(engine, 'read-bounces');

    expect(await redis.hget(`{nightshift}:table:${MAILBOX_CURSORS}`, 'bounces')).toBe(cursor);
    expect(run.steps.map(({ key }) => key)).toEqual(['take refusals', 'read bounces 1']);
  });

  it('does not mark a cleared address as undeliverable until it bounces again, even if the mailbox is renumbered', async () => {
    const mailbox = new MemoryMailbox(bounce('alice'));
    const { engine } = await open(mailbox);
    await workOne(engine, 'read-bounces');
    const value: DeliveryProblem = {
      state: 'clear',
      since: '2026-01-28T08:00:00.000Z',
      why: 'she moved back',
      source: 'person',
      by: 'kim',
    };
    await engine.control.setRow(
      { table: ADDRESSES, key: 'alice@site.example', value },
      { by: 'kim', why: value.why },
    );

    mailbox.uidValidity = '2';
    const again = await workOne(engine, 'read-bounces');
    mailbox.mails.push(bounce('alice', '5.1.1', '2026-01-29T08:00:00Z'));
    const replan = await workOne(engine, 'read-bounces');

    expect(again.result).toEqual({ mails: 1, marked: 0 });
    expect(replan.result).toEqual({ mails: 1, marked: 1 });
  });

  it('if the bounce mailbox fails partway, reports the addresses marked as undeliverable so far, and then fails the run', async () => {
    const mailbox = new MemoryMailbox(bounce('alice'), bounce('bob'), bounce('eve'));
    mailbox.broken = new PermanentError('the mailbox is locked');
    const { engine } = await open(mailbox, { clients: OPERATORS });

    const run = await workOne(engine, 'read-bounces');

    expect(run.state).toBe('failed');
    expect(run.error).toContain('the mailbox is locked');
    expect(Object.keys(await marks(engine)).toSorted()).toEqual(['alice@site.example', 'bob@site.example']);
    expect(await told(testBed)).toHaveLength(1);
  });

  it('reports missing bounce settings before doing any other work', async () => {
    const mailbox = new MemoryMailbox(bounce('alice'));
    const cloud = new FakeCloud([], []);
    const host = (name: string) => cloud.host(name);
    const clients = clientsOver({ cloud, host, mailbox: () => mailbox });
    const { engine } = await testBed.engine<Clients>(JOBS, { clients });

    const run = await workOne(engine, 'read-bounces');
    const none = await workOne(engine, 'read-bounces', { mailbox: '' });

    expect(run.error).toContain('`mail.bounces` is not configured');
    expect(run.steps).toEqual([]);
    expect(none.state).toBe('succeeded');
    expect(mailbox.reads).toBe(0);
  });

  it('read-bounces has the same result regardless of the step at which the daemon crashes', async () => {
    const points: string[] = [];
    const name = ({ when, script, key = '' }: DeathPoint) => `${when} ${script} ${key}`;
    const night = async (deathAt: (point: DeathPoint) => boolean) => {
      await testBed.close();
      testBed = await openTestBed();
      const mailbox = new MemoryMailbox(bounce('alice'), bounce('bob'), bounce('alice'), 'x');
      const { engine } = await open(mailbox, { clients: OPERATORS });
      const dying = await open(mailbox, { clients: OPERATORS, deathAt });
      const value = { address: 'gone@site.example', reply: '550 no', at: CAME, mail: '<m@x>' };
      await engine.control.setRow(
        { table: REFUSALS, key: value.address, value },
        { by: 'a test', why: 'refused' },
      );
      const run = await engine.create({
        job: 'read-bounces',
        options: {},
        trigger: { kind: 'cli' },
        acting: true,
      });
      await Promise.race([dying.engine.work(run), dying.died]);
      await eventually('the run to succeed', async () => {
        const state = (await engine.runs.get(run))?.state;
        if (state !== 'succeeded') await engine.work(run);
        return state === 'succeeded';
      });
      return {
        marks: await marks(engine),
        refusals: (await engine.control.rows(REFUSALS)).size,
        told: await told(testBed),
        cursor: [...(await engine.control.rows(MAILBOX_CURSORS))],
      };
    };
    const expected = await night((point) => {
      points.push(name(point));
      return false;
    });
    expect(expected.refusals).toBe(0);
    expect(expected.told).toHaveLength(1);
    expect(Object.keys(expected.marks)).toHaveLength(3);

    for (const [i, point] of points.entries()) {
      // Before and after each script of the run, the n-th of its kind.
      const nth = points.slice(0, i).filter((one) => one === point).length;
      let seen = 0;
      const deadly = (at: DeathPoint) => name(at) === point && seen++ === nth;
      expect(await night(deadly), point).toEqual(expected);
    }
  });
});

describe('a rejection by the mail relay', () => {
  let relay: Smtp;
  beforeEach(async () => {
    relay = await startSmtp({
      onRcptTo: ({ address }, _, done) =>
        done(
          /^gone/i.test(address)
            ? reply(550, '5.1.1 no such user')
            : address.startsWith('spam')
              ? reply(554, '5.7.1 policy')
              : address.startsWith('full')
                ? reply(552, '5.2.2 over quota')
                : null,
        ),
    });
    closings.push(() => relay.close());
  });

  it('if the mail relay rejects an address, the next run marks it as undeliverable and does not retry the mail', async () => {
    const { engine } = await open(new MemoryMailbox(), { url: `smtp://127.0.0.1:${relay.port}` });
    await workOne(engine, 'notify', {
      to: ['Gone@Site.example', 'ann@site.example', 'spam@site.example', 'full@site.example'],
    });

    expect(await engine.sendMails()).toBe(1);
    const run = await workOne(engine, 'read-bounces', { mailbox: '' });
    expect(await engine.sendMails()).toBe(0);

    expect(run.result).toEqual({ mails: 0, marked: 2 });
    const marked = await listAddresses(engine.control, new Date());
    expect(marked.toSorted((a, b) => (a.address < b.address ? -1 : 1))).toMatchObject([
      { address: 'full@site.example', state: 'doubtful' },
      {
        address: 'gone@site.example',
        state: 'bounced',
        why: '550 5.1.1 no such user',
        source: 'refusal',
        mail: '<patch.Gone.first@lab.example>',
      },
    ]);
    expect((await engine.control.rows(REFUSALS)).size).toBe(0);
    expect(relay.received.map(({ from, to }) => [from, ...to])).toEqual([
      ['patchd+b=ann=site.example@lab.example', 'ann@site.example'],
    ]);
  });
});
