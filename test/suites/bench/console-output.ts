/** What the output of commands costs a real daemon and its Redis: as a whole, and on open pages. Times are CPU times. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConsoleClient } from '../../core/console/support/client.ts';
import { type OutputSite, openOutputSite } from '../../core/console/support/output-site.ts';
import { tokenOf } from '../../core/console/support/site.ts';
import { type Figure, median, spread } from './figures.ts';
import { cpuTimesOf } from './metered-daemon.ts';
import { sized } from './size.ts';

const HOSTS = Array.from({ length: sized({ full: 100, tiny: 2 }) }, (_, i) => `web${i + 1}`);
const BUSY_HOSTS = HOSTS.slice(0, 5);
const LINES = sized({ full: 5000, tiny: 50 });
const VIEWED_LINES = sized({ full: 100_000, tiny: 1000 });
const READINGS = sized({ full: 3, tiny: 1 });
const PAGES = sized({ full: 20, tiny: 2 });
const WATCH_MS = sized({ full: 15_000, tiny: 1500 });
const LINE = 'Unpacking libexample1:amd64 (1.2.3-4) over (1.2.3-3) ...';

interface Usage {
  readonly daemonMs: number;
  readonly redisMs: number;
  readonly commands: number;
}

export async function measureOutput(): Promise<Figure[]> {
  console.error(`Measuring the output of ${HOSTS.length} hosts, and ${PAGES} open pages.`);
  const site = await openOutputSite(HOSTS, (dir) => {
    const on = (name: readonly string[]) => ({ from: 'hosts', where: { name }, pool: 5 });
    const busy = `until [ -e ${dir}/stop ]; do seq 20; sleep 0.5; done`;
    return {
      all: { targets: on(HOSTS), steps: [{ name: 'print', ssh: ['echo', LINE] }] },
      busy: { targets: on(BUSY_HOSTS), steps: [{ name: 'print', ssh: ['sh', '-c', busy] }] },
    };
  });
  try {
    return [await measureWholeOutput(site), ...(await measureOpenPages(site))];
  } finally {
    await site.close();
  }
}

/** One step prints all lines over SSH, in two items, because a single command's output would be cut. */
export async function measureViewer(): Promise<Figure[]> {
  console.error(`Measuring the viewer with ${VIEWED_LINES} lines.`);
  const half = VIEWED_LINES / 2;
  const script = `seq -f "$0 %g ${LINE}" ${half - 1}; if [ "$0" = b ]; then echo 'E: disk full'; exit 1; fi; echo next`;
  const steps = [{ name: 'print', forEach: ['a', 'b'], ssh: ['sh', '-c', script, '{{ item }}'] }];
  const site = await openOutputSite(['web1'], () => ({ long: { targets: { from: 'hosts' }, steps } }));
  try {
    const id = await site.go('long');
    await site.ended(id);
    const client = await ConsoleClient.signedIn(site.url, tokenOf('lee'));
    const measure = async (
      what: string,
      query: string,
      shows: string,
      { maxMs = 200, readings = 3 * READINGS } = {},
    ) => {
      const [times, pages]: [number[], string[]] = [[], []];
      const open = async () => pages.push((await client.open(`/runs/${id}${query}`)).html);
      for (let i = 0; i < readings; i += 1) times.push((await usageOf(site, open)).daemonMs);
      if (!pages.every((page) => page.includes(shows))) throw new Error(`${what} does not show "${shows}"`);
      const [ms, kb] = [Math.round(median(times)), Math.round(pages[0]!.length / 1000)];
      return {
        what: `the viewer with ${VIEWED_LINES} lines: ${what}`,
        figure: `${ms} ms, ${kb} KB`,
        bar: `${maxMs} ms, 200 KB`,
        met: ms <= maxMs && kb <= 200,
        how: spread(times, { unit: 'ms' }),
      };
    };
    const lastLine = `Line ${VIEWED_LINES}, an error`;
    const search = { maxMs: 1000, readings: READINGS };
    return [
      await measure('the first visit, which indexes the log', '', lastLine, { maxMs: 1000, readings: 1 }),
      await measure('its failure', '', lastLine),
      await measure('a link to the middle', `?step=print&lines=${half}`, `Line ${half}"`),
      await measure('a search for one line', '?find=disk+full', '1 line contains', search),
      await measure(
        'a search that finds nearly all',
        '?find=unpacking',
        `${VIEWED_LINES - 2} lines contain`,
        search,
      ),
    ];
  } finally {
    await site.close();
  }
}

