/** What operators hear from a daemon's watch over its health, and see in `status`. Real Redis and SMTP, simulated time. */
// @module-tag slow
import type { SMTPServerOptions } from 'smtp-server';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { Deliver } from '../../../src/core/engine/outbox.ts';
import { HealthWatch } from '../../../src/core/health/health-watch.ts';
import { RELAY_OUTAGES, UNTOLD } from '../../../src/core/health/relay-outages.ts';
import type { Expiry } from '../../../src/core/health/trouble.ts';
import { smtpTransport } from '../../../src/core/mail/smtp-transport.ts';
import { reply, startSmtp } from '../../support/smtp.ts';
import { openTestServer } from '../http/support/server.ts';

const ALARM = expect.stringMatching(/The daemon on \S+ cannot /) as string;
const ALL_CLEAR = expect.stringMatching(/is working again/) as string;
const RELAY_IS_BACK = expect.stringMatching(/can send mail again/) as string;

async function open(relay: SMTPServerOptions = {}, webhook = ', webhook: "https://hooks.example.org/x"') {
  vi.useFakeTimers({ toFake: ['Date'] });
  const smtp = await startSmtp(relay);
  const transport = smtpTransport({ url: `smtp://127.0.0.1:${smtp.port}`, from: 'nightshift@example.org' });
  const heard = { mail: [] as string[], webhook: [] as string[] };
  const deliver: Deliver = async (mail, done) => {
    const isPost = mail.to[0] === 'webhook:operators';
    if (!isPost) await transport.send(mail, done);
    heard[isPost ? 'webhook' : 'mail'].push(mail.subject);
  };
  const server = await openTestServer({
    settings: `operators: { mail: [ops@example.org]${webhook} }`,
    engine: { deliver, clock: { now: () => new Date(), realMs: (ms) => ms } },
  });
  const { engine, config } = server;
  const redis = server.testBed.redis.connect();
  onTestFinished(async () => {
    vi.useRealTimers();
    await redis.config('SET', 'maxmemory', '0');
    redis.disconnect();
    transport.close();
    await Promise.all([server.close(), smtp.close()]);
  });
  const expiries: Expiry[] = [];
  const log = { info() {}, warn() {}, error() {} };
  const newWatch = () =>
    new HealthWatch({
      config,
      engine: () => engine,
      expiries: () => expiries,
      mailHost: 'example.org',
      deliver,
      log,
    });
  const watch = newWatch();

  /** One turn of a daemon's tasks, in which every waiting mail is due. */
  async function after(ms: number, { tasks } = watch): Promise<void> {
    vi.setSystemTime(Date.now() + ms);
    for (const task of tasks) await task.work();
    await redis.del('{nightshift}:outbox:closed');
    for (const id of await redis.zrange('{nightshift}:outbox:due', '0', '-1'))
      await redis.zadd('{nightshift}:outbox:due', 0, id);
    await engine.sendMails();
  }

  return {
    ...server,
    heard,
    redis,
    expiries,
    newWatch,
    after,
    post: (to: string) => engine.vitals.post({ id: to, to: [to], subject: 'Your servers', text: 'Hello' }),
    async needs(): Promise<string[]> {
      const { needs } = (await server.ask('/api/v1/status')).json as { needs: { headline: string }[] };
      return needs.map(({ headline }) => headline);
    },
  };
}

it('reports a relay that stays unreachable to the webhook, and mails the all-clear when it is back', async () => {
  let isAway = true;
  const site = await open({ onConnect: (_, done) => done(isAway ? reply(421, 'closing') : null) });
  await site.post('ann@example.org');
  await site.after(0);
  expect(await site.needs()).toEqual([]);

  for (const ms of [MINUTE_MS, DAY_MS, DAY_MS]) await site.after(ms);

  expect(await site.needs()).toEqual(['The mail relay is not accepting any mail']);
  expect((await site.ask('/readyz')).status).toBe(200);
  expect(await site.ask('/readyz?all=true')).toMatchObject({
    status: 503,
    text: expect.not.stringContaining('ann@'),
  });

  isAway = false;
  for (const ms of [HOUR_MS, MINUTE_MS, MINUTE_MS, MINUTE_MS]) await site.after(ms);

  expect(site.heard).toEqual({ webhook: [ALARM, RELAY_IS_BACK], mail: ['Your servers', RELAY_IS_BACK] });
  expect(await site.needs()).toEqual([]);
});

