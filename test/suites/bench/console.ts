/**
 * `npm run bench:console`: processor time and size of every page of the console, with 1,000 hypervisors and 1,000 waiting
 * runs. The runs are the children of one campaign; each holds a hypervisor, and every second one asks a question.
 *
 * The time is that of Redis plus this process, which is both server and client. Before each request, one run and the
 * record of one hypervisor change, as they do during a campaign.
 *
 * It then measures the output of commands. `--only output` leaves the pages out, `--only viewer` measures only the
 * output viewer, and `--only history` only the page of a hypervisor.
 */

import '../../../src/use-modules.ts';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { PAGES } from '../../../src/core/console/routes.ts';
import type { Job, Json } from '../../../src/core/engine/job.ts';
import { ownJobs } from '../../../src/core/installation/jobs.ts';
import { LAST_SEEN } from '../../../src/modules/hypervisors/tables/last-seen.ts';
import { REBOOTS } from '../../../src/modules/hypervisors/tables/reboots.ts';
import { ConsoleClient } from '../../core/console/support/client.ts';
import { CLI, KIM } from '../../core/engine/support/jobs.ts';
import { OPERATE, openTestServer } from '../../core/http/support/server.ts';
import { releaseRows } from '../../modules/ai-factory/support/release-rows.ts';
import { ALICES_ROWS } from '../../modules/patching/support/patch-rows.ts';
import { storeHistory } from './console-history.ts';
import { measureOutput, measureViewer } from './console-output.ts';
import { type Figure, machineWith, median, renderMeasured, spread } from './figures.ts';
import { exitCodeOf, sized } from './size.ts';

const HYPERVISORS = sized({ full: 1000, tiny: 50 });
const NAMES = Array.from(
  { length: HYPERVISORS },
  (_, i) => `hv${String(i).padStart(4, '0')}.cloud.example.org`,
);
const REQUESTS = sized({ full: 9, tiny: 1 });
const [MAX_MS, MAX_KB] = [200, 200];
const WHY = 'kernel 6.1.0-18-amd64 is running, but 6.1.0-28-amd64 boots next';

const builtIn = Object.fromEntries([...(await ownJobs())].map(([name, { job }]) => [name, job as Job]));

const campaign: Job = {
  ...builtIn['reboot-hypervisors']!,
  async run(ctx) {
    if (ctx.acting)
      for (const hypervisor of NAMES) await ctx.start(hypervisor, 'reboot-hypervisor', { hypervisor });
    for (const name of NAMES) ctx.note({ subject: `hypervisor ${name}`, verdict: 'waits', why: WHY });
    const sheet = {
      columns: ['#', 'hypervisor', 'guests', 'why'],
      rows: NAMES.map((name, i) => [i, name, 20, WHY]),
    };
    ctx.report({
      headline: `${HYPERVISORS} hypervisors need a reboot.`,
      sheet,
      lines: NAMES.map((name) => `waits  ${name}  ${WHY}`),
    });
  },
};

const child: Job = {
  ...builtIn['reboot-hypervisor']!,
  async run(ctx) {
    const { hypervisor } = z.object({ hypervisor: z.string() }).parse(ctx.options);
    await ctx.lease(`hypervisor ${hypervisor}`, 'reboots it');
    if (NAMES.indexOf(hypervisor) % 2 === 0) await ctx.sleep('servers', DAY_MS);
    await ctx.approval('reboot', {
      question: `Reboot ${hypervisor}?`,
      about: [WHY, '20 servers are migrated'],
      withinMs: DAY_MS,
      otherwise: 'no',
    });
  },
};

const server = await openTestServer({
  jobs: { ...builtIn, 'reboot-hypervisors': campaign, 'reboot-hypervisor': child },
  engine: { timings: {} },
});
const { engine } = server;
const redis = server.testBed.redis.connect();
const put = (table: string, key: string, value: Json): Promise<void> =>
  engine.control.setRow({ table, key, value }, KIM);

let advanced = 0;

