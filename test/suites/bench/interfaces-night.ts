/** The parts of the benchmark of the interfaces that run the jobs for hypervisors in real time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import type { Report } from '../../../src/core/reports/report.ts';
import type { Figure } from './figures.ts';
import { hostName } from './interfaces-daemon.ts';
import { type Cost, openNightSite } from './interfaces-night-site.ts';
import { sized } from './size.ts';

interface RunRequest {
  readonly job: string;
  readonly options?: object;
  readonly go?: boolean;
}

const MOST_STALL_MS = 500;
const MOST_SECONDS_UNTIL_DATES = 15;
/** A new daemon runs each of its watches at once. They have ended after this time. */
const WATCHES_MS = sized({ full: 20_000, tiny: 200 });
const AT_ONCE = { outsideWindow: true, pollMs: 100 };

/** The jobs that only the daemon starts are part of the real runs, as is `reboot-hypervisor`. */
const RUNS: Readonly<Record<string, RunRequest>> = sized<Record<string, RunRequest>>({
  tiny: { 'an audit': { job: 'audit-cloud' } },
  full: {
    'an audit': { job: 'audit-cloud' },
    'a shadow report': { job: 'shadow-report' },
    'a check of the deadlines': { job: 'watch-deadline' },
    'a dry run of a defragmentation': { job: 'defragment-hypervisors' },
    'a dry run of one drain': {
      job: 'drain-hypervisor',
      options: { hypervisor: hostName(2), reason: 'Repair', until: '8h', outsideWindow: true },
    },
    'a night with one reboot': { job: 'reboot-hypervisors', go: true, options: { ...AT_ONCE, limit: 1 } },
    'a defragmentation of one host': {
      job: 'defragment-hypervisors',
      go: true,
      options: { ...AT_ONCE, wanted: 2 },
    },
  },
});

export async function* measureDryRun(hosts: number): AsyncIterable<Figure> {
  await using site = await openNightSite(hosts);
  let secondsUntilDates: number | undefined;
  const cost = await site.measure((cpuSeconds) =>
    site.runJob('reboot-hypervisors', {}, (report) => {
      if (hasDates(report)) secondsUntilDates ??= cpuSeconds();
    }),
  );
  if (secondsUntilDates === undefined) throw new Error('the dry run has shown no dates');
  yield {
    what: "a night's dry run, until its plan and dates are shown",
    figure: `${secondsUntilDates.toFixed(1)} s`,
    bar: `≤ ${MOST_SECONDS_UNTIL_DATES} s`,
    met: secondsUntilDates <= MOST_SECONDS_UNTIL_DATES,
    how: `n=1, CPU time of all threads of a new daemon; ${site.servers} servers`,
  };
  yield costFigure("a night's dry run with its advice", cost);
}

/** The preview of an outage, for a rack and for the whole cloud. */
export async function* measureOutagePreviews(hosts: number): AsyncIterable<Figure> {
  await using site = await openNightSite(hosts);
  const outages = [
    ['40 hosts, or half of a small cloud', Math.min(40, hosts / 2), 15],
    ['all hosts', hosts, 60],
  ] as const;
  for (const [name, count, mostSeconds] of outages) {
    const [from, until] = [30, 31].map((days) => toIso(Date.now() + days * DAY_MS).slice(0, 10));
    const options = {
      hypervisor: Array.from({ length: count }, (_, i) => hostName(i)).join(),
      from: `${from}T05:00`,
      until: `${until}T18:00`,
      reason: 'The power is cut',
      stopServers: true,
    };
    const cost = await site.measure(async () => {
      const { headline } = await site.runJob('drain-hypervisor', { options });
      if (!headline.includes(' are out')) throw new Error(`the preview says: ${headline}`);
    });
    const figure = costFigure(`the preview of an outage of ${name}`, cost);
    yield {
      ...figure,
      bar: `≤ ${mostSeconds} s, ${figure.bar}`,
      met: figure.met && cost.cpuSeconds <= mostSeconds,
    };
  }
}

/** The previews of a retirement and of a reinstallation. */
export async function* measureLifePreviews(hosts: number): AsyncIterable<Figure> {
  // A host that needs a patch is not due for its reinstallation.
  await using site = await openNightSite(hosts, { isPatched: true });
  const retirement = {
    hypervisor: Array.from({ length: Math.ceil(hosts / 10) }, (_, i) => hostName(i)).join(),
    by: toIso(Date.now() + 60 * DAY_MS).slice(0, 10),
    reason: 'These machines are retired',
    stopServers: true,
  };
  const reinstall = {
    from: 'debian 12*',
    to: 'debian 13*',
    on: hostName(0),
    run: ['reinstall', '{{ machine }}'],
  };
  const previews = [
    ['the retirement of a tenth of the hosts', 'drain-hypervisor', retirement, /will be retired/],
    ['the reinstallation of all hosts', 'reboot-hypervisors', { reinstall }, /debian 13/],
  ] as const;
  for (const [name, job, options, expected] of previews) {
    const preview = async () => {
      const report = JSON.stringify(await site.runJob(job, { options }));
      if (!expected.test(report)) throw new Error(`the preview says: ${report}`);
    };
    yield costFigure(`the preview of ${name}`, await site.measure(preview));
  }
}

export async function* measureJobs(hosts: number): AsyncIterable<Figure> {
  await using site = await openNightSite(hosts);
  for (const [what, { job, ...body }] of Object.entries(RUNS))
    yield costFigure(what, await site.measure(() => site.runJob(job, body)));
  await site.restart();
  yield costFigure("the daemon's watches between runs", await site.measure(() => sleep(WATCHES_MS)));
}

function hasDates({ sections = [] }: Report): boolean {
  return sections.some(({ key }) => key === 'rule');
}

function costFigure(what: string, { cpuSeconds, stallMs }: Cost): Figure {
  return {
    what,
    figure: `${cpuSeconds.toFixed(1)} s, stall ${stallMs} ms`,
    bar: `stall ≤ ${MOST_STALL_MS} ms`,
    met: stallMs <= MOST_STALL_MS,
    how: 'n=1, CPU time of all threads of the daemon, and the longest stall of its main thread',
  };
}