it('keeps a short outage of the relay for the next report, if nobody has heard of it', async () => {
  let isAway = true;
  const site = await open({ onConnect: (_, done) => done(isAway ? reply(421, 'closing') : null) }, '');
  await site.post('ann@example.org');
  for (const ms of [0, MINUTE_MS, MINUTE_MS, HOUR_MS]) await site.after(ms);

  isAway = false;
  for (const ms of [MINUTE_MS, MINUTE_MS, MINUTE_MS, MINUTE_MS]) await site.after(ms);

  expect(site.heard.mail).toEqual(['Your servers']);
  expect(await site.engine.control.row(RELAY_OUTAGES, UNTOLD)).toBeGreaterThan(HOUR_MS);
});

it.each([
  ['refuses one recipient', reply(554, '5.7.1 Access denied')],
  ['greylists a mail', reply(450, '4.2.0 Please try again later')],
])('raises no alarm if the relay %s, and lists that mail once it is old', async (_, refusal) => {
  const site = await open({
    onRcptTo: ({ address }, __, done) => done(address.startsWith('ann') ? refusal : null),
  });
  await site.post('ann@example.org');

  for (const ms of [0, MINUTE_MS, HOUR_MS]) await site.after(ms);
  expect(await site.needs()).toEqual([]);
  await site.after(HOUR_MS);

  expect(await site.needs()).toEqual(['1 message is stuck in the outbox']);
  expect((await site.ask('/readyz?all=true')).status).toBe(200);
  expect(site.heard).toEqual({ webhook: [], mail: [] });
});

it('stops blaming the relay for everything once it has accepted the alarm', async () => {
  const site = await open({
    onRcptTo: ({ address }, _, done) =>
      done(address.startsWith('ops') ? null : reply(554, '5.7.1 No relaying')),
  });
  await site.post('ann@example.net');
  await site.post('bob@example.net');

  for (const ms of [0, MINUTE_MS, MINUTE_MS, MINUTE_MS, DAY_MS, DAY_MS]) await site.after(ms);

  expect(site.heard.mail).toEqual([ALARM, RELAY_IS_BACK]);
  expect(await site.needs()).toEqual(['2 messages are stuck in the outbox']);
});

it('raises one alarm if the daemon keeps failing to start, and the daemon that starts gives the all-clear', {
  tags: 'quick',
}, async () => {
  const site = await open();

  for (let start = 0; start < 8; start += 1) {
    await site.newWatch().noteFailedStart('Redis cannot be reached');
    expect(site.heard.mail).toHaveLength(start < 3 ? 0 : 1);
    vi.setSystemTime(Date.now() + 20_000);
  }
  for (const watch of [site.newWatch(), site.newWatch()])
    for (const ms of [0, MINUTE_MS]) await site.after(ms, watch);

  expect(site.heard).toEqual({ webhook: [ALARM, ALL_CLEAR], mail: [ALARM, ALL_CLEAR] });
});

it('keeps offering an alarm about Redis to a relay that is away, without repeating it to the webhook', async () => {
  let isAway = true;
  const site = await open({ onConnect: (_, done) => done(isAway ? reply(421, 'closing') : null) });
  await site.after(0);
  await site.redis.flushall();
  await site.engine.reconcile();
  const { tasks } = site.newWatch();

  for (let minute = 0; minute < 6; minute += 1) {
    isAway = minute < 3;
    for (const task of tasks) await task.work();
    vi.setSystemTime(Date.now() + MINUTE_MS);
  }

  expect(site.heard).toEqual({ webhook: [ALARM], mail: [ALARM] });
});

it('warns once a week that Redis is almost full', async () => {
  const site = await open();
  await site.redis.setrange('ballast', 40 * 2 ** 20, 'x');
  await site.redis.config('SET', 'maxmemory', Math.round(1.2 * (await site.engine.vitals.redis()).usedBytes));

  for (const ms of [0, 0, 7 * DAY_MS, 0]) await site.after(ms);

  expect(site.heard.mail).toEqual(Array(2).fill('[nightshift] Redis is almost out of memory'));
  expect(await site.needs()).toEqual(['Redis is almost out of memory']);
});

it('warns two weeks and three days before a credential expires, until it is renewed', async () => {
  const site = await open();
  site.expiries.push({ name: 'The password', at: Date.now() + 20 * DAY_MS, renewal: 'Renew it.' });
  const mailsByDay: number[] = [];

  for (let day = 1; day <= 19; day += 1) {
    await site.after(DAY_MS, site.newWatch());
    mailsByDay.push(site.heard.mail.length);
  }

  expect(mailsByDay.join('')).toBe('0000011111111111222');
  expect(await site.needs()).toEqual(['The password expires soon']);
  site.expiries.pop();
  await site.after(0);
  await site.post('ann@example.org');
  expect(await site.needs()).toEqual([]);
});