/** Real lines are repeated so that the host changes with every line, which is the worst case for grouping them. */
async function measureWholeOutput(site: OutputSite): Promise<Figure> {
  const id = await site.go('all');
  await site.ended(id);
  const file = join(site.dir, 'state/logs', `${id}.ndjson`);
  const round = readFileSync(file, 'utf8').replaceAll(/^(?!.*"stream").*\n/gm, '');
  const readAfter = async (added: number, total: number) => {
    appendFileSync(file, round.repeat(added));
    // Resets the peak.
    writeFileSync(`/proc/${site.daemon.child.pid}/clear_refs`, '5');
    const times: number[] = [];
    for (let i = 0; i < READINGS; i += 1)
      times.push((await usageOf(site, () => readWhole(site, id, total * HOSTS.length))).daemonMs);
    const [, kib] =
      /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${site.daemon.child.pid}/status`, 'utf8')) ?? [];
    return { ms: median(times), mib: Math.round(Number(kib) / 1024) };
  };
  const tenth = await readAfter(LINES / 10 - 1, LINES / 10);
  const whole = await readAfter(LINES - LINES / 10, LINES);
  return {
    what: `the output of ${HOSTS.length} hosts with ${LINES} lines each`,
    figure: `${whole.ms} ms, ${whole.mib} MiB`,
    bar: '12 times the time of a tenth, 1.25 times its memory',
    met: whole.ms <= 12 * tenth.ms && whole.mib <= 1.25 * tenth.mib,
    how: `n=${READINGS}; a tenth takes ${tenth.ms} ms and ${tenth.mib} MiB`,
  };
}

async function readWhole({ url }: OutputSite, id: string, expected: number): Promise<void> {
  const headers = { authorization: `Bearer ${tokenOf('lee')}`, accept: 'text/plain' };
  const text = await (await fetch(`${url}/api/v1/runs/${id}/log`, { headers })).text();
  const lines = text.split('\n').length - 1;
  if (lines !== expected) throw new Error(`the output has ${lines} lines instead of ${expected}`);
}

async function measureOpenPages(site: OutputSite): Promise<Figure[]> {
  const id = await site.go('busy');
  const measure = async (what: string, count: number): Promise<Figure> => {
    const users = Array.from({ length: count }, (_, i) => tokenOf(i % 2 === 0 ? 'kim' : 'lee'));
    const clients = await Promise.all(users.map((token) => ConsoleClient.signedIn(site.url, token)));
    const events = /data-events="([^"]+)"/.exec((await clients[0]?.open(`/runs/${id}`))?.html ?? '')?.[1];
    const signal = AbortSignal.timeout(WATCH_MS);
    const watching = clients.map(({ cookie }) => watchPage(site, { id, events, cookie, signal }));
    const { daemonMs, redisMs, commands } = await usageOf(site, () => sleep(WATCH_MS));
    const updates = (await Promise.all(watching)).reduce((sum, one) => sum + one, 0);
    const perSecond = (total: number) => ((total * 1000) / WATCH_MS).toFixed(0);
    return {
      what,
      figure: `each second, ${perSecond(daemonMs)} ms of the daemon, ${perSecond(redisMs)} ms and ${perSecond(commands)} commands of Redis`,
      how: `${updates} updates in ${WATCH_MS / 1000} s`,
    };
  };
  const unwatched = await measure(`${BUSY_HOSTS.length} hosts that print 40 lines a second each`, 0);
  const busy = await measure(`the same with ${PAGES} open pages`, PAGES);
  site.write('stop', '');
  await site.ended(id);
  return [unwatched, busy, await measure(`${PAGES} open pages after the end of that run`, PAGES)];
}

/** Fetches the page at each event, as the console's script does. Returns how often. */
async function watchPage(
  { url }: OutputSite,
  {
    id,
    events,
    cookie,
    signal,
  }: { id: string; events: string | undefined; cookie: string; signal: AbortSignal },
): Promise<number> {
  let updates = 0;
  try {
    const { body } = await fetch(`${url}${events}`, { headers: { cookie }, signal });
    for await (const _ of body!) {
      const response = await fetch(`${url}/runs/${id}`, { headers: { cookie } });
      if (!response.ok) throw new Error(`the page responded with ${response.status}`);
      await response.arrayBuffer();
      updates += 1;
    }
  } catch (error) {
    if (error !== signal.reason) throw error;
  }
  return updates;
}

async function usageOf({ daemon, redis }: OutputSite, work: () => Promise<unknown>): Promise<Usage> {
  const read = async (): Promise<Usage> => {
    const info = await redis.info();
    const field = (name: string) => Number(new RegExp(`^${name}:(.*)`, 'm').exec(info)?.[1]);
    return {
      daemonMs: 1000 * cpuTimesOf(daemon.child.pid!).own,
      redisMs: 1000 * (field('used_cpu_sys') + field('used_cpu_user')),
      commands: field('total_commands_processed'),
    };
  };
  const before = await read();
  await work();
  const after = await read();
  return {
    daemonMs: after.daemonMs - before.daemonMs,
    redisMs: after.redisMs - before.redisMs,
    commands: after.commands - before.commands,
  };
}