/** Returns the paths to measure, by label. */
async function fill(): Promise<Record<string, string>> {
  const at = new Date().toISOString();
  for (const [i, name] of NAMES.entries()) {
    const answer = { need: 'yes', why: WHY, running: '6.1.0-18-amd64', next: '6.1.0-28-amd64', at };
    await put(LAST_SEEN.name, name, {
      at,
      up: true,
      zone: i < 400 ? 'a' : 'b',
      aggregates: ['general', `rack-${Math.floor(i / 20)}`],
      servers: 20,
      answer,
    });
    await put(REBOOTS.name, name, {
      at: '2020-01-01T00:00:00.000Z',
      verdict: 'done',
      why: 'rebooted in 2 min',
      kernel: answer.running,
      run: 'old~1',
      took: [],
    });
  }
  for (const [table, rows] of Object.entries({ ...ALICES_ROWS, ...(await releaseRows()) }))
    for (const [key, row] of Object.entries(rows)) await put(table, key, row as Json);
  await storeHistory(redis, engine, NAMES);
  const preview = await engine.create({ ...CLI, job: 'reboot-hypervisors', acting: false });
  const id = await engine.create({ ...CLI, job: 'reboot-hypervisors' });
  for (const run of [preview, id, ...NAMES.map((name) => `${id}~${name}`)]) await engine.work(run);
  const waiting = await engine.runs.list({ state: 'waiting', limit: NAMES.length });
  if (waiting.length < NAMES.length) throw new Error(`only ${waiting.length} runs are waiting`);
  return {
    ...Object.fromEntries(
      Object.keys(PAGES)
        .filter((path) => !/[:.]/.test(path))
        .map((path) => [path, path]),
    ),
    '/search': '/search?q=hv0',
    '/why': '/why?subject=owner+alice@alpha.example',
    '/owner-mails': '/owner-mails?owner=alice@alpha.example',
    '/compliance/notice': '/compliance/notice?owner=alice@alpha.example',
    'waiting runs': '/runs?state=waiting',
    'the campaign': `/runs/${id}`,
    'a search in its log': `/runs/${id}?q=hv0500`,
    'one of its runs': `/runs/${id}~${NAMES[1]}`,
    'its preview': `/jobs/reboot-hypervisors?preview=${preview}`,
    'a zone of 400 hypervisors': '/hypervisors?zone=a',
    'one hypervisor, with two years of history': `/hypervisors/${NAMES[1]}`,
    'a stop form': `/do/stop?run=${id}~${NAMES[1]}`,
    'the freeze form': '/do/freeze',
  };
}

/** Lets the next run check what it waits for, and rewrites the record of its hypervisor. */
async function advance(): Promise<void> {
  const name = NAMES[(advanced += 1)]!;
  const [holder = ''] = await engine.runs.holders([`hypervisor ${name}`]);
  await engine.control.wake(holder);
  if ((await engine.work(holder)) !== 'waiting') throw new Error(`${holder} does not wait again`);
  await put(REBOOTS.name, name, {
    ...(await engine.control.row<{ why: string }>(REBOOTS.name, name)),
    why: 'rebooted in 3 min',
  });
}

async function processorMs(): Promise<number> {
  const ofRedis = [...(await redis.info('cpu')).matchAll(/used_cpu_(?:sys|user):([\d.]+)/g)];
  const { user, system } = process.cpuUsage();
  return ofRedis.reduce((sum, [, seconds]) => sum + 1000 * Number(seconds), (user + system) / 1000);
}

async function measure(what: string, path: string, cookie: string): Promise<Figure> {
  const times: number[] = [];
  let kilobytes = 0;
  for (let i = 0; i < REQUESTS; i += 1) {
    await advance();
    const before = await processorMs();
    const response = await fetch(server.url + path, { headers: { cookie }, redirect: 'error' });
    kilobytes = (await response.arrayBuffer()).byteLength / 1000;
    times.push((await processorMs()) - before);
    if (!response.ok) throw new Error(`${path} responded with ${response.status}`);
  }
  return {
    what,
    figure: `${median(times).toFixed(0)} ms, ${kilobytes.toFixed(0)} KB`,
    bar: `< ${MAX_MS} ms, < ${MAX_KB} KB`,
    met: median(times) < MAX_MS && kilobytes < MAX_KB,
    how: spread(times, { unit: 'ms' }),
  };
}

async function measurePages(wanted = ''): Promise<Figure[]> {
  console.error(`Creating ${HYPERVISORS} hypervisors and as many waiting runs.`);
  const paths = Object.entries(await fill()).filter(([what]) => what.includes(wanted));
  const { cookie } = await ConsoleClient.signedIn(server.url, OPERATE);
  console.error(`Measuring ${paths.length} pages.`);
  const figures: Figure[] = [];
  for (const [what, path] of paths) figures.push(await measure(what, path, cookie));
  return figures;
}

try {
  const { only } = parseArgs({ options: { only: { type: 'string' } } }).values;
  const figures = [
    ...(only === 'output' || only === 'viewer' ? [] : await measurePages(only)),
    ...(only === 'history' || only === 'viewer' ? [] : await measureOutput()),
    ...(only === 'history' ? [] : await measureViewer()),
  ];
  const [, version = ''] = /redis_version:(\S+)/.exec(await redis.info('server')) ?? [];
  console.log(renderMeasured({ machine: machineWith(version), figures }));
  process.exitCode = exitCodeOf({ missed: figures.some(({ met }) => !met) });
} finally {
  redis.disconnect();
  await server.close();
}
