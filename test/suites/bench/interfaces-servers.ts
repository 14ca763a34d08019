/** Benchmark of what people see of a site's servers, of open pages, and of the stalls that any request or patch run causes. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { ConsoleClient } from '../../core/console/support/client.ts';
import { eventually } from '../../support/engine.ts';
import { type Figure, median } from './figures.ts';
import { hostName, TOKENS } from './interfaces-daemon.ts';
import { addPastOfHosts, addPastOfServers } from './interfaces-servers-history.ts';
import {
  findSubjects,
  inDays,
  listRequests,
  type RouteRequest,
  type Subjects,
} from './interfaces-servers-routes.ts';
import { openServerSite, type ServerSite } from './interfaces-servers-site.ts';
import { sized } from './size.ts';

const MOST_ANSWER_MS = 200;
const MOST_STALL_MS = 500;
const MOST_TIMES_CPU = 2;
/** With few users, Keystone is asked for each. */
const MOST_KEYSTONE_REQUESTS = 105;
const OPEN_PAGES = 5;
/** The run lasts as long as from one heartbeat of a page to the next. */
const BUSY_STEPS = sized({ full: 30, tiny: 1 });
const STEP_MS = 500;

export async function* measureServers(hosts: number, rounds: number): AsyncIterable<Figure> {
  await using site = await openServerSite(hosts);
  yield* await fillSite(site);
  yield* measureAnswers(site, rounds);
  yield* measureForms(site);
  yield await measureOpenPages(site);
  yield* await measureRoutes(site);
}

/** Runs the patching job for real, previews a night, and plans the outage of a rack. */
async function fillSite(site: ServerSite): Promise<Figure[]> {
  await site.restart();
  const figures = await measurePatchRun(site);
  await site.runJob('reboot-hypervisors');
  const outage = { from: `${inDays(30)}T05:00`, until: `${inDays(30)}T18:00`, reason: 'The power is cut' };
  await site.runJob('drain-hypervisor', {
    go: true,
    options: { hypervisor: 'rack0', stopServers: true, ...outage },
  });
  await site.daemon().stop();
  await addPastOfServers(site);
  await addPastOfHosts(site);
  return figures;
}

async function measurePatchRun(site: ServerSite): Promise<Figure[]> {
  let requests = 0;
  const count = (message: unknown): void => {
    if (/^\/identity\/v3\/(users|projects)/.test((message as { request: IncomingMessage }).request.url ?? ''))
      requests += 1;
  };
  await site.daemon().takeStall();
  subscribe('http.server.request.start', count);
  await site.runJob('patch-compliance', { go: true });
  unsubscribe('http.server.request.start', count);
  await eventually('the last mail', async () =>
    /^nightshift_mails_waiting\S* 0$/m.test(await (await site.request('/metrics')).text()),
  );
  await site.runJob('patch-compliance', { go: true });
  await site.runJob('patch-compliance');
  await site.runJob('read-bounces', { go: true });
  return [
    {
      what: 'Requests to Keystone in a patch run',
      figure: String(requests),
      bar: 'a few lists, and up to 100 single users',
      met: requests <= MOST_KEYSTONE_REQUESTS,
      how: `${2 * site.hosts} projects, each with one user`,
    },
    stallFigure(
      'Longest stall in the patching jobs',
      await site.daemon().takeStall(),
      'a run that mails every owner, a second run, a dry run, and `read-bounces` without a mailbox',
    ),
  ];
}

