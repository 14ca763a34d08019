/**
 * Runs one measurement of `compliance.ts` in a separate process, to measure its memory, and prints the result as JSON.
 *
 *   node test/suites/bench/compliance-process.ts '{ "measure": "run", "url": "http://…/pakiti", "servers": 100000, "owners": 8000 }'
 */
import '../../../src/use-modules.ts';
import { parse } from 'csv-parse';
import { createTransport } from 'nodemailer';
import patchCompliance from '../../../jobs/patch-compliance.ts';
import type { Clients } from '../../../src/context.ts';
import { smtpTransport } from '../../../src/core/mail/smtp-transport.ts';
import { linkIssuer } from '../../../src/modules/openstack/clients/mail-links.ts';
import type { Owner, Server } from '../../../src/modules/openstack/fleet/cloud.ts';
import { openPakiti } from '../../../src/modules/patching/feeds/pakiti/feed.ts';
import { tuneGc } from '../../../src/tune-gc.js';
import { clientsOver } from '../../support/clients.ts';
import { openTestBed, type TestBed, type TestEngine } from '../../support/engine.ts';
import { FakeCloud } from '../../support/fake-cloud.ts';
import { watchLongestBlock } from '../../support/longest-block.ts';
import { peakMb } from '../../support/peak-memory.ts';
import { nameOf } from './compliance-hosts.ts';

export type Question =
  | { readonly measure: 'run'; readonly url: string; readonly servers: number; readonly owners: number }
  | { readonly measure: 'parse' | 'csv-parse'; readonly url: string }
  | { readonly measure: 'mail' | 'nodemailer'; readonly port: number; readonly mails: number };

export type Answer = {
  /** CPU time. */
  readonly seconds: number;
  /** Peak memory of the process. */
  readonly rssMb: number;
  /** Number of servers evaluated, hosts or rows read, or mails sent. */
  readonly count: number;
  /** The longest time for which the first poll blocked the event loop. */
  readonly blockedMs?: number;
  /** Changes made by a second poll that finds nothing new. */
  readonly again?: { readonly seconds: number; readonly mails: number; readonly changed: readonly string[] };
};

const TABLES = [
  'patch-cases',
  'patch-notices',
  'patch-owners',
  'patch-trends',
  'patch-mailed',
  'patch-reports',
  'patch-feeds',
  'patch-servers',
  'patch-totals',
];
const DIGEST = `
local fields, digest = redis.call('HKEYS', KEYS[1]), ''
table.sort(fields)
for _, field in ipairs(fields) do digest = redis.sha1hex(digest .. field .. redis.call('HGET', KEYS[1], field)) end
return digest`;
const EVERY_DAY = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
const AT_ONCE = 5;

// Same as in the command line launcher.
tuneGc();
const question = JSON.parse(process.argv[2] ?? '{}') as Question;
console.log(JSON.stringify(await answerTo(question)));

async function answerTo(asked: Question): Promise<Answer> {
  if (asked.measure === 'run') return measureRun(asked);
  const begun = process.cpuUsage();
  const count =
    'port' in asked
      ? await sendAll(asked)
      : await (asked.measure === 'parse' ? readFeed : readCsv)(asked.url);
  return { seconds: cpuSecondsSince(begun), rssMb: peakMb(), count };
}

async function measureRun({ url, servers, owners }: Extract<Question, { measure: 'run' }>): Promise<Answer> {
  const testBed = await openTestBed();
  try {
    const feed = openPakiti('pakiti', { url, timezone: 'UTC' });
    const cloud = cloudOf(servers, owners);
    const clients = clientsOver({
      cloud,
      host: (name) => cloud.host(name),
      feed: () => feed,
      issueLinks: (expires) => issueLinks(expires),
    });
    const living: TestEngine<Clients> = await testBed.engine<Clients>(
      { 'patch-compliance': patchCompliance },
      { clients, timings: {} },
    );
    const issueLinks = linkIssuer(() => living.engine.control, 'https://nightshift.site.example');
    const longestBlockMs = watchLongestBlock();
    const first = await runOnce(living);
    const blockedMs = longestBlockMs();
    // The run after the first one still has news: it records what became of the first run's mails.
    await runOnce(living);
    const before = await digests(testBed);
    const mails = await mailsIn(testBed);
    const second = await runOnce(living);
    const after = await digests(testBed);
    return {
      ...first,
      blockedMs,
      rssMb: peakMb(),
      again: {
        seconds: second.seconds,
        mails: (await mailsIn(testBed)) - mails,
        changed: TABLES.filter((_, n) => before[n] !== after[n]),
      },
    };
  } finally {
    await testBed.close();
  }
}

