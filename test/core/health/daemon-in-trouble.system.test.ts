/**
 * A real daemon that cannot work says so in every way that is left, and carries on afterwards. The rows run side by side,
 * because each waits for the real minute after which the alarm goes out.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { eventually } from '../../support/engine.ts';
import { CAN_MOUNT, openWatchedSite, type WatchedSite } from './support/watched-site.ts';

interface Row {
  readonly cause: RegExp;
  readonly begin: (site: WatchedSite) => unknown;
  readonly end: (site: WatchedSite) => unknown;
  readonly smallDisk?: true;
  /** Only the webhook can get the alarm, and runs go on. */
  readonly isOfRelay?: true;
  /** The run was lost with the data, so the operator starts another. */
  readonly losesRun?: true;
}

const ROWS: Record<string, Row> = {
  "the state directory's disk is full": {
    cause: /The disk of \S+ on \S+ is full|the disk of \S+ is full/,
    smallDisk: true,
    begin: ({ stateDir }) => fill(join(stateDir, 'ballast')),
    end: ({ stateDir }) => rmSync(join(stateDir, 'ballast')),
  },
  'Redis has reached maxmemory': {
    cause: /out of memory/,
    begin: ({ redis }) => redis.config('SET', 'maxmemory', '500kb'),
    end: ({ redis }) => redis.config('SET', 'maxmemory', '0'),
  },
  'Redis refuses writes after a failed snapshot': {
    cause: /could not save a snapshot/,
    async begin({ redis, redisDir }) {
      mkdirSync(join(redisDir, 'dump.rdb'));
      await redis.config('SET', 'save', '3600 1');
      await redis.bgsave();
      await eventually('the snapshot to fail', async () =>
        (await redis.info()).includes('rdb_last_bgsave_status:err'),
      );
    },
    async end({ redis, redisDir }) {
      rmSync(join(redisDir, 'dump.rdb'), { recursive: true });
      await redis.save();
    },
  },
  'Redis was flushed': {
    cause: /Redis has lost all Nightshift data/,
    losesRun: true,
    begin: ({ redis }) => redis.flushall(),
    async end(site) {
      await site.nightshift('accept-redis');
      await site.nightshift('thaw');
    },
  },
  'the relay refuses every mail': {
    cause: /The mail relay is not accepting any mail/,
    isOfRelay: true,
    begin: ({ relay }) => (relay.refusesAll = true),
    end: ({ relay }) => (relay.refusesAll = false),
  },
};

const ALARM = /\[nightshift\] The daemon on \S+ cannot /;
const ALL_CLEAR = /\[nightshift\] The daemon on \S+ (is working|can send mail) again/;

describe.concurrent('a daemon raises one alarm, shows the cause in every view, and gives one all-clear', () => {
  it.for(Object.entries(ROWS))('if %s', async ([, row], { expect, onTestFinished, skip }) => {
    skip(row.smallDisk === true && !CAN_MOUNT, 'this machine does not allow mounting a small file system');
    const site = await openWatchedSite(onTestFinished, row);
    const posts = (subject: RegExp) => site.posts.filter((post) => subject.test(post.subject));
    const mails = (subject: RegExp) => site.mails().filter((mail) => subject.test(mail));
    const deploy = async () =>
      (JSON.parse((await site.request('/api/v1/jobs/deploy/runs', { go: true })).text) as { id: string }).id;
    let run = await deploy();
    await eventually('the service to stop', async () => site.read('service') !== '');
    expect((await site.request('/metrics')).text).toContain('\nnightshift_healthy 1\n');

    await row.begin(site);
    writeFileSync(join(site.dir, 'go'), '');
    await eventually(
      'the alarm',
      async () => posts(ALARM).length > 0 && (row.isOfRelay || mails(ALARM).length > 0),
    );

    const lastBeat = site.read('heartbeat');
    const [status, health] = [await site.nightshift('status'), await site.nightshift('health')];
    const shown = `${status.out} ${status.err}`.replaceAll(/\s+/g, ' ');
    for (const said of [posts(ALARM)[0]!.text, ...mails(ALARM), shown, health.out, site.log()])
      expect(said.replaceAll(/\s+/g, ' ')).toMatch(row.cause);
    expect(shown).not.toMatch(/Nothing needs attention|No daemon is running/);
    expect(health.exit).toBe(1);
    expect((await site.request('/')).text).toMatch(row.cause);
    expect((await site.request('/metrics')).text).toContain('\nnightshift_healthy 0\n');
    expect((await site.request('/readyz')).status).toBe(row.isOfRelay ? 200 : 503);
    await eventually('the heartbeat to be withheld', async () => site.log().includes('the heartbeat failed'));
    expect(site.read('heartbeat')).toBe(lastBeat);

    await row.end(site);
    if (row.losesRun) run = await deploy();
    await eventually('the all-clear', async () => posts(ALL_CLEAR).length > 0 && mails(ALL_CLEAR).length > 0);
    await expect
      .poll(async () => JSON.parse((await site.request(`/api/v1/runs/${run}`)).text) as unknown, {
        interval: 500,
      })
      .toMatchObject({ state: 'succeeded' });
    if (row.isOfRelay) expect(mails(/Subject: Deployed/)).toHaveLength(1);

    expect(
      [posts(ALARM), posts(ALL_CLEAR), mails(ALARM), mails(ALL_CLEAR)].map(({ length }) => length),
    ).toEqual([1, 1, row.isOfRelay ? 0 : 1, 1]);
    expect(site.read('service')).toBe(`${row.losesRun ? 'stopped\n' : ''}stopped\nstarted\n`);
    expect((await site.request('/api/v1/status')).text).toContain('Nothing needs attention');
    expect((await site.request('/metrics')).text).toContain('\nnightshift_healthy 1\n');
    expect(site.read('heartbeat')).not.toBe(lastBeat);
    expect(repeatedErrors(site.log())).toEqual([]);
  });
});

function fill(file: string): void {
  try {
    writeFileSync(file, Buffer.alloc(64 * 2 ** 20));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
}

/** Each try to deliver a mail is logged, but those have growing pauses. */
function repeatedErrors(log: string): string[] {
  const errors = log
    .split('\n')
    .filter((line) => /"level":"(warn|error)"/.test(line) && !line.includes('mail delivery failed'))
    .map((line) => line.replace(/"time":"[^"]+"/, ''));
  return errors.filter((line, i) => errors.indexOf(line) !== i);
}