async function* measureAnswers(site: ServerSite, rounds: number): AsyncIterable<Figure> {
  await site.restart();
  const afterStart = await timeRequest(site, '/compliance/findings');
  yield {
    what: 'Findings, as the first page of a new daemon',
    figure: `${afterStart.toFixed(0)} ms`,
    how: 'n=1',
  };
  const { server } = await findSubjects(site);
  const paths = {
    'Findings, API': '/api/v1/findings',
    'Findings, console': '/compliance/findings',
    'Owners, API': '/api/v1/owners',
    'Owners, console': '/compliance/owners',
    'Patch report, API': '/api/v1/patch-report',
    'Patch report, console': '/compliance/report',
    '`why server`, API': `/api/v1/why/server/${server}`,
    '`why server`, console': `/why?subject=server+${server}`,
    '`why` for a hypervisor, API': `/api/v1/why/${hostName(1)}`,
    'A hypervisor with its history, console': `/hypervisors/${hostName(1)}`,
    'A server with its history, console': `/servers/${server}`,
    'The coming nights, API': '/api/v1/forecast',
    'The coming nights, console': '/nights',
    'Search, console': '/search?q=vm-33',
  };
  for (const [what, path] of Object.entries(paths)) {
    const [cold, warm]: [number[], number[]] = [[], []];
    for (let n = 0; n < rounds; n += 1) {
      await markTablesAsChanged(site);
      cold.push(await timeRequest(site, path));
      warm.push(await timeRequest(site, path));
    }
    const bar = `≤ ${MOST_ANSWER_MS} ms`;
    for (const [title, times] of [
      [what, warm],
      [`${what}, after every table has changed`, cold],
    ] as const)
      yield {
        what: title,
        figure: `${median(times).toFixed(0)} ms`,
        bar,
        met: median(times) <= MOST_ANSWER_MS,
        how: `median of ${rounds}; CPU time of the main thread and of Redis`,
      };
  }
}

/** From opening a form to the page that follows its submission. */
async function* measureForms(site: ServerSite): AsyncIterable<Figure> {
  const host = hostName(2);
  const forms = [
    ['Claim', `/do/claim?hypervisor=${host}`, `Claim ${host}`, {}],
    ['Unclaim', `/do/unclaim?hypervisor=${host}`, 'Unclaim', {}],
    ['Request reboots', '/do/request-reboot', 'Request reboots', { names: host, reason: 'A benchmark' }],
  ] as const;
  const client = await ConsoleClient.signedIn(site.daemon().url, TOKENS.operator);
  for (const [name, path, button, fields] of forms) {
    const ms = await timeWork(site, async () => {
      const { status, text } = await (await client.open(path)).press(button, fields);
      if (status !== 200) throw new Error(`${path} responded with ${status}: ${text}`);
    });
    yield {
      what: `The form ${name}, with its submission and the next page`,
      figure: `${ms.toFixed(0)} ms`,
      bar: `≤ ${3 * MOST_ANSWER_MS} ms`,
      met: ms <= 3 * MOST_ANSWER_MS,
      how: 'n=1; CPU time of the main thread and of Redis',
    };
  }
}

async function markTablesAsChanged({ redis }: ServerSite): Promise<void> {
  for (const hash of await redis.keys('{nightshift}:table:*'))
    await redis.hset('{nightshift}:meta', hash.replace('{nightshift}:', ''), performance.now());
  await redis.hincrby('{nightshift}:meta', 'seq', 1);
}

function timeRequest(site: ServerSite, path: string): Promise<number> {
  return timeWork(site, async () => {
    const response = await site.request(path);
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`${path} responded with ${response.status}`);
  });
}

async function timeWork({ cpuTimes }: ServerSite, work: () => Promise<void>): Promise<number> {
  const before = cpuTimes();
  await work();
  const after = cpuTimes();
  return after.daemon - before.daemon + after.redis - before.redis;
}