async function runOnce({ engine }: TestEngine<Clients>): Promise<{ seconds: number; count: number }> {
  const begun = process.cpuUsage();
  const id = await engine.create({
    job: 'patch-compliance',
    options: {
      feed: 'pakiti',
      maxOwnersPerDay: 100_000,
      policy: { digest: { at: '00:00', days: EVERY_DAY } },
    },
    trigger: { kind: 'cron' },
    acting: true,
  });
  await engine.workRunTree(id);
  const run = await engine.runs.get(id);
  if (run?.state !== 'succeeded') throw new Error(`the run ${run?.state}: ${run?.error}`);
  const { servers } = run.result as { servers: number };
  return { seconds: cpuSecondsSince(begun), count: servers };
}

/** The owner of a server is determined by its number. */
function cloudOf(count: number, owners: number): FakeCloud {
  const servers = Array.from(
    { length: count },
    (_, n): Server => ({
      id: `00000000-0000-4000-8000-${String(n).padStart(12, '0')}`,
      name: nameOf(n),
      projectId: `project-${n % 1000}`,
      userId: `user-${n % owners}`,
      hypervisor: 'hv1',
      status: 'ACTIVE',
      size: { vcpus: 1, ramMb: 1024, diskGb: 10 },
      locked: false,
      metadata: {},
      createdAt: '2026-01-01T00:00:00Z',
    }),
  );
  return Object.assign(new FakeCloud([]), {
    allServers: () => Promise.resolve(servers),
    owners: (asked: readonly Server[]) =>
      Promise.resolve(
        Object.fromEntries(
          asked.map(({ id, userId }): [string, Owner] => [
            id,
            { email: `${userId}@site.example`, by: 'user' },
          ]),
        ),
      ),
    memberships: () => Promise.resolve({}),
    projectContacts: () => Promise.resolve({}),
    projectNames: () => Promise.resolve({}),
  });
}

/** Covers all tables, regardless of the order of rows. Computed by Redis, so that it takes no memory here. */
async function digests({ redis }: TestBed): Promise<unknown[]> {
  const connection = redis.connect();
  const all = await Promise.all(
    TABLES.map((table) => connection.eval(DIGEST, 1, `{nightshift}:table:${table}`)),
  );
  connection.disconnect();
  return all;
}

async function mailsIn({ redis }: TestBed): Promise<number> {
  const connection = redis.connect();
  const keys = await connection.keys('{nightshift}:mail*');
  connection.disconnect();
  return keys.length;
}

async function readFeed(url: string): Promise<number> {
  const poll = await openPakiti('pakiti', { url, timezone: 'UTC', packages: false }).poll(
    AbortSignal.timeout(600_000),
  );
  return poll.hosts.reduce((sum, { findings }) => sum + findings.length, 0);
}

async function readCsv(url: string): Promise<number> {
  const { body } = await fetch(`${url}/api/hosts.php?type=csv`);
  const parser = parse({ columns: false });
  let rows = -1;
  parser.on('readable', () => {
    while (parser.read() !== null) rows += 1;
  });
  const over = new Promise((resolve, reject) => parser.once('end', resolve).once('error', reject));
  for await (const chunk of body ?? [])
    if (!parser.write(chunk)) await new Promise((go) => parser.once('drain', go));
  parser.end();
  await over;
  return rows;
}

async function sendAll({ measure, port, mails }: Extract<Question, { port: number }>): Promise<number> {
  const text = 'One of your servers needs security updates.\n'.repeat(40);
  const from = 'Cloud patching <patching@site.example>';
  const sink = smtpTransport({ url: `smtp://127.0.0.1:${port}`, from });
  const pool = createTransport({
    host: '127.0.0.1',
    port,
    pool: true,
    maxConnections: AT_ONCE,
    maxMessages: Infinity,
    ignoreTLS: true,
  });
  const send = async (n: number): Promise<unknown> => {
    const mail = { to: [`user-${n}@site.example`], subject: 'Updates', text, html: `<p>${text}</p>` };
    if (measure === 'nodemailer') return pool.sendMail({ from, ...mail, messageId: `<${n}@site.example>` });
    return sink.send(
      { ...mail, messageId: `<${n}@site.example>`, headers: { Date: new Date(0).toUTCString() } },
      [],
    );
  };
  const queue = Array.from({ length: mails }, (_, n) => n).values();
  const line = async (): Promise<void> => {
    for (const n of queue) await send(n);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, line));
  sink.close();
  pool.close();
  return mails;
}

/** CPU time, so that other processes do not influence it. */
function cpuSecondsSince(begun: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(begun);
  return (user + system) / 1e6;
}
