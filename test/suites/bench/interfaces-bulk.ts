/** The parts of `bench:interfaces` about large amounts of data: a burst of output, and the evidence of two years. */
import { readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import { endedRecordsTable, recordKey } from '../../../src/modules/hypervisors/tables/security-updates.ts';
import { type OutputSite, openOutputSite } from '../../core/console/support/output-site.ts';
import { tokenOf } from '../../core/console/support/site.ts';
import { eventually } from '../../support/engine.ts';
import type { Running } from '../../support/nightshift.ts';
import type { Figure } from './figures.ts';
import { hostName } from './interfaces-daemon.ts';
import { cpuTimesOf, fetchWhenAvailable } from './metered-daemon.ts';
import { sized } from './size.ts';

const HOSTS = ['web1', 'web2', 'web3', 'web4', 'web5'];
const LINES = sized({ full: 20_000, tiny: 200 });
const LONGEST_STALL_MS = 100;
const MOST_TIMES_THE_MEMORY = 1.25;
const PATIENCE_MS = 600_000;
const ENV = { NODE_OPTIONS: `--import=${join(import.meta.dirname, 'report-stalls.ts')}` };

/** The size of the burst does not depend on that of the site. */
export async function* measureBurst(): AsyncGenerator<Figure> {
  const print = (script: string) => ({
    targets: { from: 'hosts', where: { name: HOSTS }, pool: HOSTS.length },
    steps: [{ name: 'print', ssh: ['sh', '-c', script] }],
  });
  const burst = `seq -f 'Unpacking libexample%g:amd64 (1.2.3-4) over (1.2.3-3) ...' ${LINES}`;
  const site = await openOutputSite(HOSTS, () => ({ one: print('echo'), burst: print(burst) }), ENV);
  try {
    // The first run loads code, which is no part of the burst.
    await site.ended(await site.go('one'));
    const takeStall = await watchStalls(site.daemon);
    const before = cpuTimesOf(site.daemon.child.pid!).own;
    await site.ended(await site.go('burst'));
    const stallMs = await takeStall();
    yield {
      what: `the longest stall while ${HOSTS.length} hosts print ${LINES} lines each`,
      figure: `${stallMs} ms`,
      bar: `≤ ${LONGEST_STALL_MS} ms`,
      met: stallMs <= LONGEST_STALL_MS,
      how: `CPU time of the main thread; ${(cpuTimesOf(site.daemon.child.pid!).own - before).toFixed(1)} s of CPU in all`,
    };
    yield await measureTakeover(site);
  } finally {
    await site.close();
  }
}

async function measureTakeover(site: OutputSite): Promise<Figure> {
  const id = await site.go('burst');
  const readLines = async () => {
    const log = await readFile(join(site.dir, 'state/logs', `${id}.ndjson`), 'utf8').catch(() => '');
    return Array.from(
      log.matchAll(/"stepTarget":"(\w+)".*"message":"Unpacking (\w+)/g),
      ([, host, name]) => `${host} ${name}`,
    );
  };
  await eventually('the first lines', async () => (await readLines()).length > 0, PATIENCE_MS);
  site.daemon.child.kill('SIGKILL');
  await site.daemon.ended;
  const before = (await readLines()).length;
  site.start('daemon');
  await site.ended(id);
  const lines = await readLines();
  const { size } = new Set(lines);
  const [repeated, missing] = [lines.length - size, HOSTS.length * LINES - size];
  return {
    what: 'lines that are repeated or missing after the daemon was killed during that burst',
    figure: `${repeated} repeated, ${missing} missing`,
    bar: 'none',
    met: repeated === 0 && missing === 0,
    how: `killed after ${before} of ${HOSTS.length * LINES} lines`,
  };
}

export async function* measureEvidence(hosts: number): AsyncGenerator<Figure> {
  const site = await openOutputSite(
    ['web1'],
    () => ({ unused: { steps: [{ ssh: ['true'], on: 'web1' }] } }),
    ENV,
  );
  const pid = site.daemon.child.pid!;
  const request = async (days: number, signal?: AbortSignal) => {
    const from = toIso(Date.now() - days * DAY_MS).slice(0, 10);
    const headers = { authorization: `Bearer ${tokenOf('lee')}` };
    const url = `${site.url}/api/v1/security-updates/evidence.csv?from=${from}`;
    const response = await fetchWhenAvailable(url, { headers, signal });
    if (!response.ok) throw new Error(`the evidence was refused: ${await response.text()}`);
    return response;
  };
  const download = async (days: number) => {
    // Resets the peak.
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
    const before = cpuTimesOf(pid).own;
    const rows = (await (await request(days)).text()).split('\n').length - 2;
    const [, kib] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
    return { rows, seconds: cpuTimesOf(pid).own - before, mib: Math.round(Number(kib) / 1024) };
  };
  try {
    const stored = await storeTwoYears(site, hosts);
    const half = await download(182);
    const takeStall = await watchStalls(site.daemon);
    const [whole, again] = [await download(740), await download(740)];
    if (whole.rows !== stored) throw new Error(`the evidence has ${whole.rows} rows instead of ${stored}`);
    const mib = Math.max(whole.mib, again.mib);
    yield {
      what: 'the memory of the daemon when the evidence of two years is downloaded twice',
      figure: `${(mib / half.mib).toFixed(2)} × that for half a year`,
      bar: `≤ ${MOST_TIMES_THE_MEMORY} ×`,
      met: mib <= MOST_TIMES_THE_MEMORY * half.mib,
      how: `${mib} to ${half.mib} MiB; ${whole.rows} rows in ${again.seconds.toFixed(1)} s of CPU; longest stall ${await takeStall()} ms`,
    };

    // A whole download follows the abandoned one, so that any reading that goes on has the time to finish.
    const scansOfWhole = await countScans(site, () => download(740));
    const scansOfBoth = await countScans(site, async () => {
      const gone = new AbortController();
      await request(740, gone.signal);
      gone.abort();
      await download(740);
    });
    const share = (scansOfBoth - scansOfWhole) / scansOfWhole;
    yield {
      what: 'the share of that evidence that is read for a client that leaves after the heading',
      figure: `${Math.round(100 * share)} %`,
      how: `${scansOfBoth - scansOfWhole} of ${scansOfWhole} scans in Redis`,
    };
  } finally {
    await site.close();
  }
}

/** A kernel every week, and three other updates every fourth week. Returns the number of records. */
async function storeTwoYears({ redis }: OutputSite, hosts: number): Promise<number> {
  let count = 0;
  for (let week = 2; week <= 104; week += 1)
    for (const name of week % 4 === 0 ? ['kernel', 'qemu', 'libvirt', 'intel-microcode'] : ['kernel']) {
      const firstSeen = Date.now() - week * 7 * DAY_MS;
      const [version, runningSince] = [`6.1.${300 - week}-1`, firstSeen + 5 * DAY_MS];
      const times = {
        firstSeen,
        due: firstSeen + 14 * DAY_MS,
        runningSince,
        listsAt: firstSeen,
        contentAt: firstSeen,
      };
      const table = endedRecordsTable(runningSince);
      const rows = Array.from({ length: hosts }, (_, i) => {
        const record = { machine: hostName(i), package: name, version, running: version, ...times };
        return [recordKey(record), JSON.stringify(table.toStored(record))];
      });
      count += await redis.hset(`{nightshift}:table:${table.name}`, Object.fromEntries(rows));
    }
  return count;
}

async function countScans({ redis }: OutputSite, work: () => Promise<unknown>): Promise<number> {
  const read = async () =>
    Number(/cmdstat_hscan:calls=(\d+)/.exec(await redis.info('commandstats'))?.[1] ?? 0);
  const before = await read();
  await work();
  return (await read()) - before;
}

/** Returns the function that ends the watch, and gives the longest stall in milliseconds of CPU time. */
async function watchStalls({ child, says }: Running): Promise<() => Promise<number>> {
  let said = '';
  child.stdout!.on('data', (text: string) => (said += text));
  const signal = async (count: number): Promise<number> => {
    const pattern = new RegExp(`stall ${count}: (\\d+) ms`);
    child.kill('SIGUSR2');
    await says(pattern);
    return Number(pattern.exec(said)?.[1]);
  };
  await signal(1);
  return () => signal(2);
}
