/** A real daemon with default leases on a simulated cloud, which runs in this process, and the meter of its stalls. */
import { hash, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Report } from '../../../src/core/reports/report.ts';
import type { Simulator } from '../../../src/simulation/cloud/simulator.ts';
import { zoneWithHour } from '../../../src/simulation/demo/scenario.ts';
import { eventually } from '../../support/engine.ts';
import { openSite, type Site } from '../../support/nightshift.ts';
import { STARTER_OPTIONS } from '../../support/starter-options.ts';
import { fetchWhenAvailable } from './metered-daemon.ts';

export const TOKENS = { operator: `ns_${'b'.repeat(43)}`, team: `ns_${'c'.repeat(43)}` };
const PATIENCE_MS = 3_600_000;

export function hostName(i: number): string {
  return `cmp${String(i).padStart(4, '0')}`;
}

/** `settings` add to those that all sites have. The daemon starts with `restart`. */
export async function openDaemonSite(simulator: Simulator, settings: object) {
  const NODE_OPTIONS = `--import=${join(import.meta.dirname, 'report-stalls.ts')}`;
  const site = await openSite({ env: { ...simulator.env, NODE_OPTIONS } });
  site.write('nightshift.yaml', JSON.stringify({ ...sharedSettings(simulator), ...settings }));
  site.write('ssh-key', simulator.ssh.key);
  site.write('known-hosts', simulator.ssh.knownHosts);
  let daemon: Awaited<ReturnType<typeof startDaemon>> | undefined;
  const send = (path: string, init: RequestInit) => fetchWhenAvailable(daemon!.url + path, init);

  /** Runs a job to its successful end, and returns its report. `onReport` also sees the earlier ones. */
  async function runJob(
    job: string,
    body: object = {},
    onReport?: (report: Report) => void,
  ): Promise<Report> {
    const headers = {
      authorization: `Bearer ${TOKENS.operator}`,
      'content-type': 'application/json',
      'idempotency-key': randomUUID(),
    };
    const request = { method: 'POST', headers, body: JSON.stringify(body) };
    const answer = await (await send(`/api/v1/jobs/${job}/runs`, request)).text();
    const { id } = JSON.parse(answer) as { id?: string };
    if (id === undefined) throw new Error(`${job} has not started: ${answer}`);
    let latest: string | null | undefined;
    const [state, error] = await eventually(
      `the end of ${id}`,
      async () => {
        const fields = ['endedAt', 'report', 'state', 'error'];
        const [endedAt, report, ...outcome] = await site.redis.hmget(`{nightshift}:run:${id}`, ...fields);
        if (report && report !== latest) onReport?.(JSON.parse(report));
        latest = report;
        return endedAt !== null && outcome;
      },
      PATIENCE_MS,
    );
    if (state !== 'succeeded') throw new Error(`${id} has not succeeded: ${error}`);
    return JSON.parse(latest ?? '{}');
  }

  return {
    ...site,
    send,
    runJob,
    daemon: () => daemon!,
    async restart(): Promise<void> {
      await daemon?.stop();
      daemon = await startDaemon(site);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await daemon?.stop();
      await site.close();
      await simulator.close();
    },
  };
}

async function startDaemon(site: Site) {
  const { child, ended, says } = site.start('daemon');
  let said = '';
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (text: string) => (said += text));
  const find = (pattern: RegExp) => says(pattern).then(() => pattern.exec(said)![1]!);
  const url = await find(/(http:\/\/127\.0\.0\.1:[1-9]\d*)/);
  await eventually('the daemon', async () => (await fetch(`${url}/readyz`)).ok);
  let signals = 0;
  return {
    url,
    pid: child.pid!,
    /** The longest stall since the last call, in milliseconds of CPU time. */
    async takeStall(): Promise<number> {
      child.kill('SIGUSR2');
      return Number(await find(new RegExp(`stall ${++signals}: (\\d+) ms`)));
    },
    async stop(): Promise<void> {
      child.kill();
      await ended;
    },
  };
}

function sharedSettings({ ssh }: Simulator): object {
  const tokens = [
    { name: 'kim', may: 'operate', sha256: hash('sha256', TOKENS.operator) },
    { name: 'team', may: { operate: ['reboot-hypervisors'] }, sha256: hash('sha256', TOKENS.team) },
  ];
  return {
    dryRun: false,
    patchWithin: '14d',
    // In an open window, a preview would plan only the rest of the night.
    timezone: zoneWithHour(12, Date.now()),
    stateDir: 'state',
    http: { listen: '127.0.0.1:0', publicUrl: 'http://127.0.0.1', tokens },
    ssh: { user: ssh.user, key: 'file:ssh-key', knownHosts: 'known-hosts', addresses: ssh.addresses },
    mail: { folder: 'mail' },
    operators: { mail: ['ops@example.org'] },
    windows: { nightly: { open: '22:00', startBy: '04:00', backBy: '05:00' } },
  };
}

/** The settings of `reboot-hypervisors`: four nights a week, as in the tutorial, of which none begins today. */
export function nightlyReboots({ armed }: { readonly armed: boolean }): object {
  const today = new Date().getUTCDay();
  const schedule = `30 22 * * ${[1, 2, 3, 4].map((days) => (today + days) % 7).join()}`;
  return { armed, window: 'nightly', schedule, options: STARTER_OPTIONS };
}