/** The unrelated run sends one slow HTTP request in each step. */
async function measureOpenPages(site: ServerSite, path = '/compliance/findings'): Promise<Figure> {
  let requests = 0;
  const slow = createServer((_, response) => {
    requests += 1;
    setTimeout(() => response.end(), STEP_MS);
  }).listen(0, '127.0.0.1');
  await once(slow, 'listening');
  const step = { http: { method: 'GET', url: `http://127.0.0.1:${(slow.address() as AddressInfo).port}/` } };
  addArmedJob(site, 'warm-up', [step]);
  addArmedJob(
    site,
    'busy',
    Array.from({ length: BUSY_STEPS }, () => step),
  );
  const timeRun = async (): Promise<number> => {
    const before = { cpu: site.cpuTimes().daemon, requests };
    await site.runJob('busy', { go: true });
    if (requests - before.requests < BUSY_STEPS) throw new Error('The run has not done its steps.');
    return site.cpuTimes().daemon - before.cpu;
  };
  const closing = new AbortController();
  try {
    await site.restart();
    await site.runJob('warm-up', { go: true });
    const alone = await timeRun();
    for (let n = 0; n < OPEN_PAGES; n += 1) await openPage(site, path, closing.signal);
    const watched = await timeRun();
    return {
      what: 'CPU time of the daemon during an unrelated run, with five Findings pages open',
      figure: `${(watched / alone).toFixed(1)} × (${watched.toFixed(0)} and ${alone.toFixed(0)} ms)`,
      bar: `≤ ${MOST_TIMES_CPU} ×`,
      met: watched / alone <= MOST_TIMES_CPU,
      how: `n=1, main thread; ${BUSY_STEPS} steps of ${STEP_MS} ms`,
    };
  } finally {
    closing.abort();
    slow.close();
  }
}

function addArmedJob({ dir, write }: ServerSite, name: string, steps: readonly object[]): void {
  const settings = JSON.parse(readFileSync(join(dir, 'nightshift.yaml'), 'utf8')) as { jobs: object };
  write(
    'nightshift.yaml',
    JSON.stringify({ ...settings, jobs: { ...settings.jobs, [name]: { armed: true } } }),
  );
  write(`jobs/${name}.yaml`, JSON.stringify({ summary: 'Waits', steps }));
}

/** Loads the page again at each event, as the console's script does. Resolves after the first event. */
async function openPage({ request }: ServerSite, path: string, signal: AbortSignal): Promise<void> {
  const load = async () => (await request(path, { signal })).text();
  const address = /data-events="([^"]+)"/.exec(await load())![1]!.replaceAll('&#38;', '&');
  const events = (await request(address, { signal })).body!.getReader();
  const update = async () => !(await events.read()).done && (await load());
  await update();
  void (async () => {
    while (await update());
  })().catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

async function measureRoutes(site: ServerSite): Promise<Figure[]> {
  await site.restart();
  const subjects: Subjects = await findSubjects(site);
  const results: (RouteRequest & { status: number; stallMs: number })[] = [];
  for (const asked of listRequests(subjects)) {
    await markTablesAsChanged(site);
    await site.daemon().takeStall();
    const before = site.cpuTimes().daemon;
    const response = await site.request(asked.path, asked);
    const { byteLength } = await response.arrayBuffer();
    const result = { ...asked, status: response.status, stallMs: await site.daemon().takeStall() };
    const ms = (site.cpuTimes().daemon - before).toFixed(0);
    console.error(
      `    ${result.status} ${asked.caller ?? 'operator'} ${asked.method} ${asked.path.slice(0, 90)}: ${ms} ms, stall ${result.stallMs} ms, ${byteLength} bytes`,
    );
    results.push(result);
  }
  const failed = results.find(({ status }) => status >= 500);
  if (failed !== undefined) throw new Error(`${failed.path} responded with ${failed.status}`);
  const groups = Map.groupBy(results, ({ method }) => (method === 'GET' ? 'page or GET route' : 'action'));
  return Array.from(groups, ([kind, group]) => {
    const { path, stallMs } = group.reduce((a, b) => (b.stallMs > a.stallMs ? b : a));
    const refused = group.filter(({ status }) => status >= 400).length;
    return stallFigure(
      `Longest stall in any ${kind}`,
      stallMs,
      `${group.length} requests, of which ${refused} were refused; the worst is ${path}`,
    );
  });
}

function stallFigure(what: string, ms: number, how: string): Figure {
  return { what, figure: `${ms} ms`, bar: `≤ ${MOST_STALL_MS} ms`, met: ms <= MOST_STALL_MS, how };
}
