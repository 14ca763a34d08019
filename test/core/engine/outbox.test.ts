/** The outbox delivers mails despite dead senders and deferrals, and a failing relay blocks no other channel. */
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import type { Engine } from '../../../src/core/engine/engine.ts';
import type { Mail, MailReceipt } from '../../../src/core/engine/job.ts';
import type { Deliver, OutgoingMail } from '../../../src/core/engine/outbox.ts';
import type { CallScript } from '../../../src/core/engine/redis/scripts.ts';
import { defineTable } from '../../../src/core/engine/table-name.ts';
import { composeMail, MailError } from '../../../src/core/mail/mail-message.ts';
import { REFUSALS, type RefusedAddress } from '../../../src/core/mail/refusals.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, gate, jobOf } from './support/jobs.ts';

describe('a mail in the outbox', () => {
  let testBed: TestBed;
  let redis: Redis;

  beforeEach(async () => {
    testBed = await openTestBed();
    redis = testBed.redis.connect();
  });
  afterEach(async () => {
    redis.disconnect();
    await testBed.close();
  });

  const job = jobOf(async (ctx) => {
    const count = Number(ctx.options.name ?? 1);
    for (let i = 0; i < count; i += 1) {
      await ctx.mail(`mail ${i}`, { to: ['alice@example.org'], subject: `No. ${i}`, text: 'Hello' });
    }
  });

  async function sender(deliver: Deliver, hideMailMs = 60_000): Promise<Engine> {
    const timings = { renewMs: 75, reconcileMs: 100, graceMs: 200, hideMailMs };
    return (await testBed.engine({ mail: job }, { deliver, timings, refusals: REFUSALS })).engine;
  }

  /** Posts mails from a run; resolves with their ids. */
  async function post(engine: Engine, count = 1): Promise<string[]> {
    const run = await engine.create({ job: 'mail', ...CLI, options: { name: String(count) } });
    expect(await engine.work(run)).toBe('succeeded');
    return redis.zrange('{nightshift}:outbox:due', '0', '-1');
  }

  function stateOf(id: string): Promise<string | null> {
    return redis.hget('{nightshift}:outbox:state', id);
  }

  /** Delay until the next try, in ms; undefined if there is none. */
  async function dueIn(id: string): Promise<number | undefined> {
    const due = await redis.zscore('{nightshift}:outbox:due', id);
    const [seconds = 0] = await redis.time();
    return due === null ? undefined : Number(due) - seconds * 1000;
  }

  /** Simulates the end of the pause before its next try. */
  async function becomesDue(id: string): Promise<void> {
    await redis.zadd('{nightshift}:outbox:due', 'XX', 0, id);
  }

  describe('that has waited past its date', () => {
    const RECEIPTS = defineTable<MailReceipt>('receipts');
    const [POSTED, LATER] = ['2027-01-11T09:00:00.000Z', '2027-01-12T00:00:00.000Z'];

    /** The relay is down at the first try, and the next try is after that date. */
    async function delay(dated: Pick<Mail, 'outdatedAt' | 'revisions'>) {
      const site = { now: new Date(POSTED), isDown: true, subjects: [] as string[] };
      const notifying = jobOf((ctx) =>
        ctx.step('notify', { effect: 'idempotent' }, async (scope) => {
          scope.table(RECEIPTS).set('alice', { state: 'waiting', postedAt: POSTED, at: POSTED });
          const receipt = { table: RECEIPTS, key: 'alice', postedAt: POSTED };
          scope.mail('notice', { to: ['alice@example.org'], subject: 'Notice', text: '', receipt, ...dated });
        }),
      );
      const deliver: Deliver = async ({ subject }) => {
        if (site.isDown) throw new MailError('down', { retryable: true, forAll: true });
        site.subjects.push(subject);
      };
      const clock = { now: () => site.now, realMs: (ms: number) => ms };
      const { engine } = await testBed.engine({ notifying }, { deliver, clock });
      await engine.work(await engine.create({ job: 'notifying', ...CLI }));
      await engine.sendMails();
      const [id] = await redis.zrange('{nightshift}:outbox:due', '0', '-1');
      Object.assign(site, { now: new Date(LATER), isDown: false });
      await redis.hset('{nightshift}:outbox:closed', 'until', 1);
      await engine.sendMails();
      return { engine, site, id: id!, receipt: await engine.control.row(RECEIPTS, 'alice') };
    }

    it('is not sent, and keeps the outage visible until the relay has accepted a mail', async () => {
      const { engine, site, id, receipt } = await delay({ outdatedAt: LATER });

      expect(receipt).toMatchObject({ state: 'refused', isOutdated: true });
      expect((await engine.vitals.deliveries()).relayFailures).toHaveLength(1);

      await engine.vitals.relayAccepted();
      await becomesDue(id);
      await engine.sendMails();

      expect(site.subjects).toEqual([]);
      expect(await engine.vitals.deliveries()).toMatchObject({ waiting: 0, dropped: [] });
    });

    it('does not count as a notice if only its remainder is sent', async () => {
      const revisions = [{ ifSentFrom: LATER, subject: 'Outcome', text: '', isRemainder: true }];
      const { site, receipt } = await delay({ revisions });

      expect(site.subjects).toEqual(['Outcome']);
      expect(receipt).toMatchObject({ state: 'refused', isOutdated: true });
    });
  });

  it.each([
    ['is refused', { retryable: false }, 1],
    [
      'is refused for one of its readers',
      { retryable: true, refused: [{ address: 'a@example.org', reply: '550' }] },
      1,
    ],
    ['is deferred', { retryable: true }, 0],
  ])('records a mail to operators as dropped only if it cannot arrive: it %s', async (_, failure, count) => {
    const engine = await sender(() => Promise.reject(new MailError('no', failure)));
    await post(engine);
    await engine.vitals.post({
      id: 'o',
      to: ['b@example.org'],
      subject: 'Owner',
      text: '',
      isForOwner: true,
    });
    await engine.sendMails();

    expect((await engine.vitals.deliveries()).dropped).toMatchObject(
      Array.from({ length: count }, () => ({ subject: 'No. 0', why: 'no' })),
    );
  });

  describe('at a site that has not configured mail', () => {
    const RECEIPTS = defineTable<MailReceipt>('receipts');
    const notifying = jobOf(async (ctx) => {
      const postedAt = new Date(Date.now() - Number(ctx.options.name) * DAY_MS).toISOString();
      await ctx.step('notify', { effect: 'idempotent' }, async (scope) => {
        scope.table(RECEIPTS).set('alice', { state: 'waiting', postedAt, at: postedAt });
        const receipt = { table: RECEIPTS, key: 'alice', postedAt };
        scope.mail('notice', { to: ['alice@example.org'], subject: 'Notice', text: 'Hello', receipt });
        scope.mail('report', { to: ['ops@example.org'], subject: 'Report', text: 'Hello' });
      });
    });

    async function notify(deliver: Deliver, daysAgo = 0) {
      const { engine } = await testBed.engine({ notifying }, { deliver });
      await engine.work(
        await engine.create({ job: 'notifying', ...CLI, options: { name: String(daysAgo) } }),
      );
      await engine.sendMails();
      const waiting = await redis.zrange('{nightshift}:outbox:due', '0', '-1');
      return { engine, waiting, receipt: () => engine.control.row(RECEIPTS, 'alice') };
    }

    it('holds a notice without using up its tries, and sends it once there is a relay', async () => {
      let hasRelay = false;
      const { engine, waiting, receipt } = await notify(async () => (hasRelay ? undefined : 'no-relay'));

      expect(waiting).toEqual([expect.stringContaining('notice')]);
      expect(await receipt()).toMatchObject({ state: 'waiting', why: 'no mail relay is configured' });
      await becomesDue(waiting[0]!);
      await engine.sendMails();
      expect(await redis.hget('{nightshift}:outbox:tries', waiting[0]!)).toBe('0');
      expect(await engine.vitals.deliveries()).toMatchObject({ held: 1, relayFailures: [], delays: [] });

      hasRelay = true;
      await becomesDue(waiting[0]!);
      await engine.sendMails();

      expect(await receipt()).toMatchObject({ state: 'accepted' });
      expect(await engine.vitals.deliveries()).toMatchObject({ waiting: 0, held: 0 });
    });

    it('gives up a notice after a week, so that the outbox does not grow', async () => {
      const { waiting, receipt } = await notify(async () => 'no-relay', 7);

      expect(waiting).toEqual([]);
      expect(await receipt()).toMatchObject({ state: 'refused', lacksRelay: true });
    });

    it('counts a notice in a folder that the site has chosen', async () => {
      const { receipt } = await notify(async () => 'folder');

      expect(await receipt()).toMatchObject({ state: 'accepted' });
    });
  });

  it('puts the subject of a mail on one line, so that mail servers accept it', async () => {
    const sent: OutgoingMail[] = [];
    const quoting = jobOf(async (ctx) => {
      const subject = `About ${ctx.options.name}`;
      await ctx.mail('quote', { to: ['alice@example.org'], subject, text: 'Hello' });
    });
    const { engine } = await testBed.engine(
      { mail: quoting },
      { deliver: async (mail) => void sent.push(mail) },
    );
    await engine.work(
      await engine.create({ job: 'mail', ...CLI, options: { name: 'Eve\r\nBcc: all@example.org\u0007' } }),
    );

    await engine.sendMails();

    expect(sent.map(({ subject }) => subject)).toEqual(['About Eve Bcc: all@example.org']);
    await composeMail(sent[0]!, { from: 'nightshift@example.org' });
  });

  it('sends a mail once, even with two engines', async () => {
    const sent: OutgoingMail[] = [];
    const deliver: Deliver = async (mail) => {
      await redis.ping();
      sent.push(mail);
    };
    const one = await sender(deliver);
    const two = await sender(deliver);
    const ids = await post(one, 20);

    const counts = await Promise.all([one.sendMails(), two.sendMails()]);

    expect(sent.map(({ messageId }) => messageId).toSorted()).toEqual(ids.toSorted());
    expect(counts.reduce((sum, n) => sum + n, 0)).toBe(20);
    expect(Math.min(...counts)).toBeGreaterThan(0);
    expect(await redis.zcard('{nightshift}:outbox:due')).toBe(0);
  });

  it('if an engine dies while sending a mail, exactly one other engine sends the mail unchanged', async () => {
    const seen: OutgoingMail[] = [];
    const trying = gate();
    const waking = gate();
    const dying = await sender(async (mail) => {
      seen.push(mail);
      trying.open();
      await waking.passed;
      throw Object.assign(new Error('the connection broke'), { retryable: true });
    }, 300);
    const living = await sender(async (mail) => void seen.push(mail), 300);
    const [id = ''] = await post(dying);
    const sending = dying.sendMails();
    await trying.passed;

    expect(await living.sendMails()).toBe(0);
    await eventually('the mail to show again', async () => (await living.sendMails()) === 1);
    waking.open();
    await sending;

    const [first, second] = seen;
    expect(first).toEqual(second);
    expect(first?.messageId).toBe(id);
    const bytes = seen.map(async (mail) =>
      (await composeMail(mail, { from: 'ops@example.org' })).bytes.toString(),
    );
    expect(new Set(await Promise.all(bytes)).size).toBe(1);
    expect(await stateOf(id)).toBe('sent');
    expect(await dueIn(id)).toBeUndefined();
  });

  it('an engine that was suspended for too long lets other engines send the mail that it had claimed', async () => {
    const sent: string[] = [];
    const taken = gate();
    const thawed = gate();
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        const answer = await call(name, args, blob);
        if (name !== 'take-mail' || answer.verdict !== 'OK') return answer;
        taken.open();
        await thawed.passed;
        return answer;
      };
    const timings = { renewMs: 75, reconcileMs: 100, graceMs: 200, hideMailMs: 300 };
    const deliver: Deliver = async ({ messageId }) => void sent.push(messageId);
    const { engine: frozen } = await testBed.engine({ mail: job }, { deliver, timings, around });
    const living = await sender(deliver, 300);
    const ids = await post(frozen, 2);
    const sending = frozen.sendMails();
    await taken.passed;

    await eventually(
      'the other to send them',
      async () => (await living.sendMails()) > 0 && sent.length === 2,
    );
    thawed.open();

    expect(await sending).toBe(0);
    expect(sent.toSorted()).toEqual(ids.toSorted());
  });

  it('keeps a permanently refused mail with the reason, and does not retry it', async () => {
    let tries = 0;
    const engine = await sender(() => {
      tries += 1;
      return Promise.reject(new MailError('no such mailbox', { retryable: false }));
    });
    const [id = ''] = await post(engine);

    expect(await engine.sendMails()).toBe(0);
    expect(await engine.sendMails()).toBe(0);

    expect(tries).toBe(1);
    expect(await stateOf(id)).toBe('refused: no such mailbox');
    expect(await dueIn(id)).toBeUndefined();
    expect(await redis.hexists('{nightshift}:outbox', id)).toBe(1);
    expect(testBed.logged.join()).toContain('no such mailbox');
  });

  it('retries a deferred mail with a backoff of up to six hours, and eventually gives up', async () => {
    const engine = await sender(() => Promise.reject(new MailError('greylisted', { retryable: true })));
    const [id = ''] = await post(engine);

    // The pause begins at some time during the try, so it is known only within these bounds.
    const pauses: (readonly [least: number, most: number] | undefined)[] = [];
    for (let i = 0; i < 100; i += 1) {
      await becomesDue(id);
      const [before = 0] = await redis.time();
      await engine.sendMails();
      const due = await redis.zscore('{nightshift}:outbox:due', id);
      const [after = 0] = await redis.time();
      const dueAt = Math.floor(Number(due) / 1000);
      pauses.push(due === null ? undefined : [dueAt - after, dueAt - before]);
    }

    const expected = { 0: 30, 1: 60, 2: 120, 3: 240, 20: 6 * 3600, 98: 6 * 3600 };
    for (const [index, seconds] of Object.entries(expected)) {
      const [least, most] = pauses[Number(index)]!;
      expect(least).toBeLessThanOrEqual(seconds);
      expect(most).toBeGreaterThanOrEqual(seconds);
    }
    expect(pauses[99]).toBeUndefined();
    expect(await stateOf(id)).toBe('refused: greylisted');
  });

  it('sends a mail at most twice if its delivery cannot be confirmed, no matter how often it was deferred before', async () => {
    let tries = 0;
    const outcomes = ['not sent', 'not sent', 'unknown', 'not sent', 'unknown', 'unknown'] as const;
    const engine = await sender(() => {
      const outcome = outcomes[tries] ?? 'unknown';
      tries += 1;
      return Promise.reject(new MailError('the line went dead', { retryable: true, outcome }));
    });
    const [id = ''] = await post(engine);

    for (let i = 0; i < 10; i += 1) {
      await becomesDue(id);
      await engine.sendMails();
    }

    expect(tries).toBe(5);
    expect(await stateOf(id)).toBe('unknown: the line went dead; tried 2 times without a reply');
    expect(await dueIn(id)).toBeUndefined();
  });

  it('waits ten minutes before resending a mail whose delivery could not be confirmed', async () => {
    const engine = await sender(() =>
      Promise.reject(new MailError('the line went dead', { retryable: true, outcome: 'unknown' })),
    );
    const [id = ''] = await post(engine);

    await engine.sendMails();

    expect(Math.round((await dueIn(id))! / 60_000)).toBe(10);
  });

  it('sends mails in parallel, up to the connection limit', async () => {
    const rest = gate();
    const three = gate();
    let underWay = 0;
    let most = 0;
    const deliver: Deliver = async () => {
      underWay += 1;
      most = Math.max(most, underWay);
      if (underWay === 3) three.open();
      await rest.passed;
      underWay -= 1;
    };
    const toMany = jobOf(async (ctx) => {
      for (let i = 0; i < 10; i += 1)
        await ctx.mail(`mail ${i}`, { to: [`owner-${i}@example.org`], subject: 'News', text: 'Hello' });
    });
    const { engine } = await testBed.engine({ mail: toMany }, { deliver, mailPace: { atOnce: 3 } });
    await post(engine, 10);

    const sending = engine.sendMails();
    await three.passed;
    rest.open();

    expect(await sending).toBe(10);
    expect(most).toBe(3);
  });

  it('keeps the order of the mails to one recipient on several connections', async () => {
    const sent: string[] = [];
    const deliver: Deliver = async ({ messageId }) => {
      await redis.ping();
      sent.push(messageId);
    };
    const { engine } = await testBed.engine({ mail: job }, { deliver, mailPace: { atOnce: 3 } });
    const queue = await post(engine, 30);

    await engine.sendMails();

    expect(sent).toEqual(queue);
  });

  it('keeps mails in the outbox without blocking the process when the rate limit is reached', async () => {
    const sent: string[] = [];
    const deliver: Deliver = async ({ subject }) => void sent.push(subject);
    const mailPace = { perMinute: 3, atOnce: 2 };
    const one = (await testBed.engine({ mail: job }, { deliver, mailPace })).engine;
    const two = (await testBed.engine({ mail: job }, { deliver, mailPace })).engine;
    await post(one, 8);

    expect((await Promise.all([one.sendMails(), two.sendMails()])).reduce((a, b) => a + b)).toBe(3);
    expect(await one.sendMails()).toBe(0);
    expect(await redis.zcard('{nightshift}:outbox:due')).toBe(5);

    // As if a minute had passed.
    await redis.del('{nightshift}:outbox:pace');
    expect(await two.sendMails()).toBe(3);
    await redis.del('{nightshift}:outbox:pace');
    expect(await one.sendMails()).toBe(2);
    expect(sent.toSorted()).toEqual(Array.from({ length: 8 }, (_, i) => `No. ${i}`));
  });

  it('does not use up the delivery attempts of a mail while the relay is down', async () => {
    let away = true;
    let tries = 0;
    const engine = await sender(() => {
      tries += 1;
      const failure = new MailError('the relay is away', { retryable: true, forAll: true });
      return away ? Promise.reject(failure) : Promise.resolve();
    });
    const ids = await post(engine, 5);
    const pauses: number[] = [];
    for (let i = 0; i < 8; i += 1) {
      expect(await engine.sendMails()).toBe(0);
      expect(await engine.sendMails()).toBe(0);
      const [seconds = 0] = await redis.time();
      pauses.push(Number(await redis.hget('{nightshift}:outbox:closed', 'until')) / 1000 - seconds);
      await redis.hset('{nightshift}:outbox:closed', 'until', 1);
    }
    expect(tries).toBe(8);
    expect(pauses.map(Math.round).map((s) => 15 * Math.round(s / 15))).toEqual([
      15, 30, 60, 120, 240, 480, 900, 900,
    ]);
    expect(await stateOf(ids[0]!)).toBe('waiting: the relay is away');

    away = false;
    expect(await engine.sendMails()).toBe(5);

    expect(tries).toBe(13);
    expect(await redis.exists('{nightshift}:outbox:closed')).toBe(0);
  });

  it.each([
    ['keeps the order of mails while the relay is down', true],
    ['lets other mails pass one that may itself have made the relay hang up', false],
  ])('%s', async (_, isUnseen) => {
    const tried: string[] = [];
    const engine = await sender(({ messageId }) => {
      const failure = new MailError('the relay is away', { retryable: true, forAll: true, isUnseen });
      return tried.push(messageId) <= 2 ? Promise.reject(failure) : Promise.resolve();
    });
    await post(engine, 4);
    const queue = await redis.zrange('{nightshift}:outbox:due', '0', '-1');
    for (const [place, id] of queue.entries()) await redis.zadd('{nightshift}:outbox:due', place, id);

    for (let i = 0; i < 3; i += 1) {
      await engine.sendMails();
      await redis.hset('{nightshift}:outbox:closed', 'until', 1);
    }

    const order = isUnseen ? [0, 0, 0, 1, 2, 3] : [0, 1, 2, 3];
    expect(tried.slice(0, order.length)).toEqual(order.map((place) => queue[place]));
  });

  describe('that the relay refuses without blaming the address', () => {
    const denied = new MailError('554 5.7.1 Access denied', {
      retryable: true,
      blocked: ['alice@example.org'],
    });

    it('is tried as often as in an outage, for as long as the relay accepts no mail', async () => {
      let isDenied = true;
      const engine = await sender(() => (isDenied ? Promise.reject(denied) : Promise.resolve()));
      const [id = ''] = await post(engine);

      for (let i = 0; i < 110; i += 1) {
        await becomesDue(id);
        await engine.sendMails();
      }

      expect(await dueIn(id)).toBeLessThanOrEqual(15 * 60_000 + 1000);
      expect(await engine.control.rows(REFUSALS)).toEqual(new Map());
      isDenied = false;
      await becomesDue(id);
      expect(await engine.sendMails()).toBe(1);
      expect(await redis.exists('{nightshift}:outbox:delayed', '{nightshift}:outbox:trouble')).toBe(0);
    });

    it('stays behind the earlier mails, which have been waiting for longer', async () => {
      const sent: string[] = [];
      let isDenied = true;
      const engine = await sender(async ({ messageId }) => {
        if (isDenied) throw denied;
        sent.push(messageId);
      });
      const due = '{nightshift}:outbox:due';
      // Redis sorts equal scores by the ID, which must not pass for the right order.
      const queue = (await post(engine, 3)).toReversed();
      for (const [place, id] of queue.entries()) await redis.zadd(due, place, id);
      await redis.hset('{nightshift}:outbox:delayed', queue[0]!, JSON.stringify({ blockedMs: 0 }));
      await redis.hset('{nightshift}:outbox:trouble', queue[0]!, '{}');
      await engine.sendMails();

      isDenied = false;
      for (const id of queue) await redis.zincrby(due, -3_600_000, id);
      await redis.decrby('{nightshift}:outbox:blocked-until', 3_600_000);
      await engine.sendMails();

      expect(sent).toEqual(queue);
    });

    it('holds up no other mail, and is treated as deferred once the relay has accepted one', async () => {
      const engine = await sender(({ subject }) =>
        subject === 'No. 0' ? Promise.reject(denied) : Promise.resolve(),
      );
      const [id = ''] = await post(engine, 2);

      expect(await engine.sendMails()).toBe(1);
      for (let i = 0; i < 12; i += 1) {
        await becomesDue(id);
        await engine.sendMails();
      }

      expect(await dueIn(id)).toBeGreaterThan(3_600_000);
      expect(await redis.exists('{nightshift}:outbox:trouble')).toBe(0);
    });
  });

  it('delivers to other channels while the mail relay is down', async () => {
    const posted: string[] = [];
    const engine = await sender(async ({ to }) => {
      if (!to[0]!.startsWith('webhook:')) {
        throw new MailError('the relay is away', { retryable: true, forAll: true });
      }
      posted.push(to[0]!);
    });
    await post(engine);
    const both = jobOf(async (ctx) => {
      await ctx.mail('both', { to: ['ann@example.org', 'webhook:operators'], subject: 'Both', text: 'x' });
    });
    const { engine: other } = await testBed.engine({ both });
    expect(await other.work(await other.create({ job: 'both', ...CLI, options: {} }))).toBe('succeeded');

    await engine.sendMails();

    expect(posted).toEqual(['webhook:operators']);
  });

  it('any process retries a mail only for the remaining recipients, and records which recipients were refused', async () => {
    const asked: (readonly string[])[] = [];
    const answers = [
      new MailError('ann has it, bob is refused, eve is put off', {
        retryable: true,
        outcome: 'partly sent',
        taken: ['ann@example.org'],
        refused: [{ address: 'Bob@example.org', reply: '550 5.1.1 no such user' }],
      }),
      new MailError('eve is put off again', { retryable: true }),
    ];
    const deliver: Deliver = async (_, done) => {
      asked.push(done);
      const answer = answers[asked.length - 1];
      if (answer !== undefined) throw answer;
    };
    const one = await sender(deliver);
    const two = await sender(deliver);
    const [id = ''] = await post(one);

    await one.sendMails();
    await becomesDue(id);
    await two.sendMails();
    await becomesDue(id);
    expect(await one.sendMails()).toBe(1);

    const done = ['ann@example.org', 'Bob@example.org'];
    expect(asked).toEqual([[], done, done]);
    expect(await redis.hexists('{nightshift}:outbox:done', id)).toBe(0);
    expect([...(await one.control.rows<RefusedAddress>(REFUSALS))]).toEqual([
      [
        'bob@example.org',
        {
          address: 'Bob@example.org',
          reply: '550 5.1.1 no such user',
          mail: id,
          at: expect.stringMatching(/^2\d{3}-/),
        },
      ],
    ]);
  });

  it('sends a mail that has an explicit ID only once, even if several runs request it, and puts it in one thread with earlier mails', async () => {
    const notice = jobOf(async (ctx) => {
      await ctx.mail('alice', {
        to: ['alice@example.org'],
        subject: 'Still 2 servers',
        text: 'Hello',
        id: 'patch-compliance.alice.reminder.20261204',
        thread: ['patch-compliance.alice.first.20261127', 'patch-compliance.alice.a b.20261201'],
      });
    });
    const { engine } = await testBed.engine({ notice });
    for (let i = 0; i < 2; i += 1) {
      const run = await engine.create({ job: 'notice', ...CLI, options: {} });
      expect(await engine.work(run)).toBe('succeeded');
      await engine.sendMails();
    }

    expect(testBed.sent).toHaveLength(1);
    const { messageId, headers, ...mail } = testBed.sent[0]!;
    expect(messageId).toBe('<patch-compliance.alice.reminder.20261204@nightshift.test>');
    expect(headers).toMatchObject({
      References: expect.stringMatching(
        /^<patch-compliance\.alice\.first\.20261127@nightshift\.test> <patch-compliance\.alice\.a-b\.20261201\.[0-9a-f]{8}@nightshift\.test>$/,
      ),
      'In-Reply-To': expect.stringMatching(/^<patch-compliance\.alice\.a-b\.20261201\./),
    });
    expect(mail).toEqual({ to: ['alice@example.org'], subject: 'Still 2 servers', text: 'Hello' });
  });
});
